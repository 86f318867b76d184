package experiment

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// performer performs single steps of tiny rings with the production rules. It restores the members that the step reads
// into rings, lets one of them act until it is idle, and reads its new list. Equal inputs give equal results, so each
// step is performed once and cached.
//
// It also verifies that no other members matter. Only the members of the step exist as rings, and it returns an error
// if a step queries any other member or changes another list.
type performer struct {
	n, r int
	done map[reads]succs
}

// reads is the complete input of a step: its kind, the acting member and the members that it queries, each with its
// list.
type reads struct {
	what    step
	live    uint8
	m, s, q int8 // the actor; the member queried first; the predecessor that s names, or none
	lists   [3]succs
}

type step uint8

const (
	stabilizes step = iota
	joins
	leaves
)

func newPerformer(n, r int) *performer { return &performer{n: n, r: r, done: map[reads]succs{}} }

func (p *performer) config() ring.Config {
	return ring.Config{
		Bits: 3, Successors: p.r, MaxSuccessors: p.r, DistinctNodes: 1, Proximity: 1,
		StabilizeEvery: time.Second, Nudge: time.Second, MergeEvery: time.Hour,
	}
}

func (p *performer) token(i int8) ring.Token {
	return ring.Token{ID: ring.Space{Bits: 3}.Of(uint64(i)), Node: nodeID(int(i))}
}

func (p *performer) tokens(list succs) (out []ring.Token) {
	for _, s := range list {
		if s != nobody {
			out = append(out, p.token(s))
		}
	}
	return out
}

// list returns the actor's list after the step, from the cache or by performing it.
func (p *performer) list(what reads) (succs, error) {
	if list, ok := p.done[what]; ok {
		return list, nil
	}
	list, err := p.perform(what)
	if err != nil {
		return noSuccs, fmt.Errorf("%+v: %w", what, err)
	}
	p.done[what] = list
	return list, nil
}

func (p *performer) perform(do reads) (succs, error) {
	w := &world{}
	var stranger error
	w.spied = func(from, to int, m *ring.Message) {
		if m.Kind == ring.Query && !(to == int(do.s) || to == int(do.q) || do.live>>to&1 == 0) {
			stranger = fmt.Errorf("%d asks %d", from, to)
		}
	}
	members := [3]int8{do.m, do.s, do.q}
	for k, i := range members {
		if i == nobody || do.live>>i&1 == 0 || k > 0 && i == do.m || k == 2 && i == do.s {
			continue
		}
		r, err := ring.New(p.config(), nodeID(int(i)), []ring.ID{p.token(i).ID}, uint64(k))
		if err != nil {
			return noSuccs, err
		}
		if do.what == joins && i == do.m {
			err = r.Join(0, []ident.NodeID{nodeID(int(do.s))})
		} else {
			s := ring.TokenState{ID: p.token(i).ID, Phase: ring.Member, Confirmed: true, Successors: p.tokens(do.lists[k])}
			if i == do.s && do.q != nobody {
				s.Predecessor = p.token(do.q)
			}
			if i == do.s && do.what == leaves {
				s.Predecessor = p.token(do.m)
			}
			err = r.Restore(0, ring.Snapshot{Node: nodeID(int(i)), Tokens: []ring.TokenState{s}})
		}
		if err != nil {
			return noSuccs, err
		}
		w.put(int(i), r)
	}
	if err := w.act(int(do.m), do.what == joins); err != nil {
		return noSuccs, err
	}
	if do.what == leaves {
		w.rings[do.s].Leave(w.now)
		w.collect(int(do.s))
		w.drain()
		w.rings[do.s] = nil
	}
	for k, i := range members[1:] {
		if i == nobody || !w.alive(int(i)) || i == do.m || k == 1 && i == do.s {
			continue
		}
		if got := p.read(w, i); got != do.lists[k+1] {
			return noSuccs, fmt.Errorf("the list of %d became %v", i, got)
		}
	}
	return p.read(w, do.m), stranger
}

// act runs a ring until it is idle, including timeouts for dead members. A joining ring runs until the join has
// succeeded or failed.
func (w *world) act(n int, join bool) error {
	r := w.rings[n]
	for range 100 {
		w.now = max(w.now, r.Next())
		r.Tick(w.now)
		w.collect(n)
		w.drain()
		if t := r.State().Tokens[0]; !t.Busy && (!join || t.Phase == ring.Member || w.now > 2*time.Second) {
			return nil
		}
	}
	return fmt.Errorf("%d does not become idle", n)
}

// drain delivers all messages.
func (w *world) drain() {
	for w.step(never) {
	}
}

// read returns the successor list of a node; it is empty for a node that is not a member.
func (p *performer) read(w *world, i int8) succs {
	list := noSuccs
	t := w.rings[i].State().Tokens[0]
	if t.Phase != ring.Member {
		return list
	}
	for k, s := range t.Successors {
		list[k] = int8(number(s.Node))
	}
	return list
}
