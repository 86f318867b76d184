package failover

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// world is three nodes that exchange their statuses in steps of 50 ms.
type world struct {
	t        *testing.T
	now      time.Duration
	trackers [3]*Tracker
	leads    [3]uint64
	closing  [3]bool
	cut      [3][3]bool
	named    [3][]int // the masters that each node has named, one after the other
}

func id(i int) ident.NodeID { return ident.NodeID{byte(i + 1)} }

// newWorld returns a world in which all nodes name node 0, the leader.
func newWorld(t *testing.T) *world {
	w := &world{t: t, leads: [3]uint64{1}}
	for i := range w.trackers {
		w.start(i)
	}
	w.run(time.Second)
	w.want("[[0] [0] [0]]")
	return w
}

func (w *world) start(i int) {
	w.trackers[i] = New(id(i), fmt.Sprint("sentinel:", i), fmt.Sprint("data:", i), w.now)
}

func (w *world) link(a, b int, up bool) { w.cut[a][b], w.cut[b][a] = !up, !up }

func (w *world) connect(a int, up bool) {
	w.link(a, (a+1)%3, up)
	w.link(a, (a+2)%3, up)
}

func (w *world) run(d time.Duration) {
	for end := w.now + d; w.now < end; w.now += 50 * time.Millisecond {
		var sent [3]wire.NodeStatus
		for i, t := range w.trackers {
			sent[i] = wire.NodeStatus{Revision: 1, Leads: w.leads[i], Closing: w.closing[i], Failover: t.Status()}
		}
		for i, t := range w.trackers {
			members, reached := make([]Member, 3), 0
			for j := range members {
				members[j].ID = id(j)
				if !w.cut[i][j] {
					members[j].Status = &sent[j]
					reached++
				}
			}
			t.Update(w.now, members, reached > 1, w.closing[i])
			master := int(t.State().Master.ID[0]) - 1
			if n := len(w.named[i]); master >= 0 && (n == 0 || w.named[i][n-1] != master) {
				w.named[i] = append(w.named[i], master)
			}
		}
	}
}

func (w *world) want(named string) {
	w.t.Helper()
	if got := fmt.Sprint(w.named); got != named {
		w.t.Fatalf("the nodes have named %s, want %s", got, named)
	}
}

func TestNewLeaderBecomesMasterAndStays(t *testing.T) {
	w := newWorld(t)
	w.connect(0, false)
	w.run(300 * time.Millisecond)
	w.want("[[0] [0] [0]]") // the election is not over
	w.leads[1] = 1
	w.run(150 * time.Millisecond)
	w.want("[[0] [0 1] [0 1]]")
	if s := w.trackers[2].State(); s.Epoch != 2 || len(s.Nodes) != 3 || s.Nodes[0].Up || s.Master.Addr != "data:1" {
		t.Errorf("the state of node 2 is %+v", s)
	}
	w.connect(0, true)
	w.leads = [3]uint64{1}
	w.run(5 * time.Second)
	w.want("[[0 1] [0 1] [0 1]]")
}

func TestNodeSendsClientsAwayAfterOneSecond(t *testing.T) {
	w := newWorld(t)
	w.connect(0, false)
	w.run(CutOffAfter / 2)
	if s := w.trackers[0].State(); !s.Serving || !s.Master.ID.IsZero() || w.trackers[0].Settled() {
		t.Errorf("at first the state is %+v", s)
	}
	w.run(CutOffAfter)
	if s := w.trackers[0].State(); s.Serving || !w.trackers[0].Settled() {
		t.Errorf("then the state is %+v", s)
	}
	w.want("[[0] [0 2] [0 2]]") // without any leader
}

func TestBrokenLinkChangesNothingForOthers(t *testing.T) {
	w := newWorld(t)
	w.link(0, 2, false)
	w.leads = [3]uint64{2: 1}
	w.run(5 * time.Second)
	w.link(0, 2, true)
	w.run(time.Second)
	w.want("[[0] [0] [0 2 0]]")
}

func TestRestartedNodeAdoptsTheMaster(t *testing.T) {
	w := newWorld(t)
	w.connect(2, false)
	w.run(5 * time.Second)
	w.start(2)
	w.run(5 * time.Second)
	w.leads = [3]uint64{2: 1}
	w.link(1, 2, true) // it reaches the master last
	w.run(patience / 2)
	w.link(0, 2, true)
	w.run(time.Second)
	w.want("[[0] [0] [0]]")
}

func TestClosingMasterNamesItsSuccessor(t *testing.T) {
	w := newWorld(t)
	w.closing[0], w.leads = true, [3]uint64{1: 1}
	w.run(300 * time.Millisecond)
	w.want("[[0 1] [0 1] [0 1]]")
}

// A paused process does not notice that it was cut off, and returns with its claim.
func TestPausedMasterGivesWay(t *testing.T) {
	w := newWorld(t)
	paused := *w.trackers[0]
	w.connect(0, false)
	w.leads[1] = 1
	w.run(5 * time.Second)
	w.trackers[0] = &paused
	w.connect(0, true)
	w.run(time.Second)
	w.want("[[0 1] [0 1] [0 1]]")
}
