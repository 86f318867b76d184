package statemachine

import (
	"slices"

	"github.com/quorddb/quord/internal/replica/due"
)

// ExpirySchedule tells a leader when the keys of its tablet expire. It holds the entries of the expiry index that fall due soon in a queue,
// and knows for each slot when a search has to read the others (ADR 82). It is not part of the replicated state, and no effect of a log
// entry depends on it: a replica that becomes the leader reads it from the index, some slots at a time.
//
// Invariant: each entry of the index is in queue, or in taken, or not before the time of its slot in times. The first two may also have
// entries that are gone, and some twice.
type ExpirySchedule struct {
	// times holds milliseconds of tablet time, unknownExpiry or noExpiry for each slot, from the slot first on. If it is nil, all are unknown.
	times []int64
	first uint16
	next  int64 // a lower bound of times
	from  int   // index of the slot at which a search continues

	queue due.Queue
	// queued is like times, and holds the time of the latest entry that the queue has got.
	queued []int64
	// suspendedUntil is the time before which the queue gets no entries.
	suspendedUntil int64

	// taken holds the entries whose keys FindExpired has returned last, and takenAt is a lower bound of their times.
	taken   []due.Entry
	takenAt int64
	// stalled is set if all entries that were taken before these have stayed in the index.
	stalled bool

	added int // see Added
	// onlyEarlyAt is the time of the latest search that has found keys, if all their entries were early; otherwise 0.
	onlyEarlyAt int64
}

const (
	unknownExpiry = 0
	noExpiry      = due.Never
	// queueHorizon is how many milliseconds before its time an entry may enter the queue.
	queueHorizon = 60_000
	// maxSuspended is the number of entries that SuspendQueue reads, so that it is quick. The slots of later ones get a time that is too early.
	maxSuspended = 1 << 16
)

// UseBudget gives the queue its memory. Without a call, searches find all entries.
func (s *ExpirySchedule) UseBudget(b *due.Budget) { s.queue.Budget = b }

// Next returns a lower bound for the earliest expiry in the tablet. ok is false if no key expires.
func (s *ExpirySchedule) Next() (at int64, ok bool) {
	at = s.Untaken()
	if len(s.taken) > 0 {
		at = min(at, s.takenAt)
	}
	return at, at != noExpiry
}

// Untaken is like Next without the keys that FindExpired has returned last. If there are no others, it is later than any time.
func (s *ExpirySchedule) Untaken() int64 { return min(s.next, s.queue.Next()) }

// Stalled reports whether the last call of FindExpired has found all keys of the call before it still in their place.
func (s *ExpirySchedule) Stalled() bool { return s.stalled }

// Added returns how many expiries the entries have set since the last call of FindExpired.
func (s *ExpirySchedule) Added() int { return s.added }

// earlyTrust is for how many milliseconds a search that has found only early entries speaks for the next ones.
const earlyTrust = 1000

// MayHaveExpired reports whether keys may have expired at a time. While keys are renewed, some early entry is due at almost any moment. So
// the result is false if the latest search has just found nothing else.
func (s *ExpirySchedule) MayHaveExpired(now int64) bool {
	next, _ := s.Next()
	return next <= now && (s.onlyEarlyAt == 0 || now-s.onlyEarlyAt > earlyTrust)
}

// Forget makes all times unknown, and gives the memory of the queue back.
func (s *ExpirySchedule) Forget() {
	if s != nil {
		s.queue.Clear()
		*s = ExpirySchedule{queue: s.queue}
	}
}

// Clear notes that no key of the tablet expires.
func (s *ExpirySchedule) Clear() {
	s.Forget()
	s.next = noExpiry
}

// SuspendQueue leaves all entries to the searches, until queueHorizon after a time. A caller that needs room uses it: the index tells which
// keys expire first, and has no entries of deleted keys.
func (s *ExpirySchedule) SuspendQueue(now int64) {
	s.giveUpQueue(now)
	for _, e := range s.taken {
		s.leaveToSearch(e)
	}
	s.taken = nil
}

