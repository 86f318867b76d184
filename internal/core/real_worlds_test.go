//go:build soak

package core_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

var realWorlds = flag.Uint64("real-worlds", 8, "the number of worlds of TestWorldsOnTheRealStore, from -power-seed on")

// The clients of the simulator judge the production store with its residents, while replicas are copied, tablets split and keys move.
// The faults that need the store in memory are left out. A seed does not repeat a run exactly, since the store has goroutines.
func TestWorldsOnTheRealStore(t *testing.T) {
	mix, err := sim.ParseMix("kill,blink,power,blackout,stop,pause,isolate,join,leave,replace,midway,divide,gather,relocate")
	if err != nil {
		t.Fatal(err)
	}
	for seed := *powerSeed; seed < *powerSeed+*realWorlds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 3))
			disks := realDisks{}
			defer disks.close()
			res, err := sim.Run(t.Context(), sim.Options{
				Config: sim.Config{Seed: seed, Quiet: true, Tablets: 4, NewDisk: func() sim.Disk { return disks.add(openReal(t, powercut.New(), rng)) }},
				Nodes:  3, Length: 30 * time.Second, Mix: mix,
				Batch: 8, ValueBytes: 800, Collections: true, Fleeting: 1000, Transactors: 2, Scanners: 1, Feed: true,
			})
			if err != nil {
				t.Fatal(err)
			}
			for _, v := range res.Violations {
				t.Errorf("%v\nfaults: %v", v, res.Faults)
			}
			if res.OK == 0 || len(res.Faults) == 0 {
				t.Errorf("%d replies and the faults %v: the test checks too little", res.OK, res.Faults)
			}
		})
	}
}

// realDisks holds the stores of a world that may be open.
type realDisks map[realDisk]bool

// listedDisk is a realDisk that keeps its list up to date.
type listedDisk struct {
	realDisk
	list realDisks
}

func (l realDisks) add(d realDisk) sim.Disk {
	l[d] = true
	return listedDisk{d, l}
}

func (l realDisks) close() {
	for d := range l {
		_ = d.Close() // that of a stopped node is closed already
	}
}

func (d listedDisk) Tear(survives func(int) (whole, logs int)) sim.Disk {
	delete(d.list, d.realDisk)
	return d.list.add(d.realDisk.Tear(survives).(realDisk))
}
