package operator

import (
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
)

// An operator is warned before QUORD.LEAVE leaves the data with fewer replicas than configured.
func TestAfterLeaving(t *testing.T) {
	ring := func(others ...string) admin.Ring {
		r := admin.Ring{Replicas: 3, Nodes: []admin.Node{{ID: "self", State: "up"}}}
		for _, state := range others {
			r.Nodes = append(r.Nodes, admin.Node{ID: "other", State: state})
		}
		return r
	}
	for _, c := range []struct {
		ring admin.Ring
		want string
	}{
		{ring("up", "suspect", "joining"), ""},
		{ring("up", "up", "down", "leaving"), "; 2 nodes would remain, and each tablet have 2 copies instead of 3"},
		{ring("up", "down"), "; 1 node would remain, and each tablet have 1 copy instead of 3"},
		{ring(), "; but no other node is up, so it would be refused"},
	} {
		if got := afterLeaving(c.ring, "self"); got != c.want {
			t.Errorf("%+v: %q, want %q", c.ring.Nodes, got, c.want)
		}
	}
}