// giveUpLateQueue calls giveUpQueue if the first entry is due for maxQueueDelay.
func (s *ExpirySchedule) giveUpLateQueue(now int64) {
	if s.queue.Next() <= now-maxQueueDelay {
		s.giveUpQueue(now)
	}
}

// giveUpQueue is like SuspendQueue, but keeps the taken entries.
func (s *ExpirySchedule) giveUpQueue(now int64) {
	s.suspendedUntil = now + queueHorizon
	for n := 0; n < maxSuspended && s.queue.Next() != due.Never; n++ {
		s.leaveToSearch(s.queue.Pop())
	}
	if rest := s.queue.Next(); rest != due.Never {
		for i, latest := range s.queued {
			if latest >= rest {
				s.leaveToSearch(due.Entry{At: rest, Slot: s.first + uint16(i)})
			}
		}
		s.queue.Clear()
	}
}

// begin prepares the schedule for a search in the slots of a machine.
func (s *ExpirySchedule) begin(d *Data) {
	if s.times == nil {
		slots := int(d.last-d.first) + 1
		s.times, s.queued, s.first = make([]int64, slots), make([]int64, slots), d.first
	}
}

// copyForSearch returns a schedule without a queue in which a search reads the same slots. Another goroutine may use it.
func (s *ExpirySchedule) copyForSearch() *ExpirySchedule {
	return &ExpirySchedule{times: slices.Clone(s.times), first: s.first, next: s.next, from: s.from, added: s.added}
}

// countExpiry notes that a write has set an expiry.
func (s *ExpirySchedule) countExpiry() {
	if s != nil {
		s.added++
	}
}

// noteNew notes a new entry of the index.
func (s *ExpirySchedule) noteNew(e due.Entry, now int64) {
	if s != nil && !s.isLeftToSearch(e) && !s.enqueue(e, now) {
		s.leaveToSearch(e)
	}
}

// noteRemoved notes that a write has removed an entry of the index. If that is the latest one of its slot in the queue, the slot probably has
// a lock that is taken and released again and again. One search then costs less than the check of all its entries.
func (s *ExpirySchedule) noteRemoved(e due.Entry, now int64) {
	if s != nil && s.times != nil && e.At > now && e.At == s.queued[e.Slot-s.first] {
		s.leaveToSearch(e)
	}
}

// enqueue adds an entry to the queue if it falls due soon and there is room, and reports whether it did.
func (s *ExpirySchedule) enqueue(e due.Entry, now int64) bool {
	if e.At > now+queueHorizon || now < s.suspendedUntil || !s.queue.Push(e) {
		return false
	}
	s.queued[e.Slot-s.first] = max(s.queued[e.Slot-s.first], e.At)
	return true
}

// isLeftToSearch reports whether a search will read an entry.
func (s *ExpirySchedule) isLeftToSearch(e due.Entry) bool {
	return s.times == nil || e.At >= s.times[e.Slot-s.first]
}

// leaveToSearch makes a search read the slot of an entry at its time.
func (s *ExpirySchedule) leaveToSearch(e due.Entry) {
	s.times[e.Slot-s.first] = min(s.times[e.Slot-s.first], e.At)
	s.next = min(s.next, e.At)
}

// take notes that FindExpired returns the key of an entry.
func (s *ExpirySchedule) take(e due.Entry) {
	if len(s.taken) == 0 || e.At < s.takenAt {
		s.takenAt = e.At
	}
	s.taken = append(s.taken, e)
}

// queueShare returns how many of limit entries a sweep takes from the queue at most. It leaves half to the search if that has work too.
func (s *ExpirySchedule) queueShare(now int64, limit int) int {
	if s.next <= now {
		return (limit + 1) / 2
	}
	return limit
}

func (s *ExpirySchedule) updateNext() {
	s.next = noExpiry
	for _, at := range s.times {
		s.next = min(s.next, at)
	}
}
