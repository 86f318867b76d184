package core

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// maxSplits bounds the splits that this node prepares at the same time.
	maxSplits = 4
	// In each tick, another goroutine counts this many stored keys of one tablet, or this many bytes. It takes about a millisecond.
	countedPerTick = 2048
	countedBytes   = 1 << 20
	// A split has no effect if the replicas of the tablet change at the same time. The leader then tries again after
	// splitAgain, maxFailures times.
	splitAgain  = time.Second
	maxFailures = 10
)

// splits holds the splits that this node prepares, in the order in which they began, and the requests of its operators.
type splits struct {
	active    []*splitting
	operators []*operatorSplit
	// counting is the count that another goroutine uses, or nil.
	counting *statemachine.HalfCount
}

// splitting is the preparation of one split by the leader of a tablet:
//
//	state      meaning                                                    ends with
//	moving     elements of renamed collections are moved                  the last element; if there are more later, it returns
//	marking    a CountSplit is proposed                                   its application
//	counting   the keys of the upper half are counted, some at a time,    the last key
//	           of one tablet after the other
//	dividing   the Split is proposed                                      its application: the tablet has fewer slots, or the
//	                                                                      split had no effect, and the keys are counted again
//
// It ends with the split, or when the replica stops leading.
type splitting struct {
	tablet   *tabletState
	group    *tablet.Group
	slots    slot.Range // of the tablet before the split
	moving   bool       // elements of renamed collections are being moved
	marked   bool       // the CountSplit is proposed
	count    *statemachine.HalfCount
	read     int64       // number of stored keys that were read, approximately
	counted  bool        // count has all keys
	damaged  bool        // some of them cannot be read
	divides  bool        // the Split is proposed
	need     growth.Need // NoNeed if an operator has asked for the split
	failures int         // number of splits without effect
	// corruptCount is that of the group when the split began.
	corruptCount uint64
	at           time.Duration // time of the next attempt after a failure
}

// startSplit begins to split a tablet. It returns request.Accepted also if the split has begun already.
func (c *Core) startSplit(p *tabletState) request.Outcome {
	switch {
	case p.splitting != nil:
		return request.Accepted
	case p.group == nil || !p.group.Serving():
		return request.NotLeader
	case p.group.Slots().End-p.group.Slots().First < 2:
		return request.Invalid
	case len(c.splits.active) >= maxSplits:
		return request.Splitting
	}
	p.splitProblem = ""
	p.splitting = &splitting{tablet: p, group: p.group, slots: p.group.Slots(), corruptCount: p.group.CorruptCount()}
	c.splits.active = append(c.splits.active, p.splitting)
	return request.Accepted
}

// tickSplits takes the next step of each split.
func (c *Core) tickSplits() {
	c.splits.active = slices.DeleteFunc(c.splits.active, func(s *splitting) bool {
		if c.fatal == nil && s.tablet.group == s.group && s.group.Serving() && s.group.Slots() == s.slots && c.stepSplit(s) {
			return false
		}
		c.endCount(s)
		s.tablet.splitting = nil
		return true
	})
	for _, s := range c.splits.operators {
		if s.again > 0 && c.now.Mono >= s.again {
			s.ask()
		}
	}
	c.splits.operators = slices.DeleteFunc(c.splits.operators, func(s *operatorSplit) bool { return s.again < 0 })
}

// stepSplit takes the next step of a split. It returns false if the split has failed for good.
func (c *Core) stepSplit(s *splitting) bool {
	g := s.group
	switch {
	case g.Splitting() || c.now.Mono < s.at:
		return true
	case s.divides: // the split was applied without effect
		s.divides, s.failures, s.at = false, s.failures+1, c.now.Mono+splitAgain
		c.endCount(s)
		s.tablet.growAfter = c.now.Mono + growAgain
		return s.failures < maxFailures || c.giveUpSplit(s, string(g.SplitProblem()))
	}
	if !s.damaged && (s.count == nil || s.counted) {
		var err error
		if s.moving, err = g.MoveElements(c.now.Mono); err != nil {
			c.noteSplitError(s, err)
		}
	}
	switch {
	case s.moving && g.OnlyReplica() && g.CorruptCount() > s.corruptCount:
		return c.giveUpSplit(s, damagedData)
	case s.moving:
		c.touch(s.tablet)
		return true
	case s.damaged && g.OnlyReplica():
		return c.giveUpSplit(s, damagedData)
	case s.damaged:
		return false // it can be split after the repair
	case s.count == nil && c.splits.countsOther(s):
		return true
	case s.count == nil:
		return c.beginCount(s)
	case !s.counted:
		c.countSome(s)
		return true
	}
	if s.uneven() {
		s.tablet.oversized, s.tablet.growAfter = true, c.now.Mono+oversizedAgain
		return false
	}
	if !g.Descriptor().Changing() && g.Split(c.now.Mono, s.count) == request.Accepted {
		s.divides = true
		c.log.Info("splitting a tablet", "tablet", s.tablet.id, "bytes", g.Sizes().Bytes.Total(), "reason", s.need.Reason())
		s.tablet.reads.Publish(s.tablet.group, c.now.Mono) // there is none from now on
		c.touch(s.tablet)
	}
	return true
}

