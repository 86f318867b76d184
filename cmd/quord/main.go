package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/node/config"
)

// Exit codes, on which scripts rely.
const (
	exitDone   = 0
	exitFailed = 1
	exitUsage  = 2
)

func main() {
	hideSecretArgs()
	abortOnCrash()
	a := app{in: os.Stdin, out: os.Stdout, err: os.Stderr, environ: os.Environ(), open: openNode, atShell: typedAtShell()}
	a.screen = watchedTerminal()
	if isTerminal(a.out) {
		a.out = &terminal{w: a.out}
	}
	os.Exit(a.run(append(verbOfName(os.Args[0]), os.Args[1:]...)))
}

// app holds the environment of the subcommands: standard streams, environment variables, and the function that opens a
// node.
type app struct {
	in       io.Reader
	out, err io.Writer
	environ  []string
	open     openFunc
	atShell  bool      // see typedAtShell
	screen   io.Writer // see watchedTerminal; may be nil
	onlyJSON bool      // see keepToJSON

	overridden []string // see checkRepeated
	yes        bool     // --yes of a step
}

// usageError is an error in the command line, found before any action.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }
func (e usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// secondSignal is the time after the first signal during which further signals are ignored. Some tools, such as
// timeout, signal a process and then its whole group, which is not a second request.
const secondSignal = time.Second

// run executes one command line and returns the exit code. The first signal cancels the command, and a second one kills
// the process.
func (a *app) run(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, func() { time.AfterFunc(secondSignal, stop) })

	root := a.root()
	args = withImpliedVerb(root, args)
	if cmd, err := hostAfterH(root, args); err != nil {
		return a.report(cmd, err)
	}
	root.SetArgs(args)
	var held *heldRemarks
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		held = a.keepToJSON(cmd)
		return a.checkRepeated(cmd, args)
	}
	cmd, err := root.ExecuteContextC(ctx)
	code := a.report(cmd, err)
	if held != nil && code != exitDone {
		held.release()
	}
	return code
}

// report prints an error and returns the exit code.
func (a *app) report(cmd *cobra.Command, err error) int {
	if err == nil {
		return exitDone
	}
	for line := range strings.Lines(err.Error()) {
		fmt.Fprintf(a.err, "quord: %s\n", escaped(strings.TrimRight(line, "\n")))
	}
	if errors.As(err, new(finalError)) {
		return exitUsage
	}
	if !isUsage(err) {
		return exitFailed
	}
	fmt.Fprintf(a.err, "quord: `%s --help` says what is allowed\n", cmd.CommandPath())
	return exitUsage
}

// finalError is a failure after which a service manager must not start the node again.
type finalError struct{ error }

func isUsage(err error) bool {
	var u usageError
	var c *config.Error
	return errors.As(err, &u) || errors.As(err, &c) || errors.Is(err, config.ErrUndecided)
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "quord VERB",
		Short: "One big Redis that does not lose writes",
		Long: "One big Redis that does not lose writes. Start one binary on each machine, and any Redis client can use any key\n" +
			"through any node. A write is acknowledged only when a majority of its replicas has it on disk.\n\n" +
			"Exit codes: 0 done, 1 failed, 2 wrong usage.",
		Example: "  quord redis-server redis.conf                          one node in the place of your Redis\n" +
			"  quord dev                                              a cluster of three nodes on this machine\n" +
			"  quord serve --init                                     the first node of a new cluster\n" +
			"  quord serve --join 10.0.0.1:16379 --token-file token   one more node, with a token of `quord token new`\n" +
			"  quord serve --init --join A:16379,B:16379,C:16379      all nodes of a new cluster, with one command line",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			if strings.Contains(args[0], "://") { // which may contain a password
				return usagef("a verb is missing before the URL: want, for example, `quord status --addr URL`")
			}
			hint := ""
			if like := cmd.SuggestionsFor(args[0]); len(like) > 0 {
				hint = fmt.Sprintf(" (did you mean %s?)", strings.Join(like, " or "))
			}
			return usagef("unknown verb %q%s: allowed are %s", args[0], hint, verbsByGroup(cmd))
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef("a verb is missing: allowed are %s", verbsByGroup(cmd))
		},
	}
	root.Version = thisBuild().Version // for --version
	root.SetVersionTemplate(thisBuild().String())
	root.SuggestionsMinimumDistance = 2
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetUsageTemplate(strings.NewReplacer(secondUsage, "", ".FlagUsages", " | flagList").Replace(root.UsageTemplate()))
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetFlagErrorFunc(flagError)
	group := func(title string, verbs ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, verb := range verbs {
			verb.GroupID = title
		}
		root.AddCommand(verbs...)
	}
	group("Run nodes", a.serve(), a.dev(), a.redisServer())
	group("Read and write keys", a.get(), a.put(), a.del(), a.scan(), a.redisCLI())
	group("Watch the cluster", a.status(), a.ring(), a.lookup(), a.probe(), a.slowlog(), a.clients(), a.usage(), a.bench())
	group("Change members and settings", a.token(), a.leave(), a.remove(), a.replace(), a.split(), a.set(), a.keyspace())
	group("Move, back up and restore data", a.importKeys(), a.export(), a.backup(), a.listBackups(), a.verifyBackup(), a.changes(), a.restore(), a.standbyRole())
	group("Repair", a.recover(), a.hints())
	group("Control access", a.users(), a.ca(), a.verifyAudit())
	group("Sign writes", a.ledger(), a.sign(), a.history(), a.receipt(), a.verify())
	root.AddCommand(a.completion(), a.version())
	a.addYesFlags(root)
	return root
}

