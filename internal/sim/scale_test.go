package sim

import (
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// The measurement of a small cluster counts what the protocols say.
func TestScale(t *testing.T) {
	short.Skip(t, short.Size)
	res, err := Scale{Seed: 1, Nodes: 9}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if idle := res.Idle; idle.Connections != 8 || idle.Watched != 8 || idle.Statuses != 8 || res.Tablets != 32 {
		t.Errorf("%d tablets, and an idle node: %+v", res.Tablets, idle)
	}
	if res.Join.WholeRegistries != 1 || res.Join.Bytes <= res.Join.IdleBytes {
		t.Errorf("a join: %+v", res.Join)
	}
	for _, c := range []Change{res.Death, res.Zone} {
		if c.Noticed < silence.Seconds() || c.Served > 2 || c.Recorded < 2+silence.Seconds() {
			t.Errorf("a loss: %+v", c)
		}
	}
}
