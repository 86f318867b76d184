package indexing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/search/shard"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// The shards of a node share Config.Bytes. The nearer they come to that limit, the earlier a round compacts them. Beyond it, all
// shards with dead documents get a round for that purpose.
//
// If the live documents alone exceed the limit, the node drops shards: first those of former indexes, then those of followers, then those
// that it is building again after a drop, then the largest. An index without its shard is unfit. It is built again when its estimated need
// fits into the free memory. The estimate shrinks with the tablet, but may still be too high. So a search also starts a trial, a build
// regardless of the estimate, with growing pauses between trials.
//
// Large documents never cost an index its searches. One that alone exceeds the limit is counted as a failure at once. While the live
// documents exceed it, each round of a shard with large documents lets the largest one fail, and adds nothing. Until then these shards
// do not count for the drop of any but a former index.

const (
	// leastDocumentLimit is the memory that a document may take however low Config.Bytes is.
	leastDocumentLimit = 4 << 20
	// reviveEvery is the interval at which unfit indexes are compared with the free memory.
	reviveEvery = time.Second
	// firstTrialAfter and lastTrialAfter bound the pause before a trial.
	firstTrialAfter, lastTrialAfter = 10 * time.Second, 10 * time.Minute
)

// memory is the account of a node's shards.
type memory struct {
	bytes     int64
	waste     int64 // the part of bytes that compactions would free
	told      int64 // the last value given to Config.Uses
	unfit     int   // indexes
	checkedAt time.Duration
}

// unfit holds the estimated need and the next trial of a dropped index. It is zero for an index that was never dropped.
type unfit struct {
	needs   int64 // estimated bytes
	data    int64 // the size of the tablet at that estimate
	pause   time.Duration
	trialAt time.Duration
}

func (m *memory) reviveAt() time.Duration {
	if m.unfit == 0 {
		return tablet.Never
	}
	return m.checkedAt + reviveEvery
}

// count updates the memory account when the indexes after replace the indexes before.
func (s *Service) count(before, after []*index) {
	add := func(indexes []*index, sign int) {
		for _, x := range indexes {
			s.memory.bytes += int64(sign) * x.bytes
			s.memory.waste += int64(sign) * x.waste
			if x.content == nil {
				s.memory.unfit += sign
			}
		}
	}
	add(before, -1)
	add(after, 1)
	s.tell()
}

// setView notes the state of an index after a round.
func (s *Service) setView(x *index, view *shard.View, of *shard.Shard) {
	s.memory.bytes += of.Bytes() - x.bytes
	s.memory.waste += of.Waste() - x.waste
	x.view, x.bytes, x.waste, x.hasLarge = view, of.Bytes(), of.Waste(), of.HasLarge()
	s.tell()
}

// tell calls Config.Uses if the memory has changed by more than a MiB.
func (s *Service) tell() {
	if m := &s.memory; s.cfg.Uses != nil && max(m.bytes-m.told, m.told-m.bytes) > 1<<20 {
		m.told = m.bytes
		s.cfg.Uses(m.bytes)
	}
}

// live returns the memory that the shards would take after their compactions.
func (m *memory) live() int64 { return m.bytes - m.waste }

// live is like memory.live for one shard.
func (x *index) live() int64 { return x.bytes - x.waste }

// exceeded reports whether the live documents exceed the limit.
func (s *Service) exceeded() bool { return s.memory.live() > s.cfg.Bytes }

// makeRoom drops shards until the live documents of the others fit. It asks for rounds if dead or large documents take too much.
func (s *Service) makeRoom() {
	for s.exceeded() {
		var owner *Replica
		var victim *index
		var shrinking int64
		for _, r := range s.indexed {
			for _, x := range r.indexes {
				if x.hasLarge && !x.former {
					shrinking += x.live()
				} else if x.bytes > 0 && (victim == nil || cmp.Or(cmp.Compare(r.rank(x), owner.rank(victim)), cmp.Compare(x.live(), victim.live())) > 0) {
					owner, victim = r, x
				}
			}
		}
		if victim == nil || !victim.former && s.memory.live()-shrinking <= s.cfg.Bytes {
			break
		}
		owner.drop(victim)
	}
	if s.memory.bytes <= s.cfg.Bytes {
		return
	}
	for _, r := range s.indexed {
		if slices.ContainsFunc(r.indexes, func(x *index) bool { return x.waste > 0 || x.hasLarge && s.exceeded() }) {
			r.compacts = true
			s.enqueue(r)
		}
	}
}