// giveUpSplit notes why a split has failed for good. It returns false.
func (c *Core) giveUpSplit(s *splitting, problem string) bool {
	s.tablet.splitProblem, s.tablet.growAfter = problem, c.now.Mono+growAgain
	c.log.Warn("a tablet was not split", "tablet", s.tablet.id, "problem", problem)
	return false
}

// damagedData is the problem of a split that met damage.
const damagedData = "some of its data is damaged, and no other replica has it"

// countsOther reports whether the keys of another tablet are being counted. Then no second snapshot of the store is opened.
func (all *splits) countsOther(s *splitting) bool {
	return slices.ContainsFunc(all.active, func(o *splitting) bool { return o != s && o.count != nil && !o.counted })
}

// beginCount has the replicas count how the number of keys changes, and opens the snapshot in which this node counts them.
func (c *Core) beginCount(s *splitting) bool {
	count, err := s.group.CountUpperHalf()
	if err != nil {
		c.fail(err)
		return false
	}
	if count == nil && !s.marked && s.group.CountSplit(c.now.Mono) == request.Accepted {
		s.marked = true // the entry is applied, or this replica stops leading
		c.touch(s.tablet)
	}
	s.count = count
	return true
}

// countSome counts some keys of the upper half on another goroutine.
func (c *Core) countSome(s *splitting) {
	if c.splits.counting != nil {
		return
	}
	count, all := s.count, false
	c.splits.counting = count
	var err error
	c.inBackground(func() { all, err = count.Next(countedPerTick, countedBytes) }, func() {
		c.splits.counting = nil
		stopped := s.count != count // the split has ended meanwhile
		if all || stopped {
			c.closeCount(s, count)
		}
		switch {
		case stopped:
		case err != nil:
			c.noteSplitError(s, err)
		default:
			s.counted, s.read = all, s.read+countedPerTick
		}
	})
}

// noteSplitError notes that the data of a tablet could not be read.
func (c *Core) noteSplitError(s *splitting, err error) {
	switch {
	case !errors.Is(err, kv.ErrCorrupt):
		c.fail(err)
	case s.tablet.group == s.group: // otherwise another replica has taken its place
		s.damaged = true
		s.group.NoteCorruption(err)
		c.noteCorruption(s.tablet)
	}
}

// step returns the progress of the split for operators.
func (s *splitting) step() survey.SplitStep {
	switch {
	case s.moving:
		return survey.MovingElements
	case !s.counted:
		return survey.Counting
	case s.group.Descriptor().Changing():
		return survey.AwaitingReplicas
	}
	return survey.Dividing
}

func (c *Core) endCount(s *splitting) {
	if s.count == nil {
		return
	}
	if c.splits.counting != s.count { // otherwise countSome closes it
		c.closeCount(s, s.count)
	}
	s.count, s.counted, s.read = nil, false, 0
}

func (c *Core) closeCount(s *splitting, count *statemachine.HalfCount) {
	if err := count.Close(); err != nil {
		c.log.Warn("close a snapshot", "tablet", s.tablet.id, "error", err)
	}
}

// divide makes the new tablet of a split known, before any request is answered that depends on the split.
func (c *Core) divide(s *tablet.Split) {
	p := c.tablet(s.Parent.Tablet())
	if p.group != s.Parent {
		return
	}
	p.reads.NextGeneration() // reads that have begun may see the state of the new tablet, which may leave this node
	c.publishSlots(p)
	c.waits.Recheck(p.id)
	p.usage.busySince, p.usage.strain, p.splitProblem = 0, 0, ""
	c.log.Debug("tablet split", "tablet", p.id, "new", s.Tablet)
}

// openSplit puts the replica of a new tablet into service.
func (c *Core) openSplit(s *tablet.Split) {
	p := c.namedTablet(s.Tablet)
	c.cancelIncoming(p)
	c.stopReplica(p) // it has no state: a leader of the new tablet has added it before this node applied the split
	g, err := s.Open(c.groupConfig(s.Tablet), c.now.Mono)
	if err != nil {
		c.fail(err)
		return
	}
	if g != nil {
		c.startReplica(p, g)
		if parent := c.tablet(s.Parent.Tablet()); parent.group == s.Parent {
			p.shards.Inherit(parent.shards)
		}
		c.growAt = c.now.Mono // perhaps the halves are too large, too
	}
	s.EachHeld(func(from ident.NodeID, encoded []byte) {
		c.handleRaft(from, wire.Raft{Tablet: s.Tablet, Body: encoded})
	})
}
