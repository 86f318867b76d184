package tabletime

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

const year = 365 * day

// wallClock is a node's clock: its error, and the evidence that it is right.
type wallClock struct {
	off    time.Duration
	synced bool
	steady time.Duration
}

// seen returns samples of the clocks at mono. A clock without error shows epoch at mono 0.
func seen(mono time.Duration, clocks ...wallClock) []Sample {
	samples := make([]Sample, len(clocks))
	for i, c := range clocks {
		samples[i] = Sample{Wall: epoch + ms(mono+c.off), At: mono, Trust: Trust{Synced: c.synced, Steady: c.steady}}
	}
	return samples
}

// A large step deletes every key with an expiry, so it needs a confirmation. A cluster that was off must still be
// able to make it.
func TestLargeStepsAreConfirmed(t *testing.T) {
	right, rightSynced := wallClock{steady: time.Hour}, wallClock{steady: time.Hour, synced: true}
	wrong, wrongSynced := wallClock{off: 10 * year}, wallClock{off: 10 * year, synced: true}
	wrongLong := wallClock{off: 10 * year, steady: SteadyFor}
	wrongLongSynced := wallClock{off: 10 * year, steady: SteadyFor, synced: true}
	for _, test := range []struct {
		name   string
		clocks []wallClock
		steps  bool
	}{
		{"a lone node's clock was set", []wallClock{wrong}, false},
		{"a lone node was off, and its clock is synchronised", []wallClock{wrongSynced}, true},
		{"a lone node was off, and its clock has been steady", []wallClock{wrongLong}, true},
		{"one of three is wrong", []wallClock{right, right, wrongLongSynced}, false},
		{"two of three are wrong", []wallClock{right, wrong, wrong}, false},
		{"two of three are wrong for long, the third is synchronised", []wallClock{rightSynced, wrongLong, wrongLong}, false},
		{"two of three are wrong for long, and one of them is synchronised like the third", []wallClock{rightSynced, wrongLong, wrongLongSynced}, false},
		{"two of three are wrong, and one is synchronised like the third", []wallClock{rightSynced, wrong, wrongSynced}, false},
		{"two of three are wrong, each in its own way", []wallClock{right, wrongLong, {off: 20 * year, steady: time.Hour, synced: true}}, false},
		{"three were off, one is synchronised", []wallClock{wrong, wrong, wrongSynced}, true},
		{"three were off, and have been steady", []wallClock{wrongLong, wrongLong, wrongLong}, true},
		{"three were off, and one of them has just started anew", []wallClock{wrongLong, wrongLong, wrong}, true},
		{"three were off, and two of them have just started anew", []wallClock{wrongLong, wrong, wrong}, false},
		{"three were off, and one has the clock of 1970", []wallClock{{off: -50 * year}, wrongLong, wrongLong}, true},
	} {
		var c Clock
		c.Start(epoch, 0)
		got := c.Observe(0, len(test.clocks), seen(0, test.clocks...))
		if steps := c.Now(0) > epoch+ms(year); steps != test.steps || steps != (got.Step > year) {
			t.Errorf("%s: %+v, time moved %v; want a step: %v", test.name, got, time.Duration(c.Now(0)-epoch)*time.Millisecond, test.steps)
		}
	}
}

// After a start, the time follows clocks that agree, or waits if they are far ahead. Clocks that were running do not get that trust.
func TestStepsAfterAStart(t *testing.T) {
	night, limit, beyond := wallClock{off: 10 * time.Hour}, wallClock{off: DowntimeLimit}, wallClock{off: DowntimeLimit + time.Second}
	for _, test := range []struct {
		name         string
		before       []wallClock // an earlier observation
		clocks       []wallClock
		steps, waits bool
	}{
		{name: "a lone node was off", clocks: []wallClock{night}, steps: true},
		{name: "three were off, and one has the clock of 1970", clocks: []wallClock{{off: -50 * year}, night, night}, steps: true},
		{name: "they were off for the limit", clocks: []wallClock{limit, limit, limit}, steps: true},
		{name: "they were off for longer", clocks: []wallClock{beyond, beyond, beyond}, waits: true},
		{name: "two steps add up", before: []wallClock{night}, clocks: []wallClock{beyond}, waits: true},
		{name: "they disagree", clocks: []wallClock{{}, night, limit}},
		{name: "a synchronised clock disagrees", clocks: []wallClock{{synced: true}, night, night}},
		{name: "a steady clock disagrees", clocks: []wallClock{{steady: SteadyFor}, beyond, beyond}},
		{name: "the time was confirmed", before: []wallClock{{synced: true}}, clocks: []wallClock{night}},
	} {
		var c Clock
		c.Start(epoch, 0)
		c.Observe(0, len(test.before), seen(0, test.before...))
		got := c.Observe(0, len(test.clocks), seen(0, test.clocks...))
		if got.Step > 0 != test.steps || c.Waiting() != test.waits {
			t.Errorf("%s: %+v, waiting: %t; want a step: %t, waiting: %t", test.name, got, c.Waiting(), test.steps, test.waits)
		}
	}
}

