package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A cluster that exceeds a limit by little begins to evict up to a second later. A copy that ends sooner must not succeed in silence.
func TestAQuickCopyNoticesATooSmallLimit(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]string{
		"keyspace": "QUORD.KEYSPACE SET PREFIX cache: MAXMEMORY-POLICY allkeys-lru MAXMEMORY 500kb",
		"cluster":  "CONFIG SET maxmemory-policy allkeys-lru maxmemory 500kb",
	} {
		for _, way := range []string{"file", "interrupted", "server", "following import", "standby"} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				from, to, ctx := newSite(t), newSite(t), within(t, 3*time.Minute, "the copy")
				to.do(ctx, t, limit)
				fill := func() {
					for i := range 32 {
						from.do(ctx, t, fmt.Sprintf("SET cache:%d %s", i, strings.Repeat("v", 16<<10)))
					}
				}
				switch way {
				case "file":
					fill()
					file := filepath.Join(from.dest, "keys.jsonl")
					expect(ctx, t, from.Node, 0, "exported", "export", file)
					expect(ctx, t, to.Node, 1, "has evicted", "import", file)
				case "interrupted": // while the import waits
					fill()
					copying := startCopying(ctx, t, []string{"import", "--from", from.Addr, "--addr", to.Addr})
					until(ctx, t, func() bool { return !strings.Contains(to.db.Info(ctx, "stats").Val(), "evicted_keys:0") }, copying.output)
					copying.signal(os.Interrupt)
					if <-copying.ended; copying.ProcessState.Success() {
						t.Errorf("the import succeeds:\n%s", copying.output())
					}
				case "server":
					fill()
					expect(ctx, t, to.Node, 1, "has evicted", "import", "--from", from.Addr)
				case "following import":
					follower := startFollowing(ctx, t, "import", "--from", from.Addr, "--addr", to.Addr)
					follower.await(ctx, "changes are followed", 1)
					fill()
					follower.failsAtInterrupt("has evicted")
				case "standby":
					from.archive(ctx, t)
					follower := to.follow(ctx, t, from)
					fill()
					mark(ctx, t, from.db, from.dest, "end")
					follower.failsAtInterrupt("has evicted")
				}
			})
		}
	}
}
