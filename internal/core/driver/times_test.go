package driver

import (
	"testing"
	"time"
)

// After a disk has hung for an hour, the worker must not wait for clients for minutes.
func TestAPauseIsShortAfterAHungDisk(t *testing.T) {
	var g Times
	g.Synced(time.Hour, Sync{Took: time.Hour, Idle: time.Hour})
	if pause := g.pause(); pause == 0 || pause > maxPause {
		t.Errorf("the worker pauses for %v", pause)
	}
}

// A node of a cluster delays its syncs only after a write has just missed one, and only for a few. A lone client loses nothing.
func TestASyncIsDelayedAfterAWriteHasJustMissedOne(t *testing.T) {
	const sync = 16 * time.Millisecond
	g, now := Times{syncTime: sync, idle: sync}, time.Second
	// delayed runs syncs with a write at each of the times, and counts those that are delayed.
	delayed := func(syncs int, writes ...time.Duration) (n int) {
		for range syncs {
			g.Wrote(now+writes[0], 1)
			if pause := g.Schedule(now, false).Delay; pause > sync/moments {
				t.Fatalf("a sync of %v is delayed by %v", sync, pause)
			} else if pause > 0 {
				n++
			}
			for _, at := range writes[1:] {
				g.Wrote(now+at, 1)
			}
			now += sync
			g.Synced(now, Sync{Took: sync, Idle: sync})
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

// A slow sync on the loop makes reads and messages wait. Turns during a quick one, and pauses of a busy node, cost more than they save.
func TestTheScheduleFollowsTheDisk(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		times Times
		alone bool
		want  Schedule
	}{
		{Times{syncTime: quickSync - 1}, true, Schedule{Place: OnLoop, Meanwhile: Evaluation}},
		{Times{syncTime: quickSync - 1, evaluation: ms}, true, Schedule{Place: OnThread, Meanwhile: Evaluation}},
		{Times{syncTime: quickSync}, true, Schedule{Place: OnThread, Meanwhile: Reads}},
		{Times{syncTime: ms, idle: ms, cycle: 2 * ms}, true, Schedule{Place: OnThread, Meanwhile: Reads, Pause: ms}},
		{Times{syncTime: ms, idle: ms, cycle: 4 * ms}, true, Schedule{Place: OnThread, Meanwhile: Reads}},
		{Times{syncTime: quickSync - 1}, false, Schedule{Place: OnLoop}},
		{Times{syncTime: ms, idle: ms, syncs: 1, delays: 1}, false, Schedule{Place: InQueue}},
		{Times{syncTime: ms, syncs: timeEvery}, false, Schedule{Place: OnThread}},
		{Times{syncTime: ms, syncs: 1, quick: 1}, false, Schedule{Place: OnThread}},
		{Times{syncTime: 2 * ms, idle: 2 * ms, syncs: 1, delays: 1}, false, Schedule{Place: OnThread, Meanwhile: Turns}},
		{Times{syncTime: 16 * ms, idle: 16 * ms, delays: 1}, false, Schedule{Place: OnThread, Meanwhile: Turns, Delay: 2 * ms}},
	} {
		if got := c.times.Schedule(0, c.alone); got != c.want {
			t.Errorf("the schedule after %+v is %#v, want %#v", c.times, got, c.want)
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
		var g Times
		for range 100 {
			g.Synced(0, Sync{Took: quick})
		}
		for range c.times {
			g.Synced(0, Sync{Took: c.took})
		}
		if got := g.Schedule(0, true).Place != OnLoop; got != c.want {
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
		if got := (&Times{syncTime: c.syncTime, evaluation: c.evaluation}).Schedule(0, true).Meanwhile == Evaluation; got != c.want {
			t.Errorf("the worker anticipates a sync of %v for an evaluation of %v: %t", c.syncTime, c.evaluation, got)
		}
	}
}

// One long script must not make later reads wait for a slow disk. Evaluations that stay long are soon noticed.
func TestOneLongEvaluationChangesNoOrder(t *testing.T) {
	g := Times{syncTime: 2 * time.Millisecond, evaluation: 100 * time.Microsecond}
	if g.Evaluated(time.Second); g.Schedule(0, true).Meanwhile == Evaluation {
		t.Errorf("after one long evaluation, the worker expects %v", g.evaluation)
	}
	for range 20 {
		g.Evaluated(2 * time.Millisecond)
	}
	if g.Schedule(0, true).Meanwhile != Evaluation {
		t.Errorf("after 20 evaluations of 2 ms, the worker expects %v", g.evaluation)
	}
}
