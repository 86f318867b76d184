package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/history"
)

// The feed is not strictly in the order of time. A transaction across tablets waits for the slowest one, and holds back the following writes
// of the others. So some transactions of a time are late: they follow the first one of a later time.
//
// A moment has all late transactions, or is refused. From format 4 on, the times are a serial order as far as the clocks agree, so the replay
// skips the later transactions between the late ones. It keeps them if a late one may depend on them: if both change the same key, and always
// in an older archive, where a transaction may have a time after its reply.

const (
	// maxDelay is how late a change may be, in milliseconds. Busy tablets cause such delays, and a longer one may come from a wrong clock.
	maxDelay = 1000
	// maxAhead is how long after the time the changes may lie that are kept for a late one, in milliseconds.
	maxAhead = 100
	// maxWindow bounds the memory of the transactions among which the late ones are chosen. Each word counts wordOverhead bytes more.
	maxWindow, wordOverhead = 256 << 20, 64
)

// lateFiles returns the files after the first one that a time needs too. The first one has passed the time, but a write that was under way
// follows it. Such a write was not yet acknowledged, so a file that is lost or has another key only ends the search.
func (a *Archive) lateFiles(ctx context.Context, files []file, at int64) ([]file, error) {
	near := 1
	for near < len(files) && files[near].until >= at && (files[near-1].until <= at+maxDelay || files[near-1].more) {
		near++
	}
	read, needed, found := 0, 1, false
	for l, err := range a.read(ctx, nil, files[:near], ifUnlocked) {
		if err != nil {
			return files[1:needed], unless(isLost(err) || errors.Is(err, backup.ErrOtherKey), err)
		}
		read++
		found = found || slices.ContainsFunc(l.transactions, func(t history.Transaction) bool { return t.Time <= at })
		if found && !l.more {
			needed, found = read, false
		}
	}
	return files[1:needed], nil
}

// lateChanges collects the transactions from the first one after a time on.
type lateChanges struct {
	limit int64            // the time
	end   history.Position // of the first transaction after limit
	only  selection.Keys
	exact bool // the times are a serial order
	// newest is the highest time of the transactions from end on.
	newest int64

	// window has the first of them, up to maxDelay and maxWindow, and size counts their bytes.
	window []history.Transaction
	size   int
	// seen counts all transactions, and needed those up to the last late one with a chosen key.
	seen, needed int

	// The other fields describe the late transactions with chosen keys. count is the number of their commands.
	count    int
	earliest history.Transaction // without its commands
	// complete is the lowest time at which none of them is late. delay is the longest time for which one was held back.
	complete, delay int64
}

// add notes the next transaction.
func (l *lateChanges) add(t *history.Transaction) {
	l.newest = max(l.newest, t.Time)
	l.seen++
	if l.newest-l.limit <= maxDelay && l.size < maxWindow {
		l.window = append(l.window, *t)
		for _, c := range t.Commands {
			for _, word := range c.Args {
				l.size += len(word) + wordOverhead
			}
		}
	}
	if t.Time > l.limit || !slices.ContainsFunc(t.Commands, l.isChosen) {
		return
	}
	if l.count == 0 || t.Time < l.earliest.Time {
		l.earliest = history.Transaction{Position: t.Position, Time: t.Time}
	}
	l.count += len(t.Commands)
	l.needed, l.complete, l.delay = l.seen, l.newest, max(l.delay, l.newest-t.Time)
}

func (l *lateChanges) isChosen(c history.Command) bool { return (&Query{Only: l.only}).has(&c) }

// choose returns the transactions that belong to the moment, or refuses the time. It warns log if some have a later time.
func (l *lateChanges) choose(log io.Writer) ([]history.Transaction, error) {
	if l.delay > maxDelay || l.needed > len(l.window) {
		return nil, l.refusal()
	}
	window, kept := l.window[:l.needed], l.needed
	if l.exact {
		kept = dependedOn(window, l.limit)
	}
	ahead := int64(0)
	for _, t := range window[:kept] {
		if t.Time <= l.limit || !slices.ContainsFunc(t.Commands, l.isChosen) {
			continue
		}
		ahead = max(ahead, t.Time-l.limit)
		if ahead > maxAhead || slices.ContainsFunc(t.Commands, changesDatabase) { // a flush is probably what the user wants to undo
			return nil, l.refusal()
		}
	}
	if ahead > 0 {
		fmt.Fprintf(log, "quord: warning: the moment also has changes of the next %d ms, because earlier ones were recorded behind them; "+
			"--at %v has neither\n", ahead, l.end)
	}
	late := slices.DeleteFunc(window[kept:], func(t history.Transaction) bool { return t.Time > l.limit })
	return window[:kept+len(late)], nil
}

func (l *lateChanges) refusal() error {
	return fmt.Errorf("%s is ambiguous, because a change of %s follows one of a later time: a tablet was slow or had no majority, or a clock was wrong\n"+
		"the nearest moments are:\n  --at %v, which lacks earlier changes (%d, from the position %v on)\n  --at %q, which has later ones too",
		show(l.limit), show(l.earliest.Time), l.end, l.count, l.earliest.Position, show(l.complete))
}

// dependedOn returns how many of the first transactions a replay up to a time cannot skip. After them, no late one shares a key with a
// skipped one before it.
func dependedOn(window []history.Transaction, limit int64) (n int) {
	// For each key, and for whole databases, these hold the end of the latest transaction after limit that has changed it.
	changed, flush, latest := map[string]int{}, 0, 0
	for i, t := range window {
		for _, c := range t.Commands {
			keys := keysOf(&c)
			if len(keys) == 0 {
				keys = [][]byte{nil} // functions, indexes and ledgers count as one key
			}
			for _, key := range keys {
				switch {
				case t.Time > limit && changesDatabase(c):
					flush, latest = i+1, i+1
				case t.Time > limit:
					changed[string(key)], latest = i+1, i+1
				case changesDatabase(c):
					n = latest
				default:
					n = max(n, flush, changed[string(key)])
				}
			}
		}
	}
	for n > 0 && n < len(window) && window[n-1].More {
		n++
	}
	return n
}

func changesDatabase(c history.Command) bool {
	return is(&c, "FLUSHALL") || is(&c, "FLUSHDB") || is(&c, "SWAPDB")
}
