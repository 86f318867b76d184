package archive

import (
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/redis/history"
)

// A moment is a place in the feed, and a time names the place before the first later transaction. But the feed is not strictly in the order of
// time. A transaction across tablets waits for the slowest one, and holds back the following writes of the others, for as long as a tablet
// has no majority. These writes may depend on anything before them in the feed, so a replay cannot pick them out.

// maxDelay is how long a change may have been held back, in milliseconds, for a moment to go without it. Busy tablets cause such delays.
const maxDelay = 1000

// maxUnderWay is how long before a moment such a change may have begun, in milliseconds. The archive does not tell when a write was
// acknowledged, and a busy cluster has writes under way at every moment.
const maxUnderWay = 100

// lateChanges collects the transactions that belong to a time, but follow its place in the feed.
type lateChanges struct {
	limit int64            // the time
	end   history.Position // of the first transaction after limit
	// newest is the highest time of the transactions from end on.
	newest int64

	count    int
	earliest history.Transaction // without its commands
	// complete is the lowest time whose moment has all of them. delay is the longest time for which one was held back.
	complete, delay int64
}

// add notes the next transaction after the place. chosen tells that it changes a chosen key.
func (l *lateChanges) add(t *history.Transaction, chosen bool) {
	l.newest = max(l.newest, t.Time)
	if t.Time > l.limit || !chosen {
		return
	}
	if l.count == 0 || t.Time < l.earliest.Time {
		l.earliest = history.Transaction{Position: t.Position, Time: t.Time}
	}
	l.count += len(t.Commands)
	l.complete, l.delay = l.newest, max(l.delay, l.newest-t.Time)
}

// judge refuses the time if changes were held back for long, and warns of others.
func (l *lateChanges) judge(log io.Writer) error {
	switch {
	case l.delay > maxDelay || l.count > 0 && l.limit-l.earliest.Time > maxUnderWay:
		return fmt.Errorf("%s is ambiguous, because a change of %s follows one of a later time: a tablet was slow or had no majority, or a clock was wrong\n"+
			"the nearest moments are:\n  --at %v, which lacks earlier changes (%d, from the position %v on)\n  --at %q, which has later ones too",
			show(l.limit), show(l.earliest.Time), l.end, l.count, l.earliest.Position, show(l.complete))
	case l.count > 0:
		fmt.Fprintf(log, "quord: warning: the moment lacks changes (%d) of its last %d ms, which were recorded behind later ones; --at %q has them\n",
			l.count, l.limit-l.earliest.Time+1, show(l.complete))
	}
	return nil
}
