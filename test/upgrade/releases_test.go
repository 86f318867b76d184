//go:build soak || record

package upgrade

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// This file has the helpers of the tests that run the binary of a release.

// run runs a verb of the release's binary that must succeed.
func (r release) run(t *testing.T, args ...string) {
	t.Helper()
	binary, err := cluster.Release(r.commit)
	must(t, err)
	if out, err := exec.CommandContext(step(t, "quord "+args[0]), binary, args...).CombinedOutput(); err != nil {
		t.Fatalf("quord %q of %s: %v\n%s", args, r.commit, err, out)
	}
}

// firstCursor returns the present position in the history.
func firstCursor(t *testing.T, n *cluster.Node) (cursor string) {
	t.Helper()
	c := connect(t, n, 0)
	eventually(t, "the first cursor", func() error {
		reply, err := c.Do(t.Context(), "quord.changes", "$").Slice()
		if err == nil {
			cursor = reply[0].(string)
		}
		return err
	})
	return cursor
}

// archiveDuring lets a binary write or continue an archive in dest, until it has all that the function has changed.
func archiveDuring(t *testing.T, c *cluster.Cluster, binary, dest string, change func()) {
	t.Helper()
	var out bytes.Buffer
	follow := exec.CommandContext(t.Context(), binary, "backup", dest, "--follow", "--addr", c.Nodes[0].Addr)
	follow.Stdout, follow.Stderr = &out, &out
	must(t, follow.Start())
	defer func() {
		if err := errors.Join(follow.Process.Signal(os.Interrupt), follow.Wait()); err != nil || t.Failed() {
			t.Errorf("%s has ended with the error %v:\n%s", follow, err, &out)
		}
	}()
	archiveCatchesUp(t, c)
	change()
	archiveCatchesUp(t, c)
}

// awaitSameKeys waits until a standby has the standbyKeys of its source.
func awaitSameKeys(t *testing.T, spare, source *cluster.Node) {
	t.Helper()
	want := contents(t, source, standbyKeys)
	eventually(t, "following", func() error {
		if got := contents(t, spare, standbyKeys); !slices.Equal(got, want) {
			return fmt.Errorf("the standby has %q, want %q", got, want)
		}
		return nil
	})
}

// run increments the counters until ctx ends. The clients must not retry.
func (w *twins) run(ctx context.Context, client func() *redis.Client) {
	for ctx.Err() == nil {
		if w.increment(ctx, client()) == nil {
			w.acked++
			continue
		}
		w.failed++
		_ = workload.Sleep(ctx, 50*time.Millisecond) // the loop looks at ctx
	}
}

// increment alternates between a script, which the coordinator evaluates, and a MULTI, which the tablets evaluate from format 6 on.
func (w *twins) increment(ctx context.Context, c *redis.Client) error {
	if w.acked%2 == 0 {
		return c.Eval(ctx, "for _, key in ipairs(KEYS) do redis.call('incr', key) end return 1", twinKeys).Err()
	}
	_, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error {
		for _, key := range twinKeys {
			p.Incr(ctx, key)
		}
		return nil
	})
	return err
}
