package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/storage/kv"
)

// observeAgain is the interval at which a quiescent tablet checks the clocks while a step of its time waits for
// confirmation.
const observeAgain = 5 * time.Second

// clockKey holds the tabletime.Seen of the wall clock: Offset and Since, 8 bytes each.
var clockKey = []byte("nclock")

// ResumeClock continues the observation of the wall clock by the node's last process. Without it, no clock would be
// steady after a restart, and the time of tablets without recent writes would stay behind for minutes. A new
// observation is written to the store, without an fsync.
func ResumeClock(s kv.Store, now Now) (w tabletime.JumpDetector, err error) {
	b, err := s.Get(clockKey)
	switch {
	case err == nil && len(b) == 16:
		seen := tabletime.Seen{Offset: int64(binary.BigEndian.Uint64(b)), Since: time.Duration(binary.BigEndian.Uint64(b[8:]))}
		w = tabletime.Resume(seen, now.Mono, now.Wall)
		if w != (tabletime.JumpDetector{}) {
			return w, nil
		}
	case err != nil && !errors.Is(err, kv.ErrNotFound):
		return w, fmt.Errorf("read the observation of the wall clock: %w", err)
	}
	w.Observe(now.Mono, now.Wall, now.Synced)
	seen := w.Seen()
	value := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(seen.Offset)), uint64(seen.Since))
	_, err = s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: clockKey, Value: value}}}, false)
	return w, err
}

// observeClocks moves the time of a tablet led here towards the clocks of its replicas. It returns when a quiescent
// tablet needs the next call.
func (c *Core) observeClocks(p *tabletState) (again time.Duration) {
	done := p.group.ObserveClocks(c.now.Mono, c.clockOf)
	if done.Step > time.Minute {
		c.log.Debug("tablet time stepped", "tablet", p.id, "by", done.Step)
	}
	if done.Unconfirmed {
		return c.now.Mono + observeAgain
	}
	return tablet.Never
}

// clockOf returns the latest sample of a replica's wall clock.
func (c *Core) clockOf(r tablet.Replica) (tabletime.Sample, bool) {
	if r.Node == c.self {
		return tabletime.Sample{Wall: c.now.Wall, At: c.now.Mono - c.now.Fraction, Own: true, Trust: c.trust}, true
	}
	n, live := c.members.Node(r.Node)
	if !live || n.StatusAt == 0 {
		return tabletime.Sample{}, false
	}
	steady := time.Duration(min(n.Status.ClockSteady, uint64(tabletime.SteadyFor.Seconds()))) * time.Second
	return tabletime.Sample{Wall: n.Status.Wall, At: n.StatusAt, Trust: tabletime.Trust{Synced: n.Status.ClockSynced, Steady: steady}}, true
}

// medianClock returns the median of the members' wall clocks, in milliseconds since 1970.
func (c *Core) medianClock() int64 {
	members := c.members.Members()
	samples := make([]tabletime.Sample, 0, len(members))
	for _, id := range members {
		if s, ok := c.clockOf(tablet.Replica{Node: id}); ok {
			samples = append(samples, s)
		}
	}
	return tabletime.Median(c.now.Mono, samples)
}

// reportedTimeOffset is the deviation of a tablet's time, or of a node's clock, from which status reports it. Smaller
// ones correct themselves.
const reportedTimeOffset = int64(tabletime.StepLimit / time.Millisecond)

// checkClocksSoon makes all tablets led here check the clocks soon, including quiescent ones.
func (c *Core) checkClocksSoon() {
	soon := c.now.Mono + observeAgain
	for _, p := range c.tablets {
		if p.led && p.tickAt > soon {
			c.ticks.set(p, soon)
		}
	}
}

// noteTimeOffset records in a node's status how far a tablet's time is ahead of the clocks.
func noteTimeOffset(p *wire.NodeStatus, ahead int64) {
	if abs(ahead) > abs(p.TimeOffset) {
		p.TimeOffset = ahead
	}
	if abs(ahead) > reportedTimeOffset {
		p.TabletsOff++
	}
}

func abs(n int64) int64 { return max(n, -n) }

// explainTime adds the reasons that follow from deviating clocks and from the tablet times in a status.
func (c *Core) explainTime(out *admin.Status) {
	clocks := c.medianClock()
	for _, id := range c.members.Members() {
		s, ok := c.clockOf(tablet.Replica{Node: id})
		if !ok {
			continue
		}
		if ahead := s.Wall + (c.now.Mono - s.At).Milliseconds() - clocks; abs(ahead) > reportedTimeOffset {
			out.Why = append(out.Why, fmt.Sprintf("the clock of node %s is %s of most nodes", id.Short(), admin.FormatAhead(ahead)))
		}
	}
	if out.Time.Tablets > 0 {
		out.Why = append(out.Why, fmt.Sprintf("the time of %s, by which keys expire, is up to %s: %s",
			plural(out.Time.Tablets, "tablet", "tablets"), admin.FormatAhead(out.Time.AheadMillis), remedy(out.Time.AheadMillis)))
	}
}

// remedy returns advice on how to correct the time of tablets.
func remedy(ahead int64) string {
	const set = "`quord set time now` sets it to the clocks of a majority"
	if ahead > 0 {
		return set
	}
	return fmt.Sprintf("it follows when one of them is synchronised, or when they have been steady for %s; %s at once",
		tabletime.SteadyFor, set)
}
