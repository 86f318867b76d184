package driver

import (
	"math/bits"
	"time"
)

const (
	// quickSync is the time of syncs below which they run on the worker's loop. Slower ones run beside it, so that reads and messages go on.
	quickSync = 300 * time.Microsecond
	// minSyncTime is how long syncs have to take so that a node without others pauses, and so that none runs on the loop.
	minSyncTime = 500 * time.Microsecond
	// overlapSync is how long syncs have to take so that a node of a cluster runs turns during them. During shorter ones, the
	// smaller turns and their messages cost more time than they save.
	overlapSync = 2 * time.Millisecond
	// delayedSync is how long they have to take so that it delays them. With shorter ones that costs more than it saves (ADR 63).
	delayedSync = 16 * time.Millisecond
	// usualPause bounds a pause, unless that is less than an eighth of a sync. maxPause bounds it also after a disk has hung.
	usualPause = 2 * time.Millisecond
	maxPause   = 10 * time.Millisecond
	// moments is the number of moments in a sync. So many syncs are delayed after one that a write has followed within a moment: together,
	// they cost the one sync that such a write loses.
	moments = 8
	// longEvaluation is the average time of evaluations from which it pays to wake another thread for their sync.
	longEvaluation = 700 * time.Microsecond
	// evaluationSpread is by how much an evaluation may exceed twice the average, and still count in full.
	evaluationSpread = 150 * time.Microsecond
	// timeEvery is the number of syncs of which one runs on a thread instead of the queue. Only that one tells how long the disk takes,
	// because the loop may be busy when a queued one ends.
	timeEvery = 16
)

// Times holds what a node has measured of its last syncs and evaluations. All moments are on one monotonic clock.
type Times struct {
	// The averages of the last syncs: how long they took, how long the worker had nothing else to do meanwhile, and how long it was from the
	// end of one to the end of the next.
	syncTime, idle, cycle time.Duration
	evaluation            time.Duration // the average time in which a turn evaluates its entries
	quick                 uint8         // a bit for each of the last syncs, set if it took less than quickSync
	syncs                 uint64
	endedAt               time.Duration

	dueAt  time.Duration // since when the next or the current sync could have run, or 0
	missed bool          // a write has come within a moment after that
	delays int           // the number of further syncs that a node of a cluster delays
}

// Schedule returns the schedule for a sync that is due now. alone says that the cluster has no other member.
func (t *Times) Schedule(now time.Duration, alone bool) Schedule {
	// On a quick disk, a sync that makes the journal's file longer raises the average for a while, although the next ones are quick again.
	quick := t.syncTime < quickSync || t.syncTime < minSyncTime && bits.OnesCount8(t.quick) >= 7
	switch {
	case alone && quick && t.evaluation < longEvaluation:
		return Schedule{Place: OnLoop, Meanwhile: Evaluation}
	case alone && t.syncTime < 2*t.evaluation: // no input is taken until the sync's end, so it must not be much longer than the work
		return Schedule{Place: OnThread, Meanwhile: Evaluation, Pause: t.pause()}
	case alone:
		return Schedule{Place: OnThread, Meanwhile: Reads, Pause: t.pause()}
	case quick:
		return Schedule{Place: OnLoop, Meanwhile: Messages}
	case t.syncTime >= overlapSync:
		return Schedule{Place: OnThread, Meanwhile: Turns, Delay: t.delay(now)}
	case t.quick&1 != 0 || t.syncs%timeEvery == 0: // after a quick sync, the next ones may return to the loop
		return Schedule{Place: OnThread, Meanwhile: Messages}
	}
	return Schedule{Place: InQueue, Meanwhile: Messages}
}

// pause returns the Pause of a node without others. Its clients send their next write soon after a reply. If it began each sync with the
// writes that arrived during the last one, they would take turns, half of them in each sync. A pause is worth it only if the worker waits
// for the disk for a third of its time or more.
func (t *Times) pause() time.Duration {
	if t.syncTime < minSyncTime || t.idle < t.cycle/3 {
		return 0
	}
	return min(t.syncTime, max(usualPause, t.syncTime/8), maxPause)
}

// delay returns the Delay of a node in a cluster. The entries of a transaction come from several leaders at almost the same time, and each
// one that just misses a sync waits for two. So after such a miss, the node begins its syncs a moment after they are due.
func (t *Times) delay(now time.Duration) time.Duration {
	if t.syncTime < delayedSync || t.idle < t.syncTime/2 || t.delays == 0 {
		return 0
	}
	return max(t.dueAt+t.moment()-now, 0)
}

func (t *Times) moment() time.Duration { return min(t.syncTime/moments, maxPause) }

// Wrote notes a turn that needs a sync, for the logs of so many groups.
func (t *Times) Wrote(now time.Duration, groups int) {
	if groups > 1 || t.dueAt > 0 && now < t.dueAt+t.moment() {
		t.missed = true
	}
	if t.dueAt == 0 {
		t.dueAt = now
	}
}

// Evaluated notes how long a turn has evaluated its entries. One long evaluation counts as a short one: it must not make the reads of the
// next turns wait for a slow disk.
func (t *Times) Evaluated(took time.Duration) {
	t.evaluation += (min(took, 2*t.evaluation+evaluationSpread) - t.evaluation) / 8
}

// Sync describes a sync that has ended.
type Sync struct {
	// Took is how long it has lasted, and Idle how long the worker had nothing else to do meanwhile.
	Took, Idle time.Duration
	// Queued says that it ran in the kernel's queue, so that Took does not count.
	Queued bool
	// NextDue says that later turns already need the next sync.
	NextDue bool
}

// Synced notes the end of a sync.
func (t *Times) Synced(now time.Duration, s Sync) {
	if s.Queued {
		s.Took = t.syncTime
	}
	t.syncTime += (s.Took - t.syncTime) / 8
	t.idle += (s.Idle - t.idle) / 8
	t.cycle += (min(now-t.endedAt, time.Second) - t.cycle) / 8
	t.quick <<= 1
	if s.Took < quickSync {
		t.quick |= 1
	}
	t.syncs++

	t.delays = max(t.delays-1, 0)
	if t.missed {
		t.delays = moments
	}
	t.endedAt, t.dueAt, t.missed = now, 0, false
	if s.NextDue {
		t.dueAt = now
	}
}