// Even if all clocks are wrong, but for less than SteadyFor, no key expires early by more than StepLimit.
func TestClocksThatAreWrongForAWhile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var c Clock
		n := rapid.SampledFrom([]int{1, 3, 5}).Draw(t, "replicas")
		watches := make([]JumpDetector, n)
		offs := make([]time.Duration, n)
		c.Start(epoch, 0)
		for mono := time.Duration(0); mono < 10*time.Minute; mono += time.Second {
			wrong := mono > 4*time.Minute && mono < 4*time.Minute+SteadyFor
			samples := make([]Sample, n)
			for i := range n {
				if !wrong {
					offs[i] = 0
				} else if mono%(10*time.Second) == 0 && rapid.IntRange(0, 3).Draw(t, "jumps") == 0 {
					offs[i] = time.Duration(rapid.Int64Range(int64(-year), int64(10*year)).Draw(t, "off"))
				}
				wall := epoch + ms(mono+offs[i])
				samples[i] = Sample{Wall: wall, At: mono, Trust: watches[i].Observe(mono, wall, offs[i] == 0)}
			}
			c.Observe(mono, n, samples)
			if ahead := c.Now(mono) - epoch - ms(mono); ahead > ms(StepLimit)+1 {
				t.Fatalf("after %v time is %d ms ahead: %+v", mono, ahead, samples)
			}
		}
	})
}

// Many steps of less than an hour move the time no further than a single large one.
func TestManySmallStepsAreALargeOne(t *testing.T) {
	var c Clock
	c.Start(epoch, 0)
	c.Observe(0, 1, seen(0, wallClock{synced: true}))
	for i := range 100 {
		mono := time.Duration(i) * time.Second
		c.Observe(mono, 1, seen(mono, wallClock{off: time.Duration(i) * 59 * time.Minute}))
	}
	if ahead := c.Now(100*time.Second) - epoch - 100_000; ahead > ms(StepLimit) {
		t.Errorf("time is %v ahead", time.Duration(ahead)*time.Millisecond)
	}
}

// An operator sets the time back, and it continues from there.
func TestSet(t *testing.T) {
	var c Clock
	c.Start(epoch+ms(10*year), 0)
	c.Set(epoch, time.Second)
	if got := c.Now(2 * time.Second); got != epoch+1000 {
		t.Errorf("a second after it was set, time is off by %d ms", got-epoch-1000)
	}
	c.Start(epoch+500, 2*time.Second)
	if got := c.Now(2 * time.Second); got != epoch+1000 {
		t.Errorf("an older entry moved time by %d ms", got-epoch-1000)
	}
}

// A time that is years ahead is not slewed. Otherwise every TTL would take a tenth longer for a century.
func TestFarAheadKeepsItsPace(t *testing.T) {
	var c Clock
	c.Start(epoch+ms(year), 0)
	got := c.Observe(0, 1, seen(0, wallClock{synced: true}))
	if want := epoch + ms(year+time.Hour); got.Gap != -year || c.Now(time.Hour) != want {
		t.Errorf("%+v, after an hour time is off by %d ms", got, c.Now(time.Hour)-want)
	}
}

// On a single machine, a TTL must not last longer than requested: the tablet time is never behind the leader's own
// clock.
func TestNotBehindTheOwnClock(t *testing.T) {
	var c Clock
	c.Start(epoch, 0)
	c.Lead()
	c.Observe(0, 3, []Sample{{Wall: epoch + 30, Own: true}, shown(epoch+27, 0), shown(epoch+20, 0)})
	if got := c.Now(0); got != epoch+30 {
		t.Errorf("time is %d ms behind", epoch+30-got)
	}
}

// A clock is as steady after a restart of the process as before, unless it has jumped or the machine has restarted.
func TestWatchIsResumed(t *testing.T) {
	var w JumpDetector
	const wall = int64(1_700_000_000_000)
	w.Observe(time.Hour, wall, false)
	hour := time.Hour.Milliseconds()
	for _, c := range []struct {
		name   string
		mono   time.Duration
		wall   int64
		steady time.Duration
	}{
		{"the process was restarted", 2 * time.Hour, wall + hour, time.Hour},
		{"the clock has jumped", 2 * time.Hour, wall + 3*hour, 0},
		{"the machine was restarted", time.Minute, wall + hour, 0},
	} {
		next := Resume(w.Seen(), c.mono, c.wall)
		if got := next.Observe(c.mono, c.wall, true); got.Steady != c.steady || !got.Synced {
			t.Errorf("%s: %+v, want it steady for %v, and synchronised", c.name, got, c.steady)
		}
	}
}
