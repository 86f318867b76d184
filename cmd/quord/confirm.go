package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// typedAtShell reports whether a person has typed this command. Scripts inherit terminals, but their commands do not lead the foreground
// group. The commands of `ssh -t` and `docker run -t` do, but they also lead their session.
func typedAtShell() bool {
	if !isTerminal(os.Stdin) || !isTerminal(os.Stderr) {
		return false
	}
	foreground, err1 := unix.IoctlGetInt(unix.Stdin, unix.TIOCGPGRP)
	session, err2 := unix.Getsid(0)
	return err1 == nil && err2 == nil && foreground == os.Getpid() && session != os.Getpid()
}

// watchedTerminal opens the terminal if a person may have typed this command, and otherwise returns nil. That is so if the process leads
// the terminal's session, as behind `docker exec -it`, or a job of a shell in the foreground, as with `2>&1 | tee`.
func watchedTerminal() io.Writer {
	tty, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		return nil
	}
	if foreground, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP); err != nil || foreground != os.Getpid() {
		_ = tty.Close() // nothing was written
		return nil
	}
	return tty
}

// addYesFlags gives --yes to the verb of each step.
func (a *app) addYesFlags(root *cobra.Command) {
	for _, s := range irreversible {
		cmd, _, _ := root.Find(strings.Fields(s.verb)) // a test finds a wrong verb
		if cmd.Flags().Lookup("yes") == nil {
			cmd.Flags().BoolVar(&a.yes, "yes", false, "do not ask or wait before a step that cannot be undone; most scripts are not asked anyway")
		}
	}
}

// asks reports whether a step may be shown to the user first.
func (a *app) asks() bool { return (a.atShell || a.screen != nil) && !a.yes }

var errDeclined = errors.New("nothing was changed")

// answerWithin bounds the wait for an answer. A script whose command has a process group of its own looks like a person.
const answerWithin = 2 * time.Minute

// confirm returns nil if a step may go on. It calls preview only for a user. preview returns what the verb's dry run prints, or "" if
// nothing would be lost.
func (a *app) confirm(ctx context.Context, s *step, preview func() (string, error)) error {
	if !a.asks() {
		return nil
	}
	if !a.atShell {
		return a.announce(ctx, s, preview)
	}
	facts, err := preview()
	if err != nil || facts == "" {
		return err
	}
	a.nameCost(s, facts)
	fmt.Fprint(a.err, "Go on? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(io.LimitReader(a.in, maxAnswer)).ReadString('\n') // the end of the input means no
		answers <- line
	}()
	select {
	case line := <-answers:
		if answer := strings.ToLower(strings.TrimSpace(line)); answer == "y" || answer == "yes" {
			return nil
		}
	case <-time.After(answerWithin):
		fmt.Fprintln(a.err)
		return fmt.Errorf("%w, because nobody has answered: a script needs --yes", errDeclined)
	case <-ctx.Done():
		fmt.Fprintln(a.err)
	}
	return errDeclined
}

// graceTime is how long a person can interrupt a step that does not ask.
const graceTime = 10 * time.Second

// announce is confirm for a command that may come from a person or from a script. A question would stop the script, so it prints the cost
// on the terminal, and goes on after graceTime. A promotion ends an outage, and does not wait.
func (a *app) announce(ctx context.Context, s *step, preview func() (string, error)) error {
	facts, err := preview()
	if err == nil && facts == "" {
		return nil
	}
	writeCost(a.screen, s.loss, facts) // a preview that fails must not stop a script, so the step itself reports the cause
	if s == promoteStep {
		return nil
	}
	fmt.Fprintf(a.screen, "quord: going on in %v: Ctrl-C stops, and --yes skips this wait\n", graceTime)
	select {
	case <-time.After(graceTime):
		return nil
	case <-ctx.Done():
		return errDeclined
	}
}

// mention prints a cost on the terminal, if a person may be there. It is for the steps that neither ask nor wait.
func (a *app) mention(loss string) {
	if a.screen != nil && !a.onlyJSON {
		writeCost(a.screen, escaped(loss), "")
	}
}

// confirmFound is like confirm for a step whose cost the verb's dry run does not show. It prints the cost in a dry run too.
func (a *app) confirmFound(ctx context.Context, s *step, dryRun bool, find func() string) error {
	if !dryRun {
		return a.confirm(ctx, s, func() (string, error) { return find(), nil })
	}
	if facts := find(); facts != "" {
		a.nameCost(s, facts)
	}
	return nil
}

// nameCost prints the facts, if there are any, and the loss of a step. It leaves standard output to the programs that read it.
func (a *app) nameCost(s *step, facts string) { writeCost(a.err, s.loss, facts) }

func writeCost(w io.Writer, loss, facts string) {
	for line := range strings.Lines(facts) {
		fmt.Fprintf(w, "quord: %s\n", escaped(strings.TrimSuffix(line, "\n")))
	}
	fmt.Fprintf(w, "quord: this cannot be undone: %s\n", loss)
}
