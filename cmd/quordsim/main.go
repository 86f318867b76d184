package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"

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
	self     string // the path of this program; "" means os.Executable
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
	err := a.verb(ctx, args)
	var u usageError
	var code exitCode
	switch {
	case err == nil:
		return exitDone
	case errors.Is(err, errTold):
		return exitFailed
	case errors.As(err, &code):
		return int(code)
	case !errors.As(err, &u):
		fmt.Fprintf(a.err, "quordsim: %v\n", err)
		return exitFailed
	}
	fmt.Fprintf(a.err, "quordsim: %v\nquordsim: `quordsim world --help` says what is allowed\n", err)
	return exitUsage
}

func (a *app) verb(ctx context.Context, args []string) error {
	verbs := "world, version, or an experiment: " + strings.Join(experiments, ", ")
	if len(args) == 0 {
		return usagef("a verb is missing: want %s", verbs)
	}
	if slices.Contains(experiments, args[0]) {
		return a.handOver(ctx, args)
	}
	switch args[0] {
	case "help", "--help", "-h":
		if len(args) > 1 {
			return a.verb(ctx, []string{args[1], "--help"})
		}
		_, err := fmt.Fprintf(a.out, "Usage: quordsim VERB [flags]\n\nVERB is %s.\n`quordsim VERB --help` lists its flags.\n", verbs)
		return err
	case "world":
		return a.world(ctx, args[1:])
	case "version": // the commit, which is needed to repeat a seed
		_, err := fmt.Fprintf(a.out, "quordsim %s\n", built())
		return err
	}
	return usagef("unknown verb %q: want %s", args[0], verbs)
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

// commit is set by the linker: -X main.commit=0123456789ab. If it is empty, the build information is used.
var commit string

// built returns the commit of this binary, which is needed to replay a seed.
func built() string {
	if commit != "" {
		return commit
	}
	info, _ := debug.ReadBuildInfo()
	if info != nil {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value[:min(len(s.Value), 12)]
			}
		}
	}
	return "unknown"
}
