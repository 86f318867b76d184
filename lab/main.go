package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// Exit codes; scripts rely on them.
const (
	exitDone   = 0
	exitFailed = 1
	exitUsage  = 2
)

func main() {
	a := app{out: os.Stdout, err: os.Stderr}
	os.Exit(a.run(os.Args[1:]))
}

// app holds the output streams of a command.
type app struct {
	out, err io.Writer
}

// usageError is an error in the command line, reported before any work is done.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }
func (e usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// errTold is returned by a verb that has failed and already printed the reason.
var errTold = errors.New("failed")

// run executes a command line and returns the exit code. The first signal cancels the command, and a second one kills
// the process.
func (a *app) run(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	root := a.root()
	// With nil, cobra would use the arguments of the process, for example those of a test.
	root.SetArgs(append([]string{}, args...))
	cmd, err := root.ExecuteContextC(ctx)
	var u usageError
	switch {
	case err == nil:
		return exitDone
	case errors.Is(err, errTold):
		return exitFailed
	case !errors.As(err, &u):
		fmt.Fprintf(a.err, "lab: %v\n", err)
		return exitFailed
	}
	fmt.Fprintf(a.err, "lab: %v\nlab: `%s --help` says what is allowed\n", err, cmd.CommandPath())
	return exitUsage
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "lab VERB",
		Short: "The papers' experiments on Quord's ring, without a network, a disk or a clock",
		Long: "Runs Quord's own protocols in virtual time. Equal seeds give equal results.\n" +
			"Exit codes: 0 done, 1 failed, 2 wrong usage.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return usagef("unknown verb %q: allowed are %s", args[0], verbs(cmd))
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef("a verb is missing: allowed are %s", verbs(cmd))
		},
	}
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usageError{err} })
	root.AddCommand(
		a.paths(), a.load(), a.failures(), a.churn(), a.stretch(), a.balance(), a.join(),
		a.invariants(), a.sessions(), a.scale(),
	)
	return root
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

// noArgs returns an error for arguments that are not flags.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef("%q is not a flag: want `%s`", args[0], cmd.UseLine())
	}
	return nil
}

// printJSON writes v as one line of JSON.
func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// show replaces the line of progress on a terminal, and "" removes it. It does nothing if the output is not a terminal.
func (a *app) show(line string) {
	if f, ok := a.err.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		fmt.Fprintf(a.err, "\r\x1b[K%s", line)
	}
}
