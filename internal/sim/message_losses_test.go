package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
)

// An operator sees each failure of a leader that may have lost messages. Leaders that hand over to new nodes do not count.
func TestTakeoversAreCounted(t *testing.T) {
	w := threeNodes(t, 1, 4)
	takeovers := func() (n uint64) {
		for _, m := range w.Running() {
			n += m.Core().Notices().Takeovers()
		}
		return n
	}
	if n := takeovers(); n != 0 {
		t.Errorf("%d takeovers in a healthy cluster", n)
	}
	victim, led := w.Leader(0), uint64(0)
	for i := range 4 {
		if w.Leader(w.slots.At(i).Tablet()) == victim {
			led++
		}
	}
	victim.Kill()
	w.Run(5 * sec)
	if n := takeovers(); n != led {
		t.Errorf("%d takeovers after the leader of %d tablets has died", n, led)
	}
}

// A coordinator that steps down forgets its batch. If it is elected again and commits the batch after all, subscribers get the message.
func TestACoordinatorThatIsElectedAgainPublishes(t *testing.T) {
	w := threeNodes(t, 1, 4)
	messages := 0
	w.OnPublish = func(m pubsub.Message) {
		if string(m.Channel) == "news" {
			messages++
		}
	}
	leader := w.Leader(0)
	others := slices.DeleteFunc(w.Running(), func(m *Machine) bool { return m == leader })
	g := leader.Core().Replica(0)
	before, term := g.LastIndex(), g.Term()
	// Neither key lies in tablet 0, so its next entry is the commit.
	leader.Coordinate(Command("EVAL", "redis.call('mset', 'a', 1, 'c', 1) redis.call('publish', 'news', 1)", "2", "a", "c"))
	w.Until(sec, func() bool { return g.LastIndex() > before })
	w.Split(leader)
	campaigns := func(m *Machine) bool { return m.Core().Replica(0).Term() > term }
	if !w.Until(time.Minute, func() bool { return slices.ContainsFunc(others, campaigns) }) || messages > 0 {
		t.Fatalf("no follower campaigns, or %d messages are published without a majority", messages)
	}
	others[1-slices.IndexFunc(others, campaigns)].Kill() // the candidate deposes the coordinator, but has the shorter log
	w.Heal()
	w.Run(10 * sec)
	if value := replyOf(w, leader.Ask("GET", "a")); !g.Leading() || g.Term() == term || value != bulk("1") || messages != 1 {
		t.Errorf("%d terms later, the value is %q, and %d messages are published", g.Term()-term, value, messages)
	}
}

// One long entry for many waiting readers must not fill the memory of the leader. Those beyond the bound are still woken.
func TestEntriesForWaitingReadersAreBounded(t *testing.T) {
	w := threeNodes(t, 1, 1)
	leader := w.Leader(0)
	var readers []*Call
	for range 7 {
		readers = append(readers, leader.Ask("_entries", "3000", "0", "1", "s", "0"))
	}
	w.Run(100 * ms)
	leader.Ask("XADD", "s", "1-1", "f", strings.Repeat("v", 1_000_000))
	answers := ""
	for _, r := range readers {
		answers += replyOf(w, r)[:2]
	}
	if strings.Count(answers, "%1") != 4 || strings.Count(answers, ":1") != 3 {
		t.Errorf("the answers begin with %s, want four entries and three numbers", answers)
	}
}
