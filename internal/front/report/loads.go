package report

import (
	"math"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// maxClosedGroups bounds the groups of closed connections in a period. Further connections count without their name and library.
// At twice the bound they also lose their host and user.
const maxClosedGroups = 1024

// Counts are the commands, bytes and work of a connection.
type Counts struct {
	Commands, Bytes int64
	Work            time.Duration
	// Held is the time for which the limit of the user's work has held the connection back, and Refused the commands that it has refused.
	Held    time.Duration
	Refused int64
}

// Cost returns the work together with that of short commands and of bytes, as admin.Load.Cost counts it.
func (c Counts) Cost() time.Duration {
	return c.Work + time.Duration(c.Commands)*time.Microsecond + time.Duration(c.Bytes)
}

// Since returns the growth from earlier counts.
func (c Counts) Since(earlier Counts) Counts {
	return Counts{c.Commands - earlier.Commands, c.Bytes - earlier.Bytes, c.Work - earlier.Work, c.Held - earlier.Held, c.Refused - earlier.Refused}
}

func (c Counts) plus(other Counts) Counts {
	return Counts{c.Commands + other.Commands, c.Bytes + other.Bytes, c.Work + other.Work, c.Held + other.Held, c.Refused + other.Refused}
}

// Over returns the rates of counts that have accrued in some time, but at least in a second.
func (c Counts) Over(d time.Duration) admin.Load {
	rate := perSecond(d)
	return admin.Load{CommandsPerSecond: rate(c.Commands), BytesPerSecond: rate(c.Bytes), WorkMicrosPerSecond: rate(c.Work.Microseconds())}
}

func perSecond(d time.Duration) func(n int64) int64 {
	return func(n int64) int64 { return int64(math.Round(float64(n) / max(d, time.Second).Seconds())) }
}

// Loads holds the two periods that the loads of a node's clients cover, and the counts of the connections that have closed in them.
// The loads of all connections cover the same time, so they can be added, however long each connection has lasted.
type Loads struct {
	mu      sync.Mutex
	periods [2]period // guarded by mu: the previous one and the present one
}

type period struct {
	began  time.Time
	closed map[groupNames]Counts
}

func newPeriod(now time.Time) period { return period{now, map[groupNames]Counts{}} }

// BeginPeriod forgets the previous period.
func (l *Loads) BeginPeriod(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.periods = [2]period{l.periods[1], newPeriod(now)}
}

// Covered returns the time since the previous period began.
func (l *Loads) Covered(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Sub(l.periods[0].began)
}

// AddClosed keeps the counts of a connection in the previous and the present period.
func (l *Loads) AddClosed(c *admin.Connection, counts [2]Counts) {
	own := namesOf(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, p := range l.periods {
		names := own
		if _, known := p.closed[names]; !known && len(p.closed) >= maxClosedGroups {
			names.name, names.library = "", ""
		}
		if _, known := p.closed[names]; !known && len(p.closed) >= 2*maxClosedGroups {
			names = groupNames{}
		}
		if counts[i] != (Counts{}) {
			p.closed[names] = p.closed[names].plus(counts[i])
		}
	}
}

// closedGroups returns the loads of the closed connections, as groups without connections.
func (l *Loads) closedGroups(now time.Time) (groups []admin.ClientGroup) {
	l.mu.Lock()
	defer l.mu.Unlock()
	sums := map[groupNames]Counts{}
	for _, p := range l.periods {
		for names, counts := range p.closed {
			sums[names] = sums[names].plus(counts)
		}
	}
	for names, sum := range sums {
		g := names.group()
		g.Load = sum.Over(now.Sub(l.periods[0].began))
		groups = append(groups, g)
	}
	return groups
}
