package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// experiments are the verbs that the program lab executes.
var experiments = []string{"balance", "churn", "failures", "invariants", "join", "load", "paths", "scale", "sessions", "stretch"}

// handOver runs lab with the same arguments, and ends with its exit code. It looks for lab beside this program, and not
// in the PATH, where the name may belong to anything.
func (a *app) handOver(ctx context.Context, args []string) error {
	self, err := a.executable()
	if err != nil {
		return fmt.Errorf("find the program lab: %w", err)
	}
	path := filepath.Join(filepath.Dir(self), "lab")
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stdout, cmd.Stderr = a.out, a.err
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	err = cmd.Run()
	var exit *exec.ExitError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s needs the program %s, which is missing: `make lab` builds it", args[0], path)
	case errors.As(err, &exit) && exit.Exited():
		return exitCode(exit.ExitCode())
	case err != nil:
		return fmt.Errorf("run %s: %w", path, err)
	}
	return nil
}

func (a *app) executable() (string, error) {
	if a.self != "" {
		return a.self, nil
	}
	return os.Executable()
}

// exitCode is the exit code of a program that has failed and already printed the reason.
type exitCode int

func (c exitCode) Error() string { return fmt.Sprintf("exit code %d", int(c)) }
