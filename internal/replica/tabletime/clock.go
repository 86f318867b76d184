package tabletime

import (
	"time"
)

const (
	// Max is the latest possible time, the end of the year 9999. Later samples count as this one.
	Max = 253402300799999
	// Slew limits slewing: the tablet time runs faster or slower by at most one part in Slew.
	Slew = 10
	// StepGap is how far a majority of clocks must be ahead for the time to step instead of being slewed.
	StepGap = time.Second
	// MaxAge is the maximum age of a sample, because monotonic clocks drift too.
	MaxAge = 10 * time.Second
	// StepLimit is the largest step without a confirmation (see comparison.confirm). Clocks that differ by less agree.
	StepLimit = time.Hour
	// DowntimeLimit replaces StepLimit after a start, until the clocks have confirmed a time: the cluster may have been off.
	DowntimeLimit = 30 * 24 * time.Hour
	// SteadyFor is how long a majority of clocks must have run without a jump to confirm a step.
	SteadyFor = 3 * time.Minute
	// SlewLimit is how far the time may be ahead of the clocks and still wait for them by running slower. Waiting for
	// more than that would take over ten days. The time then keeps its normal rate, and an operator can set it back.
	SlewLimit = 24 * time.Hour
	// MaxTransit is the maximum transit time assumed for a sample of another node. Differences below it are decided by
	// the observer's own clock.
	MaxTransit = 50 * time.Millisecond
	// MaxSamples is the maximum number of samples per observation. No tablet has more voters, even in a joint
	// configuration with seven old and seven new ones.
	MaxSamples = 16
)

// Sample is a reading of a replica's wall clock.
type Sample struct {
	Wall int64         // milliseconds since the Unix epoch
	At   time.Duration // the observer's monotonic time when the sample arrived
	// Own marks a sample of the observer's own clock, which has no transit time.
	Own bool
	Trust
}

// Trust is the evidence that a wall clock is right.
type Trust struct {
	// Synced is set if the kernel reports the clock as synchronised and the clock has not jumped recently.
	Synced bool
	// Steady is how long the clock has run without a jump, as far as its node knows.
	Steady time.Duration
	// Jumped is set if the clock was synchronised or steady, has jumped, and is neither since. Only its own node knows that.
	Jumped bool
}

// Correction describes the effect of an observation, for logs and metrics.
type Correction struct {
	// Step is how far the time jumped forward, or zero.
	Step time.Duration
	// Gap is the remaining difference to the majority's time: positive if the majority is ahead, zero without a
	// majority.
	Gap time.Duration
	// Unconfirmed is set if the time would have to step by Gap but the step is not confirmed.
	Unconfirmed bool
	// Fresh is the number of samples that counted. Majority is set if they were enough for a majority.
	Fresh    int
	Majority bool
}

// Clock is the time of one tablet on the node of its leader. The zero value is a clock at 0 that was not started.
// Only one goroutine may use it.
type Clock struct {
	// Internally, times are in microseconds, so that slewing by less than a millisecond is not lost to rounding.
	base int64         // the tablet time at the monotonic time from
	from time.Duration // the monotonic time of base
	gap  int64         // the difference to slew since base, at most a tenth of the elapsed time
	high int64         // Invariant: the highest time returned so far; only Set allows a lower one
	// unconfirmed is the sum of unconfirmed steps since the clocks last confirmed the time, so that many small steps
	// cannot replace a large one.
	unconfirmed int64
	newLeader   bool // no observation since Lead
	confirmed   bool // the clocks have confirmed a time since this process has opened the replica
	waiting     bool // see Waiting
}

// Start sets the time to that of the tablet's last applied entry, at the monotonic time mono, unless the clock is
// already later. It may be called for every applied entry, and must be called when a node becomes leader.
func (c *Clock) Start(last int64, mono time.Duration) {
	last = micros(last)
	if last <= c.at(mono) {
		return
	}
	// The old gap was relative to the old time. The next observation measures it again.
	c.base, c.from, c.gap = last, max(mono, c.from), 0
	c.high = last
}

// Lead records that this node has become the tablet's leader. Its time may lag by the delay of the last entry, so the
// next observation corrects a lag at once, without slewing.
func (c *Clock) Lead() { c.newLeader = true }

// Set sets the time to ms at the monotonic time mono, even if that is in the past. It executes an operator's command,
// which reaches all replicas through the log.
func (c *Clock) Set(ms int64, mono time.Duration) {
	t := micros(ms)
	*c = Clock{base: t, from: mono, high: t, confirmed: c.confirmed}
}

// Waiting reports whether the latest observation has found the clocks more than DowntimeLimit ahead after a start. Either they or
// the time are far off, so no command should be evaluated until the step is confirmed.
func (c *Clock) Waiting() bool { return c.waiting }

// Now returns the tablet time at the monotonic time mono, in milliseconds since the Unix epoch.
func (c *Clock) Now(mono time.Duration) int64 { return c.at(mono) / 1000 }

// Micros is like Now, in microseconds.
func (c *Clock) Micros(mono time.Duration) int64 { return c.at(mono) }

// Observe adjusts the time towards the samples, at the monotonic time mono. replicas is the number of voters. There
// is at most one sample of each, including this node's own clock. The caller may pass the same samples again: Observe
// ignores those that are older than MaxAge or later than mono.
func (c *Clock) Observe(mono time.Duration, replicas int, samples []Sample) Correction {
	now := c.at(mono)
	v := compare(mono, replicas, samples)
	done := Correction{Fresh: v.fresh, Majority: v.majority}
	c.base, c.from, c.gap, c.waiting = now, max(mono, c.from), 0, false
	if !v.majority {
		return done
	}
	gap := v.reached - now
	done.Gap = span(gap)
	if v.confirmed {
		c.unconfirmed, c.confirmed = 0, true
	}
	limit, starting := StepLimit, !c.confirmed && v.plausible
	if starting {
		limit = DowntimeLimit
	}
	anew := c.newLeader
	c.newLeader = false
	switch {
	case gap > StepGap.Microseconds() || anew && gap > 0:
		if !v.confirmed && c.unconfirmed+gap > limit.Microseconds() {
			done.Unconfirmed, c.waiting = true, starting
			return done
		}
		if !v.confirmed {
			c.unconfirmed += gap
		}
		c.base, c.high = v.reached, v.reached
		done.Step, done.Gap = done.Gap, 0
	case gap >= -SlewLimit.Microseconds():
		c.gap = gap
	}
	return done
}

// at returns the time at mono in microseconds and records it as the highest one.
func (c *Clock) at(mono time.Duration) int64 {
	var elapsed int64
	if mono > c.from {
		elapsed = (mono - c.from).Microseconds()
	}
	t := c.base + elapsed + slewed(c.gap, elapsed)
	c.high = max(c.high, min(t, micros(Max)))
	return c.high
}

// slewed returns the part of gap that is made up after the elapsed time.
func slewed(gap, elapsed int64) int64 {
	most := elapsed / Slew
	return min(max(gap, -most), most)
}

// micros converts milliseconds to microseconds and limits them to the range from 0 to Max.
func micros(ms int64) int64 { return min(max(ms, 0), Max) * 1000 }

// span converts microseconds to a Duration, limited to 292 years.
func span(us int64) time.Duration {
	const most = int64(1<<63-1) / 1000
	return time.Duration(min(max(us, -most), most)) * time.Microsecond
}
