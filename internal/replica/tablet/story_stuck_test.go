package tablet

import (
	"testing"
	"time"
)

// corruptAndStick damages a record of a follower and commits an entry that needs it.
func (n *node) corruptAndStick(c *client) {
	n.w.Helper()
	c.expect("+OK\r\n", "SET", key("hurt"), "value")
	n.w.until("all have applied it", n.w.replicasEqual)
	if !n.store.FlipBit(stored(key("hurt")), 99) {
		n.w.fatalf("nothing was damaged")
	}
	c.expect(":9\r\n", "APPEND", key("hurt"), "more")
	n.w.until("the damaged replica is stuck", func() bool { return n.group.Stuck() })
}

// A stuck replica has the dismissal of a removed voter in its log when the leader dies for good. The third replica
// lags behind, so only the stuck one knows how the membership change ended, and it must lead until the third one
// knows too. It used to ignore membership changes that it could not apply, and waited for the vote of the removed
// replica.
func TestAStuckReplicaFollowsAChangeOfReplicas(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := grown(t, seed, 4, 3)
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "b")
		leader, stuck, goes, third := w.nodes[0], w.nodes[1], w.nodes[2], w.nodes[3]
		stuck.corruptAndStick(c)
		w.hold = func(from, to int, m *message) time.Duration {
			if from == 0 && to == 3 && leader.group != nil && leader.group.Descriptor().Joint {
				w.cut[[2]int{0, 3}] = true
			}
			return 0
		}
		w.targets = []int{0, 1, 3}
		w.until("the removed replica is destroyed", func() bool { return goes.group == nil })
		if !stuck.group.Stuck() || !third.group.Descriptor().Joint && len(third.group.Descriptor().Replicas) == 3 {
			w.fatalf("the replica is not stuck, or the third one knows of the change: the test checks nothing")
		}
		leader.crash()
		leader.dead = true
		if seed%2 == 0 { // the descriptor is not on disk, so the replica derives it again
			stuck.crash()
			stuck.restart()
		}
		w.hold, w.targets = nil, nil
		w.until("the third one leads", func() bool {
			if stuck.group.Leading() {
				stuck.do(func() { stuck.group.HandOver(stuck.mono(), stuck.live) }) // like package core for a damaged leader
			}
			return w.leader() == third
		})
		c.guess = 3
		c.expect("$1\r\nb\r\n", "GET", key("a"))
		c.expect("$9\r\nvaluemore\r\n", "GET", key("hurt"))
	}
}

// A stuck replica must not campaign with a membership that its log has replaced. Together with a removed voter that
// never heard of its removal, it would elect a second leader.
func TestAStuckReplicaLeadsNoFormerVoters(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := grown(t, seed, 4, 3)
		c := w.newClient(0)
		stuck, removed := w.nodes[1], w.nodes[2]
		stuck.corruptAndStick(c)
		w.isolate(2)
		w.targets = []int{0, 1, 3}
		w.until("one of those that cannot be reached is replaced", w.settled)
		w.until("the stuck one has it all in its log", func() bool {
			return stuck.group.log.last == w.nodes[0].group.log.last && stuck.group.log.hard.Commit == stuck.group.log.last
		})
		w.heal()
		w.partition([]int{0, 3}, []int{1, 2})
		for end := w.now + 20*time.Second; w.now < end; w.step() {
			if stuck.group.Leading() || removed.group != nil && removed.group.Leading() {
				w.fatalf("there are two leaders")
			}
		}
	}
}
