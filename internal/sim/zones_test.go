package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
)

// Zones fail one at a time, also for longer than the grace period, and nodes move between zones.
func TestZones(t *testing.T) {
	short.Skip(t, short.Size)
	t.Parallel()
	res := newRun(t, Options{
		Config: Config{Seed: 3, Zones: 3, Quiet: true}, Nodes: 6, Length: 90 * time.Second, Mix: newMix(t, "outage,rezone"),
	})
	if len(res.Violations) > 0 || res.Faults["outage"] == 0 || res.Faults["rezone"] == 0 {
		t.Errorf("%v, faults %v", res.Violations, res.Faults)
	}
}

// If a node is in another zone than the others believe, each check of the placement reports it.
func TestPlacesAreJudgedByZone(t *testing.T) {
	t.Parallel()
	opts := Options{Config: Config{Seed: 5, Zones: 3, Quiet: true}, Nodes: 6, Length: sec}.withDefaults()
	r := prepare(opts)
	if err := r.createCluster(t.Context()); err != nil || r.broken() {
		t.Fatal(err, r.w.violations)
	}
	d := r.w.Leader(core.System).proc.core.Replica(core.System).Descriptor()
	for _, m := range r.w.machines {
		if _, ok := d.Find(m.dir.id); ok {
			m.zone = zoneName(0)
		} else {
			m.zone = zoneName(1)
		}
	}
	if why := r.w.systemMisplaced(r.w.Running()); !strings.Contains(why, "unevenly") {
		t.Errorf("all voters of the system group are in one zone: %q", why)
	}
	if why := r.w.Unsettled(); !strings.Contains(why, "tablet") {
		t.Errorf("replicas lie where other zones had wanted them: %q", why)
	}
}
