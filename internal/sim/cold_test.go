package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/storage/kv"
)

type countedFetches struct {
	*coldDisk
	jobs *int
}

func (c countedFetches) Fetch(jobs int, job func(state kv.Reader, i int)) {
	*c.jobs += jobs
	c.coldDisk.Fetch(jobs, job)
}

// All promises hold while entries and reads wait for their fetches, also through splits and changes of the voters. When this test
// fails, a user with more data than memory loses a write, or reads an overwritten value.
func TestWorldsWithColdKeys(t *testing.T) {
	for i := range uint64(short.Choose(*seeds+1, 1)) {
		jobs := 0
		opts := Options{
			Config: Config{Seed: *firstSeed + i, Quiet: true}, Mix: newMix(t, "swarm"), Nodes: 4, Collections: true, Transactors: 2,
			Length: time.Duration(short.Choose(*minutes/2, 0.15) * float64(time.Minute)),
		}
		opts.Adjust = func(m *Machine, cfg *core.Config) {
			ColdDisks(m, cfg)
			cfg.Store = countedFetches{cfg.Store.(*coldDisk), &jobs}
		}
		flags := "--nodes 4"
		switch opts.Seed % 4 {
		case 0:
			opts.Shoppers, opts.Think = 4, 30*ms
			flags += " --carts 4 --think 30ms"
		case 1:
			opts.Tablets, opts.SplitAt, opts.Fill = 1, 200_000, 1_000_000
			flags += " --tablets 1 --split-at 200000 --fill 1000000"
		case 2:
			opts.Nodes, opts.Fleeting, opts.Batch = 1, 1000, 8
			flags = "--nodes 1 --fleeting 1000 --batch 8"
		case 3:
			opts.Tablets, opts.Think, opts.Mix = 2, 20*ms, newMix(t, "join,leave,kill,pause,isolate")
			flags += " --tablets 2 --think 20ms --faults join,leave,kill,pause,isolate"
		}
		t.Run(fmt.Sprintf("seed %d %s", opts.Seed, flags), func(t *testing.T) {
			res := newRun(t, opts)
			for _, v := range res.Violations {
				t.Errorf("%v\nsee it with: quordsim world --cold --seed %d --minutes %v --collections %s", v, opts.Seed, opts.Length.Minutes(), flags)
			}
			if res.OK < res.Ops/4 || jobs < res.OK/4 {
				t.Errorf("of %d operations %d had an answer, and %d keys were fetched: too few for a useful run", res.Ops, res.OK, jobs)
			}
		})
	}
}
