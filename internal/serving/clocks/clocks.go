// Package clocks compares the wall clocks of the members with each other, and with the time of tablets.
//
// Concurrency: One goroutine uses a Clocks. The package is pure.
package clocks

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/serving"
)

// Clocks holds what a node knows of the wall clocks.
type Clocks struct {
	Node  *serving.Host
	Trust tabletime.Trust // how far its own can be trusted now
}

// Of returns the latest sample of a replica's wall clock.
func (c *Clocks) Of(r tablet.Replica) (tabletime.Sample, bool) {
	if r.Node == c.Node.Self {
		return tabletime.Sample{Wall: c.Node.Clock.Wall, At: c.Node.Now - c.Node.Clock.Fraction, Own: true, Trust: c.Trust}, true
	}
	n, live := c.Node.Members.Node(r.Node)
	if !live || n.StatusAt == 0 {
		return tabletime.Sample{}, false
	}
	steady := time.Duration(min(n.Status.ClockSteady, uint64(tabletime.SteadyFor.Seconds()))) * time.Second
	return tabletime.Sample{Wall: n.Status.Wall, At: n.StatusAt, Trust: tabletime.Trust{Synced: n.Status.ClockSynced, Steady: steady}}, true
}

// Median returns the median of the members' wall clocks, in milliseconds since 1970.
func (c *Clocks) Median() int64 {
	members := c.Node.Members.Members()
	samples := make([]tabletime.Sample, 0, len(members))
	for _, id := range members {
		if s, ok := c.Of(tablet.Replica{Node: id}); ok {
			samples = append(samples, s)
		}
	}
	return tabletime.Median(c.Node.Now, samples)
}

// ReportedOffset is the deviation of a tablet's time, or of a node's clock, from which status reports it. Smaller
// ones correct themselves.
const ReportedOffset = int64(tabletime.StepLimit / time.Millisecond)

// NoteOffset records in a node's status how far a tablet's time is ahead of the clocks.
func NoteOffset(p *wire.NodeStatus, ahead int64) {
	if abs(ahead) > abs(p.TimeOffset) {
		p.TimeOffset = ahead
	}
	if abs(ahead) > ReportedOffset {
		p.TabletsOff++
	}
}

// AddOffset adds the offset in a node's status to the status of the cluster.
func AddOffset(out *admin.Status, p *wire.NodeStatus) {
	out.Time.Tablets += int(p.TabletsOff)
	if abs(p.TimeOffset) > abs(out.Time.AheadMillis) {
		out.Time.AheadMillis = p.TimeOffset
	}
}

func abs(n int64) int64 { return max(n, -n) }

// Explain adds the reasons that follow from deviating clocks and from the tablet times in a status.
func (c *Clocks) Explain(out *admin.Status) {
	clocks := c.Median()
	for _, id := range c.Node.Members.Members() {
		s, ok := c.Of(tablet.Replica{Node: id})
		if !ok {
			continue
		}
		if ahead := s.Wall + (c.Node.Now - s.At).Milliseconds() - clocks; abs(ahead) > ReportedOffset {
			out.Why = append(out.Why, fmt.Sprintf("the clock of node %s is %s of most nodes", id.Short(), admin.FormatAhead(ahead)))
		}
	}
	if out.Time.Tablets > 0 {
		out.Why = append(out.Why, fmt.Sprintf("the time of %s, by which keys expire, is up to %s: %s",
			noun.Count(out.Time.Tablets, "tablet"), admin.FormatAhead(out.Time.AheadMillis), remedy(out.Time.AheadMillis)))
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
