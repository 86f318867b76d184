package sim

import (
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// runAnnouncers runs a world whose scripts and transactions publish, and reports its violations.
func runAnnouncers(t *testing.T, seed uint64, faults string) {
	t.Helper()
	opts := Options{
		Config: Config{Seed: seed, Tablets: 2, Quiet: true}, Nodes: 3, Clients: 1, Announcers: 6, Think: 40 * ms,
		Mix: newMix(t, faults), Length: short.Choose(30*sec, 12*sec),
	}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("the messages of writes are wrong: %v\nsee it with: quordsim world --seed %d --nodes 3 --tablets 2 --minutes %v --faults %s --clients 1 --think 40ms --transactions 0 --announcers 6",
			v, seed, opts.Length.Minutes(), faults)
	}
	if res.Announced < 200 || len(res.Faults) == 0 {
		t.Errorf("no useful run: %d writes have published, and the faults were %v", res.Announced, res.Faults)
	}
}

// Centrifugo numbers its messages in a script, and drops a subscriber that gets them in another order. They keep the order of their
// commits while tablets are split, keys move, and leaders hand over to new nodes.
func TestMessagesKeepTheOrderOfTheirCommits(t *testing.T) {
	for i := range uint64(short.Choose(*seeds, 1)) {
		runAnnouncers(t, *firstSeed+i, "divide,relocate,join")
	}
}

// A retry at another leader, or the replay of a log after a restart, must not publish a message again.
func TestNoMessageOfAWriteComesTwice(t *testing.T) {
	for i := range uint64(short.Choose(*seeds, 1)) {
		runAnnouncers(t, *firstSeed+i, "kill,blink,power,isolate,pause,duplicate,loss")
	}
}
