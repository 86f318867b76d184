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

// addYesFlags gives --yes to the verb of each step.
func (a *app) addYesFlags(root *cobra.Command) {
	for _, s := range irreversible {
		cmd, _, _ := root.Find(strings.Fields(s.verb)) // a test finds a wrong verb
		if cmd.Flags().Lookup("yes") == nil {
			cmd.Flags().BoolVar(&a.yes, "yes", false, "do not ask before a step that cannot be undone; most scripts are not asked anyway")
		}
	}
}

// asks reports whether a step needs the user's answer.
func (a *app) asks() bool { return a.atShell && !a.yes }

var errDeclined = errors.New("nothing was changed")

// answerWithin bounds the wait for an answer. A script whose command has a process group of its own looks like a person.
const answerWithin = 2 * time.Minute

// confirm returns nil if a step may go on. It calls preview only to ask the user. preview returns what the verb's dry run prints, or "" if
// nothing would be lost.
func (a *app) confirm(ctx context.Context, s *step, preview func() (string, error)) error {
	if !a.asks() {
		return nil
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
func (a *app) nameCost(s *step, facts string) {
	for line := range strings.Lines(facts) {
		fmt.Fprintf(a.err, "quord: %s\n", escaped(strings.TrimSuffix(line, "\n")))
	}
	fmt.Fprintf(a.err, "quord: this cannot be undone: %s\n", s.loss)
}
