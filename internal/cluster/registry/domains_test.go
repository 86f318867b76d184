package registry

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// onHosts returns a registry with three replicas and 64 tablets. Each word is a member: its peer address, perhaps followed by /ZONE.
func onHosts(t *testing.T, members string, f format.Number) *Registry {
	words := strings.Fields(members)
	r := newTestRegistry(t, len(words))
	r.settings.Format, r.settings.Replicas, r.slots = uint32(f), 3, slot.Uniform(64)
	for i, word := range words {
		m := &r.members[i]
		m.Addresses.Peer, m.Zone, _ = strings.Cut(word, "/")
	}
	return r
}

func placed(t *testing.T, r *Registry) (m *placement.Map, targets [][]ident.NodeID) {
	m, err := r.Place(nil)
	if err != nil {
		t.Fatal(err)
	}
	for tablet := range r.slots.Tablets() {
		targets = append(targets, m.Targets(tablet))
	}
	return m, targets
}

// The loss of one machine must not cost a tablet its majority, nor all of its copies where two machines can share them evenly.
func TestNodesWithoutAZoneAreSpreadByHost(t *testing.T) {
	for _, c := range []struct {
		members     string
		onOne, most int // replicas of a tablet on one host, and tablets on one node
	}{
		{"a:1 a:2 b:1 b:2 c:1 c:2", 1, 37},
		{"a:1 A:2 b:1 b:2 c:1 d:1", 1, 37},
		{"a:1 a:2 a:3 b:1 c:1", 1, 64},
		{"a:1/x a:2 b:1 b:2 c:1 c:2", 1, 37},
		{"a:1/x a:2 b:1/y b:2 c:1 c:2", 1, 37},
		{"a:1 a:2 a:3 b:1 b:2 b:3", 2, 37},
		{"a:1 a:2 a:3 a:4 b:1 b:2", 2, 37},
	} {
		for f, want := range map[format.Number]bool{format.SpreadByHost.Since - 1: false, format.SpreadByHost.Since: true} {
			r := onHosts(t, c.members, f)
			m, all := placed(t, r)
			onOne, most := 0, 0
			for _, targets := range all {
				counts := map[byte]int{}
				for _, id := range targets {
					member, _ := r.Member(id)
					host := strings.ToLower(member.Addresses.Peer)[0]
					counts[host]++
					onOne, most = max(onOne, counts[host]), max(most, m.Load(id).Holds)
				}
			}
			if onOne <= c.onOne != want || want && most > c.most {
				t.Errorf("%s, format %d: a host has %d replicas of a tablet, and a node has %d tablets", c.members, f, onOne, most)
			}
		}
	}
}

// Where hosts make no tablet safer, or would overload a node, the raise of the format moves no data.
func TestOtherClustersKeepTheirPlacement(t *testing.T) {
	for name, members := range map[string]string{
		"one host":                    "a:1 a:2 a:3 a:4 a:5",
		"names of loopback":           "127.0.0.1:1 127.0.0.1:2 localhost:3 localhost:4 [::1]:5 [::1]:6",
		"one host with a zone":        "a:1/x a:2 a:3 a:4 a:5",
		"one host with zones":         "a:1/x a:2/y a:3 a:4 a:5",
		"two unequal hosts":           "a:1 a:2 a:3 a:4 a:5 b:1",
		"pods":                        "a:1 b:1 c:1 d:1 e:1",
		"the address of a former pod": "a:1 a:1 c:1 d:1 e:1",
		"a zone beside pods":          "a:1/x b:1 c:1 d:1 e:1",
		"enough zones":                "a:1/x b:1/y c:1 c:2 d:1 d:2",
		"only zones":                  "a:1/x a:2/y b:1/x b:2/z c:1/z",
	} {
		_, before := placed(t, onHosts(t, members, format.SpreadByHost.Since-1))
		if _, after := placed(t, onHosts(t, members, format.SpreadByHost.Since)); !slices.EqualFunc(before, after, slices.Equal) {
			t.Errorf("%s: the targets change", name)
		}
	}
}

// Machines that get other addresses, or zones, keep their replicas.
func TestTheNamesOfDomainsDoNotMatter(t *testing.T) {
	_, want := placed(t, onHosts(t, "a:1 a:2 b:1 b:2 c:1 c:2", format.SpreadByHost.Since))
	for _, members := range []string{"z:1 z:2 y:3 y:4 a:1 a:2", "a:1/x a:2 b:1 b:2 c:1 c:2", "a:1/x a:2/x b:1/y b:2 c:1 c:2", "a:1/x a:2/x b:1/y b:2/y c:1/z c:2"} {
		if _, got := placed(t, onHosts(t, members, format.SpreadByHost.Since)); !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%s: the targets change", members)
		}
	}
}