func init() { cobra.AddTemplateFunc("flagList", flagList) }

// flagList returns the library's list of flags in two columns, without the "[=true|false]" that it prints after each switch.
func flagList(flags *pflag.FlagSet) string {
	var list strings.Builder
	columns := tabwriter.NewWriter(&list, 0, 0, 3, ' ', 0)
	fmt.Fprint(columns, flagColumn.ReplaceAllString(flags.FlagUsages(), "$1\t"))
	_ = columns.Flush() // cannot fail: it writes into memory
	return list.String()
}

// flagColumn matches a line of that list up to the flag's description. A line that continues a description has no flag.
var flagColumn = regexp.MustCompile(`(?m)^( {2,6}-.*?|)(?:\[=true\|false])? {3,}`)

// secondUsage is a line in the library's usage text that repeats the usage of a command with subcommands.
const secondUsage = "{{if .HasAvailableSubCommands}}\n  {{.CommandPath}} [command]{{end}}"

// flagError adds the allowed flags or values to an error about a flag.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var missing *pflag.ValueRequiredError
	var invalid *pflag.InvalidValueError
	switch {
	case errors.As(err, &unknown):
		if err := habit(cmd, typedFlag(unknown)); err != nil {
			return err
		}
		var allowed []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { allowed = append(allowed, "--"+f.Name) })
		hint := ""
		if near := config.Nearest("--"+unknown.GetSpecifiedName(), allowed); near != "" {
			hint = ": did you mean " + near + "?"
		}
		return usagef("unknown flag: %s: allowed are %s%s", typedFlag(unknown), strings.Join(allowed, " "), hint)
	case errors.As(err, &missing):
		return usagef("--%s: want %s after it", missing.GetFlag().Name, wanted(missing.GetFlag()))
	case errors.As(err, &invalid) && isTooLarge(invalid):
		return usagef("--%s %q: want %s closer to 0", invalid.GetFlag().Name, invalid.GetValue(), wanted(invalid.GetFlag()))
	case errors.As(err, &invalid):
		return usagef("--%s %q: want %s", invalid.GetFlag().Name, invalid.GetValue(), wanted(invalid.GetFlag()))
	}
	return usageError{err}
}

// isTooLarge reports whether a flag wants a whole number, and has got one beyond its range. The library's error does not tell.
func isTooLarge(invalid *pflag.InvalidValueError) bool {
	_, err := strconv.ParseInt(invalid.GetValue(), 0, 64)
	return errors.Is(err, strconv.ErrRange) && strings.Contains(invalid.GetFlag().Value.Type(), "int")
}

// wanted describes the values of a flag.
func wanted(f *pflag.Flag) string {
	switch f.Value.Type() {
	case "bool":
		return "true or false"
	case "int", "int64":
		return "a whole number"
	case "uint64":
		return "a whole number from 0"
	case "intSlice":
		return "whole numbers with commas between them"
	case "float64":
		return "a number"
	case "duration":
		return "a duration such as 90s or 5m"
	}
	return "a value"
}

func verbs(root *cobra.Command) string {
	var names []string
	for _, c := range root.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return strings.Join(names, " ")
}

// verbsByGroup lists the verbs with one line for each group of the help.
func verbsByGroup(root *cobra.Command) string {
	text := "these"
	for _, group := range slices.Concat(root.Groups(), []*cobra.Group{{Title: "Others:"}}) {
		text += fmt.Sprintf("\n  %-31s", group.Title)
		for _, c := range root.Commands() {
			if c.IsAvailableCommand() && c.GroupID == group.ID {
				text += " " + c.Name()
			}
		}
	}
	return text
}

// args returns a usage error with the correct usage if the number of arguments is wrong.
func args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, given []string) error {
		if check(cmd, given) != nil {
			return usagef("%s given: want `%s`", plural(len(given), "argument"), cmd.UseLine())
		}
		return nil
	}
}
