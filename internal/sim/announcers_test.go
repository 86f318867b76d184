package sim

import (
	"slices"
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

// A subscriber whose node stays up cannot know of a loss. It gets the messages of all acknowledged writes, once and in their order, when
// the leader dies, and while the link between the two is broken. While a link breaks, a third node may publish about the same keys.
// The order then comes first, and the loss is counted.
func TestMessagesOutliveTheirLeaderAndItsLinks(t *testing.T) {
	for i := range uint64(short.Choose(12, 4)) {
		kills, tablets := i%2 == 0, []int{1, 4}[i/2%2]
		w := threeNodes(t, *firstSeed+i, tablets)
		a := w.announce(0, 10*ms, []string{"kill"})
		w.Run(sec) // the subscriptions are older than all writes
		for client := range 6 {
			a.pause(w.generator("announcer %d", client))
		}
		w.Run(300 * ms)
		leader := w.Leader(0)
		if kills {
			w.Until(sec, func() bool { return len(leader.proc.posted) > 0 })
			leader.Kill()
		} else {
			w.Sever(leader, w.machines[(leader.index+1)%3])
		}
		before := a.announced
		w.Run(4 * sec)
		w.Heal()
		w.Run(2 * sec)
		a.check()
		w.Run(sec)
		a.checkOrder()
		for _, r := range a.readers {
			lost := slices.DeleteFunc(slices.Clone(a.acknowledged), func(x announcement) bool { return r.has[x] })
			var overtaken int
			if !kills && tablets > 1 {
				overtaken = int(r.at.messages.seen.Overtaken)
			}
			if r.at.m.proc == r.at && len(lost) > overtaken {
				t.Errorf("world %d: the subscriber at %s lacks %v", i, r.at.m.Name(), lost)
			}
		}
		if len(w.Violations()) > 0 || a.announced < before+50 {
			t.Errorf("world %d: %d writes after the fault, and the violations %v", i, a.announced-before, w.Violations())
		}
	}
}
