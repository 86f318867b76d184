package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// A pod's hook may wait for a day, and the kubelet does not shorten a grace period that has begun. The image has nothing that sends a
// signal. So each waiting probe listens at a Unix socket of its own, and gives up at the first connection.

var errWaitEnded = errors.New("`quord probe expendable --end-wait` has ended the wait")

// waitSockets returns the directory of this user's sockets, and the beginning of their names.
func (a *app) waitSockets() (dir, prefix string) {
	return cmp.Or(a.variable("TMPDIR"), "/tmp"), fmt.Sprintf("quord-probe-%d-", os.Getuid())
}

// untilEndWait returns a context that endWait cancels with errWaitEnded.
func (a *app) untilEndWait(ctx context.Context) (_ context.Context, stop func()) {
	dir, prefix := a.waitSockets()
	l, err := net.Listen("unix", filepath.Join(dir, prefix+rand.Text()[:8]))
	if err != nil {
		fmt.Fprintf(a.err, "quord: --end-wait cannot end this wait: %v\n", err)
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		if conn, err := l.Accept(); err == nil {
			cancel(errWaitEnded)
			_ = conn.Close() // nothing was sent
		}
	}()
	return ctx, func() {
		cancel(nil)
		_ = l.Close() // it also removes the socket
	}
}

// endWait implements --end-wait. It ends all waiting probes, and removes the sockets of killed ones.
func (a *app) endWait(asJSON bool) error {
	dir, prefix := a.waitSockets()
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	ended := false
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), prefix) {
			continue
		}
		socket := filepath.Join(dir, f.Name())
		if conn, err := net.DialTimeout("unix", socket, probeWithin); err == nil {
			ended = true
			_ = conn.Close() // nothing was sent
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			_ = os.Remove(socket) // it does no harm if it stays
		}
	}
	if !ended {
		return errors.New("no `quord probe expendable --wait` of this user is waiting here")
	}
	const answer = "the waiting probe gives up"
	if asJSON {
		return printJSON(a.out, map[string]any{"answer": answer})
	}
	_, err = fmt.Fprintln(a.out, answer)
	return err
}
