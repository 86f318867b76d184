package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// A reader of the feed gets every change once and in order, and only whole states, while nodes fail, tablets split and keys move. So does
// a restore from a backup and the feed after it.
func TestTheFeedGivesEveryChangeOnce(t *testing.T) {
	mixes := []string{"kill,divide,isolate,wipe", "relocate,relocate,clocks,power", "relocate,divide,kill"}
	for i, faults := range short.First(1, mixes) {
		t.Run(faults, func(t *testing.T) {
			res := newRun(t, Options{
				Config: Config{Seed: *firstSeed + uint64(i), Tablets: 4, Quiet: true}, Nodes: 4, Clients: 2, Collections: true, Transactors: 2, Shoppers: 2 * max(1-i, 0),
				Feed: true, Mix: newMix(t, faults), Length: 20 * time.Second,
			})
			for _, v := range res.Violations {
				t.Errorf("with a reader of the feed: %v", v)
			}
			if res.Followed < 500 || res.Restored < 2 {
				t.Errorf("only %d transactions were replayed, and %d backups restored", res.Followed, res.Restored)
			}
		})
	}
}
