package upgrade

import (
	"crypto/ed25519"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// cluster returns a registry with a format, whose members know the given ones. Their addresses are n0:1, n1:1 and so on.
func cluster(t *testing.T, used uint32, known ...uint32) *registry.Registry {
	t.Helper()
	r := &registry.Registry{}
	for i, f := range known {
		key := ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%032d", i)).Public().(ed25519.PublicKey)
		j := registry.Joiner{
			ID: ident.NodeOf(key), Key: key, Boot: 1, Weight: 1, Format: f, Tokens: []uint32{1},
			Addresses: registry.Addresses{RESP: fmt.Sprintf("n%d:1", i), Peer: fmt.Sprintf("n%d:2", i)},
		}
		c := registry.Command{Admit: &registry.Admit{Joiner: j}}
		if i == 0 {
			settings := registry.Settings{Replicas: 3, Tablets: 1, ReplaceAfter: time.Minute, Format: used}
			c = registry.Command{Init: &registry.Init{Cluster: ident.ClusterID{1}, Settings: settings, First: j}}
		}
		if err := r.Apply(c, 1).Err(); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// An operator who forgets a step never gets the new commands, and one who is told a wrong step may end the way back too early.
func TestTheNextStep(t *testing.T) {
	for _, c := range []struct {
		registry *registry.Registry
		status   wire.NodeStatus // of each node
		want     string
	}{
		{cluster(t, 1, 1, 1), wire.NodeStatus{Leads: 2}, ""},
		{cluster(t, 1, 2, 1), wire.NodeStatus{Leads: 2}, "restart the node n1:1 with the new version, which knows format 2"},
		{cluster(t, 1, 2, 2), wire.NodeStatus{Leads: 2}, "the format rises to 2 in 7d0h. That ends the way back to the old version. " +
			"`quord set format 2` raises it now, and `quord set raise-after never` prevents it"},
		{cluster(t, 2, 2, 2), wire.NodeStatus{Leads: 2, Format: 1, Raised: 2}, "wait for the tablets that still have an older format: 4"},
		{cluster(t, 2, 2, 2), wire.NodeStatus{Leads: 2, Format: 2, Raised: 1}, "wait for the tablets that still have an older format: 2"},
		{cluster(t, 2, 2, 2), wire.NodeStatus{Leads: 2, Format: 2, Raised: 2}, ""},
		{cluster(t, 2, 2, 2), wire.NodeStatus{}, ""},
	} {
		if u := Describe(c.registry, func(ident.NodeID) wire.NodeStatus { return c.status }); u.NextStep != c.want {
			t.Errorf("%+v with the status %+v: want the step %q", u, c.status, c.want)
		}
	}
}

func TestARefusedRaiseNamesItsCause(t *testing.T) {
	silent := func(ident.NodeID) wire.NodeStatus { return wire.NodeStatus{} }
	for _, c := range []struct {
		registry *registry.Registry
		to       int
		want     string
	}{
		{cluster(t, 1, 2, 2), 2, ""},
		{cluster(t, 2, 2, 2), 2, ""},
		{cluster(t, 2, 2, 2), 1, "cannot return to format 1"},
		{cluster(t, 1, 2, 1), 2, "format 2 is unknown to the node n1:1:"},
		{cluster(t, 1, 1, 1, 1, 1, 1, 1, 1), 2, " and 2 more:"},
	} {
		u := Describe(c.registry, silent)
		err := CheckRaise(&u, c.to)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v to format %d: %v, want %q", u, c.to, err, c.want)
		}
	}
}