// rank orders indexes for makeRoom, which drops the highest rank first.
func (r *Replica) rank(x *index) int {
	switch {
	case x.former && !r.group.Leading():
		return 4
	case x.former:
		return 3
	case !r.group.Leading():
		return 2
	case x.unfit.needs > 0 && !x.complete:
		return 1
	}
	return 0
}

// drop makes an index unfit, or removes it if it is a former one.
func (r *Replica) drop(x *index) {
	if x.former {
		r.remove(func(o *index) bool { return o == x })
		return
	}
	s := r.service
	const leastDone = 0.05 // an estimate from the first few slots is unreliable
	u := unfit{needs: int64(float64(x.live()) / max(r.built(x), leastDone)), pause: min(max(2*x.unfit.pause, firstTrialAfter), lastTrialAfter)}
	u.trialAt, u.data = s.node.Now+u.pause, r.group.Sizes().Bytes.Total()
	if x.unfit.needs == 0 {
		s.node.Log.Warn("an index does not fit into --search-memory", "index", x.definition.Name, "tablet", r.group.Tablet(), "leads", r.group.Leading(),
			"needs_bytes", u.needs, "search_memory", s.cfg.Bytes)
	}
	r.replace(x, &index{definition: x.definition, schema: x.schema, unfit: u})
}

// revive begins to build an unfit index again, and returns the new one.
func (r *Replica) revive(x *index) *index {
	next := r.service.newIndex(x.definition, x.schema)
	next.unfit = x.unfit
	r.replace(x, next)
	return next
}

// free returns the memory available to an unfit index. For a leader, the shards of followers count as free. An index that is being built
// again counts with its whole need.
func (s *Service) free(leading bool) int64 {
	free := s.cfg.Bytes
	for _, r := range s.indexed {
		for _, x := range r.indexes {
			switch {
			case x.content == nil || leading && !r.group.Leading():
			case x.complete:
				free -= x.live()
			default:
				free -= max(x.live(), x.unfit.needs)
			}
		}
	}
	return free
}

// fits reports whether an unfit index fits into free memory, with a tenth to spare.
func (x *index) fits(free int64) bool { return x.unfit.needs+x.unfit.needs/10 <= free }

// reviveSome begins to build one unfit index again if it fits now. Leaders come first.
func (s *Service) reviveSome() {
	if s.node.Now < s.memory.reviveAt() {
		return
	}
	s.memory.checkedAt = s.node.Now
	for _, r := range s.indexed {
		r.lowerNeeds()
	}
	for _, leading := range []bool{true, false} {
		free := s.free(leading)
		for _, r := range s.indexed {
			for _, x := range r.indexes {
				if x.content == nil && r.group.Leading() == leading && x.fits(free) {
					r.revive(x)
					return
				}
			}
		}
	}
}

// lowerNeeds scales the needs of the unfit indexes to the tablet, if deletions or a split have made it smaller.
func (r *Replica) lowerNeeds() {
	data := r.group.Sizes().Bytes.Total()
	for _, x := range r.indexes {
		if u := &x.unfit; x.content == nil && data < u.data {
			u.needs, u.data = max(int64(float64(u.needs)*float64(data)/float64(u.data)), 1), data
		}
	}
}

// reviveFor begins to build an unfit index for a search, if the index fits or a trial is due. It returns the new index, or else x.
func (r *Replica) reviveFor(x *index) *index {
	if s := r.service; s.node.Now >= x.unfit.trialAt || x.fits(s.free(r.group.Leading())) {
		return r.revive(x)
	}
	return x
}

// tooLarge returns the error of a search whose index is unfit.
func (r *Replica) tooLarge(x *index) string {
	s := r.service
	const mib = 1 << 20
	return fmt.Sprintf("OOM the index '%.64s' needs about %d MiB for tablet %d, and node %s has %d of its %d MiB free (--search-memory)",
		x.definition.Name, x.unfit.needs/mib+1, r.group.Tablet(), s.node.Self.Short(), max(s.free(true), 0)/mib, s.cfg.Bytes/mib)
}
