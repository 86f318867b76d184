package node

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/redis/request"
)

// While the worker waits for a sync, reads go on, and writes wait for the next one, in their order.
func TestWritesAreHeldDuringASync(t *testing.T) {
	var g groupCommit
	read, first, second, third := &request.Request{}, &request.Request{Write: true}, &request.Request{Write: true}, &request.Request{Write: true}
	if others := g.hold([]*request.Request{first, read, second}); len(others) != 1 || others[0] != read {
		t.Errorf("%d requests go on, want the read", len(others))
	}
	reqs := g.release([]*request.Request{third})
	if len(reqs) != 3 || g.current != 3 || len(g.release(nil)) != 0 {
		t.Errorf("%d requests for the next sync, of which %d writes; want 3", len(reqs), g.current)
	}
}

// On a slow disk, the worker waits until the clients of the last sync have sent their next writes. If they do not, it waits less often.
func TestWorkerWaitsForClientsThatReturn(t *testing.T) {
	w := newWorker(nil, nil, nil, 1<<20, nil)
	sync := func(clients int) {
		w.commits.current = clients
		w.commits.endedAt = 0
		w.commits.ended(time.Minute, time.Minute, time.Minute, false)
	}
	for range 20 { // each client returns, though not at once
		sync(4)
		go func() {
			for range 4 {
				w.inbox.requests([]*request.Request{{Write: true}})
			}
		}()
		w.awaitWrites()
		for taken := 0; taken < 4; {
			reqs, _ := w.inbox.take(nil, nil)
			taken += len(reqs)
		}
	}
	pauses := 0
	for range 100 { // no client returns
		sync(4)
		before := w.commits.forClients.failures + w.commits.forClients.skip
		w.awaitWrites()
		if w.commits.forClients.skip >= max(before, 1) {
			pauses++
		}
	}
	if pauses == 0 || pauses > 10 {
		t.Errorf("%d pauses in 100 syncs without clients that return, want a few", pauses)
	}
	w.commits.forClients.failures, w.commits.forClients.skip = 0, 0
	w.commits.idle = 0 // the worker is busy
	w.commits.synced = 4
	w.awaitWrites()
	if w.commits.forClients.failures > 0 {
		t.Error("a busy worker waits for clients")
	}
}

// Writes that come at a steady rate, whatever the replies, fill a pause only by half. Pauses would double their latency for nothing.
func TestASteadyRateIsNoReasonToPause(t *testing.T) {
	const sync, work, apart = time.Millisecond, time.Millisecond / 2, 10 * time.Microsecond
	g := groupCommit{syncTime: sync, idle: sync, cycle: 2*sync + work}
	inSync, afterSync := int(sync/apart), int((work+g.pause())/apart)
	if g.pause() == 0 || returned(afterSync, inSync+afterSync) {
		t.Errorf("a pause of %v that brings %d of %d writes is worth it", g.pause(), afterSync, inSync+afterSync)
	}
	if !returned(45, 50) {
		t.Error("a pause is in vain because a few clients are late")
	}
}

// With syncs of a millisecond, a node of a cluster runs one turn for each, and delays none.
func TestOnlySlowSyncsOverlapWithTurns(t *testing.T) {
	for syncTime, want := range map[time.Duration]bool{time.Millisecond: false, overlapSync: true} {
		w := worker{members: map[ident.NodeID]bool{{2}: true}, commits: groupCommit{syncTime: syncTime, idle: syncTime, gathers: 1}}
		if overlaps, delay := w.overlaps(), w.commits.gathering(); overlaps != want || (delay > 0) != want {
			t.Errorf("with syncs of %v, turns go on: %t, and a sync is delayed by %v", syncTime, overlaps, delay)
		}
	}
}

// During a sync, a write does not wake the worker only to be held. It is not forgotten either.
func TestWritesDuringASyncWakeNobody(t *testing.T) {
	var in inbox
	in.init((*loop.Loop)(nil).NewTask(loop.Worker), 1<<20)
	woken := func() bool { return in.signalled.Swap(false) }
	in.setQuiet(true)
	if in.requests([]*request.Request{{Write: true}}); woken() {
		t.Error("a write wakes the worker")
	}
	if in.requests([]*request.Request{{Write: true}, {}}); !woken() {
		t.Error("a read does not wake the worker")
	}
	if in.setQuiet(false); !woken() {
		t.Error("the worker does not learn of the writes")
	}
	var g groupCommit
	if in.holdWrites(&g); len(g.held) != 2 || len(in.reqs) != 1 {
		t.Errorf("%d requests are held, and %d are left", len(g.held), len(in.reqs))
	}
}

