//go:build soak

package watched

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

func TestMain(m *testing.M) {
	workload.Quiet()
	os.Exit(cluster.RunTests(m.Run))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newCluster starts a cluster in three zones that ends with the test, and returns a context that bounds the test.
func newCluster(t *testing.T, cfg cluster.Config) (context.Context, *cluster.Cluster) {
	t.Helper()
	_, err := cluster.Binary()
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	cfg.Logf = t.Logf
	c, err := cluster.New(cfg)
	must(t, err)
	for i, n := range c.Nodes {
		n.Env = append(n.Env, "QUORD_ZONE="+[]string{"east", "north", "west"}[i%3])
	}
	t.Cleanup(func() {
		if c.Stop(); t.Failed() {
			t.Logf("directories and logs are kept in %s", c.Dir)
			return
		}
		must(t, c.Remove())
	})
	must(t, c.StartAll(ctx))
	return ctx, c
}

// eventually repeats a check until it passes, or ctx ends.
func eventually(ctx context.Context, t *testing.T, check func() error) {
	t.Helper()
	for err := check(); err != nil; err = check() {
		select {
		case <-ctx.Done():
			t.Fatal(err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}
