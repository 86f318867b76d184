package delay

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

func TestMain(m *testing.M) {
	workload.Quiet()
	os.Exit(cluster.RunTests(m.Run))
}

// A client with expensive but allowed commands must not block other clients: all their small writes and reads succeed.
// Some of these commands once made writes time out after 30 s.
func TestNobodyStopsTheOthers(t *testing.T) {
	short.Skip(t, short.RealTime)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: 64, Logf: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		c.Stop()
		if !t.Failed() {
			_ = c.Remove()
		}
	}()
	for _, a := range attacks(20) {
		r, err := measureVictim(ctx, c, a, 10)
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: %d done, %d refused; others waited %v at most", a.name, r.attacks, r.refused, r.times[len(r.times)-1])
	}
}