// After a disk has hung for an hour, the worker must not wait for clients for minutes.
func TestAPauseIsShortAfterAHungDisk(t *testing.T) {
	var g groupCommit
	g.ended(time.Hour, time.Hour, time.Hour, false)
	if pause := g.pause(); pause == 0 || pause > maxPause {
		t.Errorf("the worker pauses for %v", pause)
	}
}

// A node of a cluster delays its syncs only after a write has just missed one, and only for a few. A lone client loses nothing.
func TestASyncIsDelayedAfterAWriteHasJustMissedOne(t *testing.T) {
	const sync = 16 * time.Millisecond
	g, now := groupCommit{syncTime: sync, idle: sync}, time.Second
	// delayed runs syncs with a write at each of the times, and counts those that are delayed.
	delayed := func(syncs int, writes ...time.Duration) (n int) {
		for range syncs {
			if pause := g.gathering(); pause > sync/moments {
				t.Fatalf("a sync of %v is delayed by %v", sync, pause)
			} else if pause > 0 {
				n++
			}
			for _, at := range writes {
				g.wrote(now+at, 1)
			}
			now += sync
			g.ended(now, sync, sync, false)
		}
		return n
	}
	if n := delayed(20, 0) + delayed(20, 0, sync/2); n > 0 {
		t.Errorf("%d syncs are delayed in vain", n)
	}
	if n := delayed(1, 0, sync/16) + delayed(20, 0); n != moments {
		t.Errorf("%d syncs are delayed after a write has just missed one, want %d", n, moments)
	}
}

// A busy node executes one batch during the sync of the next. An idle one waits for its clients instead, and a quick sync runs on the loop.
func TestOnlyABusyNodeWithASlowDiskAlternates(t *testing.T) {
	const slow = 4 * minSyncTime
	for _, c := range []struct {
		commits groupCommit
		want    bool
	}{
		{groupCommit{syncTime: slow, idle: slow, cycle: 4 * slow}, true},
		{groupCommit{syncTime: slow, idle: slow, cycle: 2*slow + slow/2}, false},
		{groupCommit{syncTime: quickSync / 2, cycle: slow}, false},
		{groupCommit{syncTime: slow, evaluation: slow, cycle: 4 * slow}, false},
	} {
		if got := c.commits.alternates(); got != c.want {
			t.Errorf("the worker alternates: %t, with %+v", got, c.commits)
		}
	}
	for syncTime, want := range map[time.Duration]bool{299 * time.Microsecond: false, 300 * time.Microsecond: true, minSyncTime: true} {
		if got := (&groupCommit{syncTime: syncTime}).syncsBeside(); got != want {
			t.Errorf("syncs of %v run beside the loop: %t", syncTime, got)
		}
	}
}

// One slower sync among quick ones does not move the next ones to another thread. A disk that has become slow does.
func TestOneSlowerSyncStaysAnException(t *testing.T) {
	const quick = quickSync * 3 / 4
	for _, c := range []struct {
		took  time.Duration
		times int
		want  bool
	}{
		{5 * quickSync, 1, false},
		{2 * quickSync, 2, true},
		{10 * quickSync, 1, true},
	} {
		var g groupCommit
		for range 100 {
			g.ended(0, quick, 0, false)
		}
		for range c.times {
			g.ended(0, c.took, 0, false)
		}
		if got := g.syncsBeside(); got != c.want {
			t.Errorf("after %d syncs of %v, the next one runs beside the loop: %t", c.times, c.took, got)
		}
	}
}

// The worker takes no input between an evaluation and the end of its sync. On a slow disk, that wait must not be much longer than the work.
func TestWritesAreEvaluatedDuringAShortSync(t *testing.T) {
	for _, c := range []struct {
		syncTime, evaluation time.Duration
		want                 bool
	}{
		{quickSync - 1, 0, true},
		{quickSync, 0, false},
		{2 * time.Millisecond, 100 * time.Microsecond, false},
		{2 * time.Millisecond, 1500 * time.Microsecond, true},
	} {
		if got := (&groupCommit{syncTime: c.syncTime, evaluation: c.evaluation}).anticipates(); got != c.want {
			t.Errorf("the worker anticipates a sync of %v for an evaluation of %v: %t", c.syncTime, c.evaluation, got)
		}
	}
}

// One long script must not make later reads wait for a slow disk. Evaluations that stay long are soon noticed.
func TestOneLongEvaluationChangesNoOrder(t *testing.T) {
	g := groupCommit{syncTime: 2 * time.Millisecond, evaluation: 100 * time.Microsecond}
	if g.evaluated(time.Second); g.anticipates() {
		t.Errorf("after one long evaluation, the worker expects %v", g.evaluation)
	}
	for range 20 {
		g.evaluated(2 * time.Millisecond)
	}
	if !g.anticipates() {
		t.Errorf("after 20 evaluations of 2 ms, the worker expects %v", g.evaluation)
	}
}
