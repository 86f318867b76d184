package core_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
)

func (w *world) changeParameter(name, value string) {
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{name: value}}})
}

// A continuous backup notes its progress every ten seconds. An alert on the cluster's health must not fire for that.
func TestTheProgressOfAnArchiveLeavesTheClusterHealthy(t *testing.T) {
	w := newRing(t, 1, 3)
	w.run(5 * time.Second) // the placement has to be stable for a while
	for i := range 3 {
		w.changeParameter(admin.ArchiveParameter, `{"time_ms":`+strconv.Itoa(i)+`}`)
		for range 150 {
			for _, n := range w.nodes {
				if s := n.Core().StatusInfo(); !s.Healthy {
					t.Fatalf("%s is not healthy: %q", n.Name(), s.Why)
				}
			}
			w.run(10 * time.Millisecond)
		}
	}
}

// The history takes disk space that the size of the data does not explain.
func TestStatusCountsTheHistoryOnce(t *testing.T) {
	w := newRing(t, 1, 3)
	w.changeParameter(registry.HistoryParameter, "3600000")
	w.run(2 * time.Second)
	for tab := range slots.Tablets() {
		w.must(w.nodes[0], "SET", key(tab), strings.Repeat("v", 1000))
	}
	w.run(2 * time.Second)
	var want int64
	for tab := range slots.Tablets() {
		want += tablet.HistoryOf(w.nodes[0].Core().Replica(tab)).Size()
	}
	for _, n := range w.nodes {
		if got := n.Core().StatusInfo().HistoryBytes; got != want || got < int64(slots.Len())*1000 {
			t.Errorf("%s reports %d bytes of history, and one replica of each tablet has %d", n.Name(), got, want)
		}
	}
}

// An operator who has taken too many nodes away learns that the data has fewer copies.
func TestStatusWarnsOfTooFewCopies(t *testing.T) {
	w := newRing(t, 1, 4)
	first := w.nodes[0]
	for i, want := range []string{"", "each tablet has 2 copies instead of 3", "each tablet has 1 copy instead of 3"} {
		w.leave(w.nodes[3-i])
		w.settled(time.Minute)
		if got, _, _ := strings.Cut(strings.Join(first.Core().StatusInfo().Warnings, "\n"), ","); got != want {
			t.Errorf("with %d nodes, the status warns %q, want %q", 3-i, got, want)
		}
	}
	if got := newRing(t, 1, 1).nodes[0].Core().StatusInfo().Warnings; len(got) > 0 {
		t.Errorf("a new single node warns %q", got)
	}
}
