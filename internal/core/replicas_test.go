package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/sim"
)

// An operator can change the number of replicas while clients use the cluster. They notice nothing.
func TestNumberOfReplicasChanges(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 960}, 5)
	load := w.Load()
	for _, replicas := range []int{5, 1, 4, 2, 3} {
		w.change(w.nodes[0], registry.Command{ChangeSettings: &registry.ChangeSettings{Replicas: &replicas}})
		w.eventually(time.Minute, func() string {
			for tab := range slots.Tablets() {
				l := w.Leader(tab)
				if l == nil {
					return fmt.Sprintf("tablet %d has no leader", tab)
				}
				if d := l.Core().Replica(tab).Descriptor(); len(d.Voters()) != replicas || d.Changing() {
					return fmt.Sprintf("tablet %d has %d voters, want %d", tab, len(d.Voters()), replicas)
				}
			}
			return ""
		})
		w.run(time.Second)
	}
	w.settled(time.Minute)
	load.Stop()
	load.Check()
	if load.Refused+load.Uncertain > 0 {
		t.Errorf("%d requests were refused, %d uncertain", load.Refused, load.Uncertain)
	}
}
