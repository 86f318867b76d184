package localread

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// replicaRead lets any goroutine read a tablet from this node's replica, also if it does not lead, at the levels request.Session and
// request.Stale.
//
// A session read is never older than any reply that this node has given before.
// Each reply comes from a replica that had applied the log up to some index. If it was the leader on another node, the response
// contains the index. If it was this node's own replica, the replica still has that state. So the replica may be read once it has
// applied the log up to the highest index in a response.
//
// A stale read has all writes that were acknowledged up to some moment. The leader's response to a read has them up to the moment at
// which the read began. So does the replica once it has applied the log up to the index in the response. If that was too long ago, the
// leader answers, which gives a new moment.
type replicaRead struct {
	// applied is the index of the last entry that this node's replica has applied and made visible; 0 if it may not be read.
	applied atomic.Int64
	// acknowledged is the highest index in a response. It is unknown until the first one, because the node may have given
	// replies before it was started again.
	acknowledged atomic.Int64
	// current is the latest such moment of a stale read, on the monotonic clock; 0 if there is none.
	current atomic.Int64
	// required is the highest position in the tokens of other nodes, and requiredAt the time of the latest token; see Require. It is 0
	// when the replica has all writes up to that time. Only the worker uses requiredAt.
	required   atomic.Int64
	requiredAt time.Duration
	// next becomes current when the replica has applied the log up to nextIndex, unless this is 0. Only the worker uses both.
	next      time.Duration
	nextIndex uint64
}

const unknown = math.MaxInt64

// Permits reports whether the replica may be read at a level.
func (s *replicaRead) Permits(l request.Level, now time.Duration) bool {
	applied := s.applied.Load()
	switch l.Kind {
	case request.Session:
		return applied > 0 && applied >= s.acknowledged.Load() && applied >= s.required.Load()
	case request.Stale:
		current := s.current.Load()
		return applied > 0 && current > 0 && now-time.Duration(current) <= l.Age
	}
	return false
}

// Acknowledge records the index in a response of the leader. It is called before the client gets the reply. begun is when the request
// began, or 0 for a write: its result may be an old one, which the leader gives without asking a majority.
func (s *replicaRead) Acknowledge(applied uint64, begun time.Duration) {
	if a := s.acknowledged.Load(); a == unknown || a < int64(applied) {
		s.acknowledged.Store(int64(applied))
	}
	if begun > 0 && s.nextIndex == 0 {
		s.next, s.nextIndex = begun, applied
		s.advance()
	}
}

// See records the index in a response of a replica that does not lead. There may be replies with a higher one, for other keys.
func (s *replicaRead) See(applied uint64) {
	if a := s.acknowledged.Load(); a < int64(applied) {
		s.acknowledged.Store(int64(applied))
	}
}

// advance updates current.
func (s *replicaRead) advance() {
	if s.nextIndex > 0 && s.applied.Load() >= int64(s.nextIndex) {
		s.current.Store(max(s.current.Load(), int64(s.next)))
		s.nextIndex = 0
		s.meet()
	}
}

// leadEvery is the interval at which a leader's replica notes that it has all writes.
const leadEvery = 20 * time.Millisecond

// lead notes that the replica holds the lease now, so it has all acknowledged writes.
func (s *replicaRead) lead(now time.Duration) {
	if s.acknowledged.Load() == unknown {
		s.acknowledged.Store(s.applied.Load())
	}
	if now >= time.Duration(s.current.Load())+leadEvery {
		s.current.Store(int64(now))
		s.meet()
	}
}

// publish publishes the state of the replica, which is visible in the store.
func (s *replicaRead) publish(g *tablet.Group) {
	if g.Initialized() && !g.Stuck() {
		replace(&s.applied, int64(g.Applied()))
		s.advance()
	} else {
		s.withdraw()
	}
}

// withdraw ends reads of the replica. An older state may replace it.
func (s *replicaRead) withdraw() {
	if a := s.applied.Load(); a > 0 {
		s.acknowledged.Store(max(s.acknowledged.Load(), a))
		s.applied.Store(0)
		s.current.Store(0)
		s.nextIndex = 0
	}
}

// Seen returns the position up to which this node's clients may have seen the tablet, also at nodes whose tokens they have brought. It
// returns 0 if that is unknown.
func (s *replicaRead) Seen() uint64 {
	required, acknowledged := s.required.Load(), s.acknowledged.Load()
	if acknowledged == unknown || required == unknown {
		return 0
	}
	return uint64(max(required, acknowledged, s.applied.Load()))
}

// Require makes session reads wait for a position in a token, which this node has got now; 0 stands for an unknown one.
func (s *replicaRead) Require(index uint64, now time.Duration) {
	required := int64(index)
	if index == 0 {
		required = unknown
	}
	s.required.Store(max(s.required.Load(), required))
	s.requiredAt = now
}

// meet ends the wait for a position if the replica has all writes that were acknowledged before the token came.
func (s *replicaRead) meet() {
	if s.required.Load() > 0 && time.Duration(s.current.Load()) >= s.requiredAt {
		s.required.Store(0)
	}
}
