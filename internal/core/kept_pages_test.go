package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// newKeptList returns three replicas that keep the pages of a list. It lies in the upper half of their tablet.
func newKeptList(t *testing.T) (w *world, leader, follower *sim.Machine, list string) {
	t.Helper()
	w, leader, followers := oneTablet(t, 3)
	list = key(8192)
	push := []string{"RPUSH", list}
	for i := range 1000 {
		push = append(push, fmt.Sprint("element", i))
	}
	w.must(leader, push...)
	for _, value := range []string{"written", "kept"} {
		w.must(leader, "LSET", list, "500", value)
		w.run(time.Second)
	}
	return w, leader, followers[0], list
}

func (w *world) snapshotsSent() (sum uint64) {
	for _, n := range w.nodes {
		sum += n.Core().SnapshotsSent()
	}
	return sum
}

// agreeAfter lets time pass, and requires that the replicas are then equal without a repair.
func (w *world) agreeAfter(what string) {
	w.t.Helper()
	sent := w.snapshotsSent()
	w.Run(5 * time.Second)
	if why, repairs := w.Disagreement(), w.snapshotsSent()-sent; why != "" || repairs > 0 || len(w.Violations()) > 0 {
		w.t.Fatalf("after %s, the replicas differ: %q, %d repairs, %v", what, why, repairs, w.Violations())
	}
}

// A replica that has got a snapshot must not go on with the pages that it had before: it would undo the changes in between.
func TestASnapshotDiscardsKeptPages(t *testing.T) {
	w, leader, follower, list := newKeptList(t)
	sent := w.snapshotsSent()
	w.Split(follower)
	w.must(leader, "LSET", list, "500", "missed")
	for range 20 { // the leader truncates its log
		w.must(leader, "SET", "k", strings.Repeat("v", 1<<20))
	}
	w.Disconnect(leader, follower) // or the entries would still arrive
	w.Heal()
	w.run(5 * time.Second)
	w.repaired(time.Minute)
	if w.snapshotsSent() == sent {
		t.Fatal("the follower has got no snapshot: the test checks nothing")
	}
	leader.Ask("LSET", list, "501", "next")
	w.agreeAfter("a snapshot")
	w.script(leader, "LRANGE "+list+" 500 501 -> *2 $6 missed $4 next")
}

// A list changes before, during and after a split. The new tablet gets all changed pages, and the old one changes none afterwards.
func TestASplitHandsOverChangedPages(t *testing.T) {
	w, leader, follower, list := newKeptList(t)
	resume := follower.Pause() // so it applies changes and the split in one turn
	ended := false
	leader.Do(func(c *core.Core) {
		c.Split(0, false, func(_ admin.Split, err error) {
			if ended = true; err != nil {
				t.Error(err)
			}
		})
	})
	var calls []*sim.Call
	for after := 0; after < 100 && len(calls) < 5000; {
		calls = append(calls, leader.Ask("RPUSH", list, fmt.Sprint("pushed", len(calls))))
		if w.Run(200 * time.Microsecond); ended {
			after++
		}
	}
	resume()
	w.agreeAfter("a split")
	if tablets := leader.Core().RingInfo().Tablets; !ended || tablets != 2 {
		t.Fatalf("%d tablets after %d writes", tablets, len(calls))
	}
	for i, c := range calls {
		if !c.OK() {
			t.Fatalf("write %d got %q", i, c.Reply())
		}
	}
	if got := strings.Count(w.must(leader, "LRANGE", list, "0", "-1"), "pushed"); got != len(calls) {
		t.Errorf("after a split, the list has %d of %d new elements", got, len(calls))
	}
}
