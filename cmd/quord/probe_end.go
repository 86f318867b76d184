package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
)

// A pod's hook may wait for a day, and the kubelet does not shorten a grace period that has begun. The image has nothing that sends a
// signal. So a waiting probe listens at a Unix socket, and gives up at the first connection.

var errWaitEnded = errors.New("`quord probe expendable --end-wait` has ended the wait")

func (a *app) waitSocket() string {
	return filepath.Join(cmp.Or(a.variable("TMPDIR"), "/tmp"), fmt.Sprintf("quord-probe-%d.sock", os.Getuid()))
}

// untilEndWait returns a context that endWait cancels with errWaitEnded. Of several probes, the latest one has the socket.
func (a *app) untilEndWait(ctx context.Context) (_ context.Context, stop func()) {
	_ = os.Remove(a.waitSocket()) // mostly there is none
	l, err := net.Listen("unix", a.waitSocket())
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
		_ = l.Close() // it also removes the socket, which the next probe would do too
	}
}

// endWait implements --end-wait.
func (a *app) endWait(asJSON bool) error {
	conn, err := net.DialTimeout("unix", a.waitSocket(), probeWithin)
	if err != nil {
		return fmt.Errorf("no `quord probe expendable --wait` of this user is waiting here: %w", err)
	}
	_ = conn.Close() // nothing was sent
	const answer = "the waiting probe gives up"
	if asJSON {
		return printJSON(a.out, map[string]any{"answer": answer})
	}
	_, err = fmt.Fprintln(a.out, answer)
	return err
}
