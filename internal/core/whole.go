package core

import "time"

// Commands on keys of several slots need the coordinator once a split has separated their keys, and in format 1 they fail. So a
// tablet with such commands stays whole while every node holds all data: a split would gain little. With more nodes than replicas
// it is split, unless the commands are too many or too large for the coordinator.

const (
	// heavyRate is the number of such commands in a second from which, after heavyFor, they keep a tablet whole.
	heavyRate = 1000
	heavyFor  = time.Minute
)

// wholeReason says why a tablet is not split, although it is too large or too busy. It is empty if the tablet may be split.
type wholeReason string

const (
	wholeBySetting wholeReason = "of `quord set split never`"
	wholeByUse     wholeReason = "commands use keys of several of its slots together"
	wholeByRate    wholeReason = "over 1,000 commands a second use keys of several of its slots together"
	wholeBySize    wholeReason = "a command has used over 64 MiB in several of its slots together"
)

// crossSlotLoad measures the commands on several slots of a tablet. Every replica counts the writes, so a new leader knows them.
type crossSlotLoad struct {
	measured time.Duration // time of the last measurement
	// busy grows with the time above heavyRate, up to heavyFor, and shrinks with the time below it.
	busy time.Duration
	// Until these times, the tablet counts as having such commands, too many of them, and one that is too large.
	usedUntil, heavyUntil, hugeUntil time.Duration
}

// measure takes the commands since its last call.
func (l *crossSlotLoad) measure(now time.Duration, commands uint64, huge bool) {
	took := min(now-l.measured, heavyFor/4)
	l.measured = now
	if float64(commands) > heavyRate*took.Seconds() {
		l.busy = min(l.busy+took, heavyFor)
	} else {
		l.busy = max(l.busy-took, 0)
	}
	if commands > 0 {
		l.usedUntil = now + crossSlotMemory
	}
	if l.busy == heavyFor {
		l.heavyUntil = now + crossSlotMemory
	}
	if huge {
		l.hugeUntil = now + crossSlotMemory
	}
}

// heavy returns why the commands are too much for the coordinator, or "". A load that has not lasted for heavyFor counts until it
// ends.
func (l *crossSlotLoad) heavy(now time.Duration) wholeReason {
	switch {
	case now < l.hugeUntil:
		return wholeBySize
	case now < l.heavyUntil || l.busy > 0:
		return wholeByRate
	}
	return ""
}

// measureCrossSlot measures the commands on several slots of a tablet. The log records those that only wait for data, too.
func measureCrossSlot(c *Core, p *tabletState) {
	commands, huge := p.reads.Lookups().CrossSlot.Take()
	p.crossSlot.measure(c.now.Mono, commands, huge)
	if commands > 0 && p.led {
		p.group.RecordCrossSlot(c.now.Mono)
		c.touch(p)
	}
}

// staysWhole returns why a tablet led here is split only for an operator, or "".
func staysWhole(c *Core, p *tabletState) wholeReason {
	settings := c.members.Registry().Settings()
	switch {
	case settings.NeverSplit:
		return wholeBySetting
	case !c.hasCrossSlot(p):
		return ""
	case !c.Rules().Coordinator || c.balance.counted <= settings.Replicas:
		return wholeByUse
	}
	return p.crossSlot.heavy(c.now.Mono)
}
