package growth

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
)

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
	recent                [periods]Counts // the current period first
	period                int64
	spanned               []spanned // each origin is in at most one
	graceUntil, hugeUntil time.Duration
	// These are from the last call of Follow.
	recorded bool
	moves    uint64
}

// spanned has the origins whose latest spanning command counts until a time.
type spanned struct {
	from  Origins
	until time.Duration
}

// Measure takes the commands that a Meter has counted since the last call.
func (u *Use) Measure(now time.Duration, m *Meter, r Rules) {
	p := int64(now / period)
	for range min(p-u.period, periods) {
		copy(u.recent[1:], u.recent[:])
		u.recent[0] = Counts{}
	}
	u.period = p
	c, from, huge := m.take(r)
	u.recent[0].add(c)
	if from != 0 {
		u.forget(from)
		u.spanned = append(u.spanned, spanned{from, now + Memory})
	}
	if huge {
		u.hugeUntil = now + Memory
	}
}

func (u *Use) forget(from Origins) {
	for i := range u.spanned {
		u.spanned[i].from &^= from
	}
	u.spanned = slices.DeleteFunc(u.spanned, func(s spanned) bool { return s.from == 0 })
}

// Follow takes the tablet's layout, and whether its log records a spanning command. When a move has brought keys together, the log
// forgets all commands, and the Use those on these keys.
func (u *Use) Follow(now time.Duration, l *slot.Layout, recorded bool) {
	if u.recorded && !recorded {
		u.graceUntil = now + grace
	}
	u.recorded = recorded
	if !l.IsMoving() && l.MovesBegun() != u.moves {
		u.moves, u.recent = l.MovesBegun(), [periods]Counts{}
		u.forget(gathered(l))
	}
}

// Recent returns the commands of about the last minute.
func (u *Use) Recent() (sum Counts) {
	for _, c := range u.recent {
		sum.add(c)
	}
	return sum
}

// Spanned reports whether a command has spanned within the last day, or keys have just moved.
func (u *Use) Spanned(now time.Duration) bool { return now < u.graceUntil || u.origins(now) != 0 }

// origins returns the origins of the last day.
func (u *Use) origins(now time.Duration) (all Origins) {
	for _, s := range u.spanned {
		if now < s.until {
			all |= s.from
		}
	}
	return all
}

// Forgotten returns the origins of the spanning commands that the log has forgotten in a move, although their keys have not moved.
func (u *Use) Forgotten(now time.Duration) Origins {
	if u.recorded || u.moves == 0 {
		return 0
	}
	return u.origins(now)
}

// Huge reports whether a command that is too large for the coordinator has spanned within the last day.
func (u *Use) Huge(now time.Duration) bool { return now < u.hugeUntil }
