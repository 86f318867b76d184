package tablet

import (
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	pb "go.etcd.io/raft/v3/raftpb"
)

func (w *work) take(committed []*pb.Entry) {
	w.committed, w.applying = len(committed), committed
}

// After a node was down, many of its replicas have a backlog of several turns. The others must be applied at once, and those with a
// backlog in turn. A group that waits sends no heartbeats.
func TestABacklogKeepsNoGroupWaiting(t *testing.T) {
	long, short := &pb.Entry{Data: make([]byte, backlog)}, &pb.Entry{Data: make([]byte, 100)}
	a, b, c, costly, light := &Group{}, &Group{}, &Group{}, &Group{}, &Group{}
	names := map[*Group]string{a: "a", b: "b", c: "c", costly: "costly", light: "light"}
	for _, g := range []*Group{a, b, c} {
		g.work.take(slices.Repeat([]*pb.Entry{long}, 100))
	}
	costly.work.take(slices.Repeat([]*pb.Entry{short}, 100)) // each of them makes as many changes as a turn permits
	reached := map[*Group]int{}
	for turn := range 40 {
		light.work.take([]*pb.Entry{short})
		all := Turn{Groups: []*Group{a, b, c, costly, light}} // always in the same order
		all.distribute()
		groups := all.active[0].groups
		if i := slices.Index(groups, light); i > 1 {
			t.Errorf("turn %d: %s and %s come before the group with one entry", turn, names[groups[0]], names[groups[1]])
		}
		for _, g := range groups[:2] { // the limit permits no more
			g.work.applying, g.work.waited = g.work.applying[1:], 0
			reached[g]++
		}
	}
	for _, g := range []*Group{a, b, c, costly} {
		if reached[g] < 8 {
			t.Errorf("%s was reached in %d of 40 turns", names[g], reached[g])
		}
	}
}

// The writes of many clients are few entries, and still work for several processors.
func TestLanesCountCommands(t *testing.T) {
	for commands, want := range map[int]int{1: 1, 4: 2, 10: 4, 40: 8} {
		turn := Turn{Lanes: Lanes{Count: 8, Commands: 8 * (1 + groupCommands)}}
		e := statemachine.Entry{Kind: statemachine.Write, Commands: slices.Repeat([]request.Command{request.NewCommand([]byte("INCR"), []byte("k"))}, commands)}
		for range 8 {
			g := &Group{}
			g.work.applying = []*pb.Entry{newEntry(1, 1, pb.EntryNormal, e.Encode())}
			turn.Groups = append(turn.Groups, g)
		}
		if turn.distribute(); len(turn.active) != want {
			t.Errorf("eight entries of %d commands get %d lanes, want %d", commands, len(turn.active), want)
		}
	}
}

// A turn lasts as long as its longest lane.
func TestLanesAreEven(t *testing.T) {
	turn := Turn{Lanes: Lanes{Count: 2, Commands: 1}}
	for _, commands := range []int{10, 10, 22} {
		e := statemachine.Entry{Kind: statemachine.Write, Commands: slices.Repeat([]request.Command{request.NewCommand([]byte("INCR"), []byte("k"))}, commands)}
		g := &Group{}
		g.work.applying = []*pb.Entry{newEntry(1, 1, pb.EntryNormal, e.Encode())}
		turn.Groups = append(turn.Groups, g)
	}
	turn.distribute()
	if long, short := turn.active[0].groups, turn.active[1].groups; !slices.Equal(long, turn.Groups[2:]) || !slices.Equal(short, turn.Groups[:2]) {
		t.Errorf("the lanes have %d and %d groups, want the largest alone, and the others in their order", len(long), len(short))
	}
}
