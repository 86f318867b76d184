//go:build soak || record

package upgrade

import (
	"context"
	"os/exec"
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

// run increments the counters until ctx ends. The clients must not retry.
func (w *twins) run(ctx context.Context, client func() *redis.Client) {
	for ctx.Err() == nil {
		if client().Eval(ctx, "for _, key in ipairs(KEYS) do redis.call('incr', key) end return 1", twinKeys).Err() == nil {
			w.acked++
			continue
		}
		w.failed++
		_ = workload.Sleep(ctx, 50*time.Millisecond) // the loop looks at ctx
	}
}
