// Package allkeys executes the commands on all keys of a database at the client's node: SCAN, KEYS, DBSIZE, RANDOMKEY, FLUSHDB, FLUSHALL
// and SWAPDB.
//
// The reads ask the tablets one by one, so they see no single moment. Still they find every key that exists throughout, also while tablets
// are split and keys move to other slots. A move may take a key from ahead of a cursor to behind it, so SCAN and KEYS then go through all
// slots again (command.Rounds). DBSIZE and RANDOMKEY ask the coordinator instead, which sees all tablets at one moment.
//
// Concurrency: Any goroutine may use a Recent. The package is pure.
package allkeys

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
)

const (
	// Width is the number of tablets that one SCAN or KEYS queries in parallel.
	Width = 16
	// TabletBound is the number of tablets that one SCAN queries in total.
	TabletBound = 512
	// A SCAN returns the keys found so far when it has looked at lookBound keys without finding enough.
	lookBound = 8192
	// shortScan is the number of keys that a SCAN may look at without Host.Leave.
	shortScan = 256
)

// List is a number of keys, encoded as bulk strings.
type List struct {
	N     int
	Bulks []byte
}

// part is a tablet with the cursor at which a scan continues. The cursor is valid in both halves after a split.
type part = fanout.Part[uint64]

// Scan executes SCAN, and returns the next cursor. If the last tablets had few keys, it queries several in parallel. It discards surplus
// results, and the next call queries those tablets again. If a tablet fails after another has answered, Scan returns the keys found so far.
func Scan(c *fanout.Client, o eval.ScanOptions) (cursor uint64, found List, err error) {
	want, cursor := o.Count, o.Cursor
	var rounds command.Rounds
	if scansInRounds(c) {
		cursor, rounds = command.ResumeScan(cursor, c.Slots().Layout())
	}
	tablets := c.Tablets()
	at, _ := command.ParseCursor(cursor)
	w := fanout.NewWalk(tablets[tabletAfter(tablets, at):], cursor)
	width, asked, looked := 1, 0, int64(0)
scanning:
	for w.Left() > 0 && int64(found.N) < want && asked < TabletBound && looked < max(want, lookBound) &&
		len(found.Bulks) < eval.ScanBytes && (asked == 0 || !c.Gone()) {
		o.Count, width = min(want-int64(found.N), eval.ScanBound), min(width, w.Left())
		if looked+o.Count*int64(width) > shortScan {
			c.Leave()
		}
		before, passed := found.N, 0
		for _, p := range step(c, &w, width, o) {
			if p != w.First() || int64(found.N) >= want {
				break // the keys of an earlier tablet are still to come, or there are enough
			}
			next, some, err := keysOf(p)
			if err != nil && asked == 0 {
				return 0, List{}, err
			}
			if err != nil {
				break scanning
			}
			asked++
			found.add(some)
			if next != 0 {
				p.Cursor, looked = next, looked+o.Count
				break
			}
			w.Pass(p)
			passed, looked = passed+1, looked+int64(some.N)
		}
		switch got := int64(found.N - before); {
		case passed < width:
			width = 1
		case got == 0:
			width = min(2*width, Width)
		default: // estimate the number of tablets that hold the missing keys
			width = int(min(max(1, (want-int64(found.N))*int64(width)/got), Width))
		}
	}
	cursor = 0
	if p := w.First(); p != nil {
		cursor = cursorIn(p)
	}
	if scansInRounds(c) {
		cursor = rounds.Cursor(cursor, c.Slots().Layout())
	}
	return cursor, found, nil
}

func (l *List) add(more List) {
	if l.N += more.N; l.Bulks == nil {
		l.Bulks = slices.Clip(more.Bulks)
	} else {
		l.Bulks = append(l.Bulks, more.Bulks...)
	}
}

// scansInRounds reports whether cursors have command.Rounds.
func scansInRounds(h fanout.Host) bool {
	return h.Format().Has(format.MovedKeys) || h.Slots().Layout().MovesBegun() > 0
}

// step asks the first tablets of a walk for their next keys. A tablet with a newer layout refuses that, so this node knows of every move that
// may have taken a key away.
func step(c *fanout.Client, w *fanout.Walk[uint64], width int, o eval.ScanOptions) (answered []*part) {
	return w.Step(c.Host, fanout.Ask, width, func(p *part) *request.Request {
		o.Cursor = cursorIn(p)
		if at, _ := command.ParseCursor(o.Cursor); at >= p.Slots.End { // the scan was in the upper half when the tablet was split
			return nil
		}
		return p.Request(c.Slots().Layout().Number(), c.Command(o.Command()))
	})
}

// cursorIn returns the cursor of a tablet, which is never before its first slot.
func cursorIn(p *part) uint64 { return max(p.Cursor, command.Cursor(p.Slots.First, 0)) }

// keysOf returns the keys that a tablet has answered, and its next cursor, which is 0 at its end.
func keysOf(p *part) (next uint64, keys List, err error) {
	keys, err = fanout.Parse(p.Last, func(reply []byte) (l List, err error) {
		next, l.N, l.Bulks, err = command.CutScanReply(reply)
		return l, err
	})
	return next, keys, err
}

// tabletAfter returns the position of the first tablet that has slot s or a later one.
func tabletAfter(tablets []slot.Range, s uint16) int {
	i, _ := slices.BinarySearchFunc(tablets, s, func(t slot.Range, s uint16) int { return cmp.Compare(int(t.End), int(s)+1) })
	return i
}
