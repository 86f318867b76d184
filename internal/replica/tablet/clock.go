package tablet

import (
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tabletime"
)

// clock is the tablet time on this replica. Only the leader's is used.
type clock struct {
	tabletime.Clock
	timeSets uint64 // value of State.TimeSets when this clock was last set
	// adrift is set while no majority of wall clocks confirms the tablet time.
	adrift bool
	// refreshAt is the earliest time for the next entry of RefreshRecorded.
	refreshAt time.Duration

	sweep  sweep
	merges merges
	// moreExpired reports that the latest Expiry entry has left some expired data.
	moreExpired bool
}

// lead starts the clock of a new leader from the time of the last applied entry.
func (c *clock) lead(last int64, now time.Duration) {
	c.Start(last, now)
	c.Lead()
}

// Sampler returns the latest sample of a replica's wall clock, and false if there is none.
type Sampler func(r Replica) (tabletime.Sample, bool)

// samples returns the clock samples of the voters, stored in into, and the number of voters.
func (g *Group) samples(sample Sampler, into *[tabletime.MaxSamples]tabletime.Sample) (samples []tabletime.Sample, voters int) {
	all := g.head.descriptor.Voters()
	n := 0
	for _, r := range all {
		if s, ok := sample(r); ok && n < len(into) {
			into[n] = s
			n++
		}
	}
	return into[:n], len(all)
}

// ObserveClocks adjusts the time of a tablet that this replica leads towards the wall clocks of the voters.
func (g *Group) ObserveClocks(now time.Duration, sample Sampler) tabletime.Correction {
	var space [tabletime.MaxSamples]tabletime.Sample
	samples, voters := g.samples(sample, &space)
	done := g.clock.Observe(now, voters, samples)
	g.clock.adrift = !done.Majority || done.Unconfirmed
	return done
}

// AwaitsTime reports whether the leader must not evaluate commands, because the clocks are far ahead and not confirmed yet.
func (g *Group) AwaitsTime() bool { return g.clock.Waiting() }

// recordTime proposes an entry with the current time if the next leader could not learn it from the wall clocks. A replica that
// has started since the last entry would continue from the time of that entry. Once the clocks are right, the time would step
// forward, and keys that were set in between would expire too early.
func (g *Group) recordTime(now time.Duration) {
	if g.clock.adrift && g.clock.Now(now)-g.Recorded() > tabletime.StepGap.Milliseconds() {
		g.Expire(now, nil)
	}
}

// maxUnrecorded is the age of the last entry at which an idle tablet records its time. refreshAgain is the pause between two attempts.
const maxUnrecorded, refreshAgain = 24 * time.Hour, time.Hour

// RefreshRecorded proposes an entry with the current time if the last one is a day old. After a start, the days without a write would
// otherwise count as downtime (tabletime.DowntimeLimit). It returns when a quiescent leader needs the next call.
func (g *Group) RefreshRecorded(now time.Duration) (again time.Duration) {
	if g.Recorded() == 0 { // the tablet has never had a write
		return now + maxUnrecorded
	}
	if left := maxUnrecorded.Milliseconds() - max(g.clock.Now(now)-g.Recorded(), 0); left > 0 {
		return now + time.Duration(left)*time.Millisecond
	}
	if g.Serving() && !g.AwaitsTime() && now >= g.clock.refreshAt {
		g.clock.refreshAt = now + refreshAgain
		g.Expire(now, nil)
	}
	return now + refreshAgain
}

// setTime is the command that sets the tablet time. The client sends it without arguments. The leader adds by how
// many milliseconds the tablet time was ahead, or nothing if the voters' clocks do not agree.
const setTime = "_settime"

// SetTime proposes to set the tablet time to the time on which a majority of the voters' clocks agrees, even if that
// is in the past. It is otherwise like Write. Since the new time is in the log, all replicas and later leaders agree
// on it.
func (g *Group) SetTime(now time.Duration, id statemachine.RequestID, sample Sampler, w Waiter) request.Outcome {
	var space [tabletime.MaxSamples]tabletime.Sample
	samples, voters := g.samples(sample, &space)
	e := statemachine.Entry{Kind: statemachine.Write, ID: id, Time: g.clock.Now(now), Commands: []request.Command{request.NewCommand([]byte(setTime))}}
	if to, ok := tabletime.Agreed(now, voters, samples); ok {
		ahead := strconv.AppendInt(nil, e.Time-to, 10)
		e.Kind, e.Time, e.Commands[0] = statemachine.SetTime, to, request.NewCommand([]byte(setTime), ahead)
	}
	return g.write(now, &e, w)
}

// follow adopts the time of the last applied entry.
func (c *clock) follow(s *statemachine.State, now time.Duration) {
	if c.timeSets == s.TimeSets {
		c.Start(s.Time, now) // if this replica becomes leader, its clock continues from here
		return
	}
	c.Set(s.Time, now)
	c.timeSets = s.TimeSets
}

// Time returns the tablet time in milliseconds since 1970. It is only meaningful on the leader.
func (g *Group) Time(now time.Duration) int64 { return g.clock.Now(now) }

// Recorded returns the tablet time of the last applied entry.
func (g *Group) Recorded() int64 { return g.head.state.Time }

// LatestMicros returns the latest answer to TIME in an applied entry, in microseconds.
func (g *Group) LatestMicros() int64 { return g.head.state.Micros }

// Micros is like Time, in microseconds.
func (g *Group) Micros(now time.Duration) int64 { return g.clock.Micros(now) }

// SweepAt returns when Sweep should be called next. Sweeps are at least one heartbeat interval apart, so that one
// entry deletes all keys that expire at about the same time, and at most an hour, because the tablet time may jump.
func (g *Group) SweepAt(now time.Duration) time.Duration {
	next, ok := g.applier.Expiries().Next()
	if !g.leading || !ok {
		return Never
	}
	left := min(max(next-g.clock.Now(now), 0), time.Hour.Milliseconds())
	return now + max(time.Duration(left)*time.Millisecond, g.cfg.Timing.Heartbeat)
}
