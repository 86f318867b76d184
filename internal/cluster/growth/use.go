package growth

import "time"

const (
	// Memory is how long a spanning command counts.
	Memory = 24 * time.Hour
	// grace is how long a tablet waits after a move of keys, to see whether commands still span.
	grace = 15 * time.Second
	// A Use counts in periods, and its recent commands are those of the current period and the two before.
	period  = 20 * time.Second
	periods = 3
)

// Counts are numbers of commands. Commands and OneSlot are estimated from samples.
type Counts struct {
	Commands, Spanning uint64
	// OneSlot counts those that have used nothing but the most frequent slot.
	OneSlot uint64
}

func (c *Counts) add(o Counts) {
	c.Commands, c.Spanning, c.OneSlot = c.Commands+o.Commands, c.Spanning+o.Spanning, c.OneSlot+o.OneSlot
}

// Use is a node's memory of the commands of a tablet. Every replica counts the writes, so a new leader knows them. Only the tablet's log
// keeps Spanned across restarts.
type Use struct {
	recent                  [periods]Counts // the current period first
	period                  int64
	spannedUntil, hugeUntil time.Duration
	recorded                bool // at the last call of Follow
}

// Measure takes the commands that a Meter has counted since the last call.
func (u *Use) Measure(now time.Duration, m *Meter, r Rules) {
	p := int64(now / period)
	for range min(p-u.period, periods) {
		copy(u.recent[1:], u.recent[:])
		u.recent[0] = Counts{}
	}
	u.period = p
	c, huge := m.take(r)
	u.recent[0].add(c)
	if c.Spanning > 0 {
		u.spannedUntil = now + Memory
	}
	if huge {
		u.hugeUntil = now + Memory
	}
}

// Follow takes whether the tablet's log records a spanning command. The log forgets them when a move has brought keys together, and
// then the Use does, too.
func (u *Use) Follow(now time.Duration, recorded bool) {
	if u.recorded && !recorded {
		u.recent, u.spannedUntil = [periods]Counts{}, now+grace
	}
	u.recorded = recorded
}

// Recent returns the commands of about the last minute.
func (u *Use) Recent() (sum Counts) {
	for _, c := range u.recent {
		sum.add(c)
	}
	return sum
}

// Spanned reports whether a command has spanned within the last day.
func (u *Use) Spanned(now time.Duration) bool { return now < u.spannedUntil }

// Huge reports whether a command that is too large for the coordinator has spanned within the last day.
func (u *Use) Huge(now time.Duration) bool { return now < u.hugeUntil }
