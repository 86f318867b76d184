package placement

import (
	"math"
	"slices"
)

// The keys of a keyspace or a family that is kept together are in one slot, and every replica evaluates all their writes. Such slots are
// few, so chance gives some nodes twice their share of them, although all have about the same number of tablets. So tablets exchange
// targets afterwards, which leaves each node its number of replicas. Then a follower leads in place of a node that has too many.

const (
	// maxPartners bounds the tablets with which a tablet tries to exchange a target.
	maxPartners = 256
	// maxPasses bounds how often each tablet tries that.
	maxPasses = 4
)

// evener evens out the slots that are kept together.
type evener struct {
	*spreader
	weights []int // the number of such slots in each tablet, by its index in slots
	total   int
	// has counts the slots of each node in the targets that are being evened out. most is its bound.
	has, most []int
}

// even evens out the given slots: first among all replicas, then among the leaders.
func (s *spreader) even(together []uint16) {
	if len(together) == 0 {
		return
	}
	e := evener{spreader: s, weights: make([]int, s.slots.Len()), total: len(together)}
	for _, at := range together {
		i, _ := s.slots.Index(s.slots.Tablet(at))
		e.weights[i]++
	}
	e.evenFirst(s.width, e.trade)
	e.evenFirst(1, e.passLead)
}

// evenFirst evens out the first n targets of all tablets. relieve is called for those with too many slots, and reports whether it has
// changed anything.
func (e *evener) evenFirst(n int, relieve func(t, rank int) bool) {
	e.has, e.most = make([]int, len(e.load)), nil
	for _, tablets := range e.Map.fair(n) {
		fair := float64(tablets*float64(e.total)) / float64(e.slots.Len())
		e.most = append(e.most, int(max(math.Ceil(fair-1e-6), float64(fair*slack))))
	}
	for t, weight := range e.weights {
		for _, node := range e.all(t)[:n] {
			e.has[node] += weight
		}
	}
	for pass, changed := 0, true; changed && pass < maxPasses; pass++ {
		changed = false
		for _, t := range e.order {
			for rank, node := range e.all(int(t))[:n] {
				if e.weights[t] > 0 && e.excess(node) > 0 && relieve(int(t), rank) {
					changed = true
				}
			}
		}
	}
}

// all returns the targets of the tablet with an index.
func (e *evener) all(t int) []int32 { return e.targets[t*e.width:][:e.width] }

// excess returns how many slots a node has beyond its bound.
func (e *evener) excess(node int32) int { return e.has[node] - e.most[node] }

// shift counts so many slots at another node.
func (e *evener) shift(slots int, from, to int32) {
	e.has[from] -= slots
	e.has[to] += slots
}

// trade exchanges a target of a tablet with one of the next lighter tablet that allows it. A first target is exchanged only with another.
func (e *evener) trade(t, rank int) bool {
	size, own := len(e.weights), e.all(t)
	for step := 1; step <= min(size-1, maxPartners); step++ {
		o := (t + step) % size
		gain, theirs := e.weights[t]-e.weights[o], e.all(o)
		for k, other := range theirs {
			if gain > 0 && (k == 0) == (rank == 0) && e.excess(other)+gain <= 0 && e.replaces(other, own, rank) && e.replaces(own[rank], theirs, k) {
				e.shift(gain, own[rank], other)
				own[rank], theirs[k] = other, own[rank]
				return true
			}
		}
	}
	return false
}

// replaces reports whether another node can take the place of one of the targets.
func (e *evener) replaces(node int32, targets []int32, rank int) bool {
	var rest [MaxReplicas]int32
	return node != targets[rank] && e.fits(node, append(append(rest[:0], targets[:rank]...), targets[rank+1:]...))
}

// passLead lets the first target of a tablet change places with a later one that is less burdened. That moves no data.
func (e *evener) passLead(t, _ int) bool {
	own := e.all(t)
	k := slices.IndexFunc(own, func(n int32) bool { return e.load[n].First < e.leads[n] && e.excess(n)+e.weights[t] < e.excess(own[0]) })
	if k < 0 {
		return false
	}
	e.shift(e.weights[t], own[0], own[k])
	e.load[own[0]].First--
	e.load[own[k]].First++
	own[0], own[k] = own[k], own[0]
	return true
}
