package server

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

const (
	// scanWidth is the number of tablets that one SCAN queries in parallel, and scanTabletBound the number that it
	// queries in total. If SCAN has looked at scanLookBound keys without finding enough, it returns the keys found so
	// far.
	scanWidth       = 16
	scanTabletBound = 512
	scanLookBound   = 8192
	// shortScan is the number of keys that a SCAN may look at on its loop.
	shortScan = 256
	// keysBound is the maximum size of a reply to KEYS in bytes, unless eval.MemoryLimit is set higher.
	keysBound = 64 << 20
)

// scan queries tablets until it has found COUNT keys, has queried scanTabletBound tablets, or has looked at
// scanLookBound keys without finding enough. If the last tablets had few keys, it queries several in parallel. It
// discards surplus results, and the next call queries those tablets again.
func (c *session) scan(args [][]byte, out []byte) []byte {
	o, problem := eval.ParseScan(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	// The node may read a failed request after this session has reused its buffer (Backend.Submit).
	o.Match, o.Type = bytes.Clone(o.Match), bytes.Clone(o.Type)
	return scanDatabase(c, uint8(c.database.Load()), c.clusterAware, o, out)
}

// scanDatabase is SCAN in a database. With ledHere it covers only the tablets that this node leads.
func scanDatabase(c *session, database uint8, ledHere bool, o eval.ScanOptions, out []byte) []byte {
	want, cursor := o.Count, o.Cursor
	var rounds command.Rounds
	if scansInRounds(c.srv.backend) {
		cursor, rounds = command.ResumeScan(cursor, c.srv.backend.Slots().Layout())
	}
	tablets := c.srv.tablets(ledHere)
	t, cursor := resumeScan(tablets, cursor) // the next tablet, by its position in tablets
	var found, looked int64
	var keys []byte
	width, asked := 1, 0
	reqs := make([]*request.Request, 0, scanWidth)
scanning:
	for t < len(tablets) && found < want && asked < scanTabletBound && looked < max(want, scanLookBound) &&
		len(keys) < eval.ScanBytes && (asked == 0 || !c.abandoned()) {
		reqs = reqs[:0]
		o.Count = min(want-found, eval.ScanBound)
		o.Cursor = cursor
		for next := t; next < len(tablets) && len(reqs) < width; next++ {
			if next != t {
				o.Cursor = startOf(tablets, next)
			}
			reqs = append(reqs, scanRequest(c, database, tablets[next], &o))
		}
		if looked+o.Count*int64(len(reqs)) > shortScan {
			c.task.Leave()
		}
		c.ask(reqs)
		before := found
		for _, r := range reqs {
			if c.srv.fanout.Divided(r) != nil { // the cursor is valid in the new tablets, too
				tablets = c.srv.tablets(ledHere)
				t, cursor = resumeScan(tablets, cursor)
				width = 1
				continue scanning
			}
			reply, problem := fanout.Answer(r)
			if problem != "" {
				if asked == 0 {
					return resp.AppendError(out, problem)
				}
				break scanning // return the keys found so far; the next call starts with the failed tablet
			}
			next, n, some, err := command.CutScanReply(reply)
			if err != nil {
				return appendInternal(out, reply)
			}
			asked++
			if keys == nil {
				keys = slices.Clip(some)
			} else {
				keys = append(keys, some...)
			}
			found += int64(n)
			if next != 0 {
				looked += o.Count
				cursor, width = next, 1
				continue scanning
			}
			looked += int64(n)
			t++
			cursor = startOf(tablets, t)
			if found >= want {
				break
			}
		}
		// Estimate the number of tablets that hold the missing keys.
		if got := found - before; got == 0 {
			width = min(2*width, scanWidth)
		} else {
			width = int(min(max(1, (want-found)*int64(len(reqs))/got), scanWidth))
		}
	}
	if scansInRounds(c.srv.backend) {
		cursor = rounds.Cursor(cursor, c.srv.backend.Slots().Layout())
	}
	out = resp.AppendArray(out, 2)
	out = resp.AppendBulk(out, strconv.FormatUint(cursor, 10))
	out = resp.AppendArray(out, int(found))
	return append(out, keys...)
}

// scansInRounds reports whether cursors have command.Rounds.
func scansInRounds(b Backend) bool {
	return b.Format().Has(format.MovedKeys) || b.Slots().Layout().MovesBegun() > 0
}

// scanRequest returns the request for a tablet's part of a scan. A tablet with a newer layout refuses it, so this node knows of every move
// that may have taken a key away.
func scanRequest(c *session, database uint8, tablet slot.Range, o *eval.ScanOptions) *request.Request {
	r := fanout.About(tablet, false, c.command(o.Command()...))
	r.Layout, r.Commands[0].Database = c.srv.backend.Slots().Layout().Number(), database
	return r
}

// tabletAfter returns the position of the first tablet that has slot s or a later one.
func tabletAfter(tablets []slot.Range, s uint16) int {
	i, _ := slices.BinarySearchFunc(tablets, s, func(t slot.Range, s uint16) int { return cmp.Compare(int(t.End), int(s)+1) })
	return i
}

// resumeScan returns the position of the tablet in which a scan continues, and the cursor there.
func resumeScan(tablets []slot.Range, cursor uint64) (t int, at uint64) {
	s, _ := command.ParseCursor(cursor)
	t = tabletAfter(tablets, s)
	if t == len(tablets) {
		return t, 0
	}
	return t, max(cursor, startOf(tablets, t))
}

// startOf returns the cursor of the first possible key of the tablet at position i. After the last tablet it returns 0,
// which ends the scan.
func startOf(tablets []slot.Range, i int) uint64 {
	if i == len(tablets) {
		return 0
	}
	return command.Cursor(tablets[i].First, 0)
}

// position is the place in a tablet at which KEYS continues.
type position struct {
	tablet slot.Range
	cursor uint64
}

// in returns the positions after the tablet was split into the given ones.
func (p position) in(tablets []slot.Range) (now []position) {
	at, _ := command.ParseCursor(p.cursor)
	for _, t := range tablets {
		if at < t.End {
			now = append(now, position{t, max(p.cursor, command.Cursor(t.First, 0))})
		}
	}
	return now
}

// matchingKeys implements KEYS pattern.
func (c *session) matchingKeys(args [][]byte, out []byte) []byte {
	if len(args[1]) > eval.MaxPattern {
		return resp.AppendError(out, eval.PatternTooLong(args[1]))
	}
	var found keyList
	pattern := bytes.Clone(args[1]) // see scan
	for cursor := uint64(0); ; {
		_, rounds := command.ResumeScan(cursor, c.srv.backend.Slots().Layout())
		if refusal := findKeys(c, pattern, &found); refusal != nil {
			return append(out, refusal...)
		}
		if cursor = rounds.Cursor(0, c.srv.backend.Slots().Layout()); cursor == 0 {
			return append(resp.AppendArray(out, found.n), found.bulks...)
		}
		found.makeDistinct()
	}
}

// keyList is the reply to KEYS.
type keyList struct {
	bulks []byte
	n     int
	seen  map[string]bool // nil until a move may have shown a key twice
}

// add adds n keys, which are bulk strings.
func (l *keyList) add(n int, bulks []byte) {
	if l.seen == nil {
		l.bulks, l.n = append(l.bulks, bulks...), l.n+n
		return
	}
	for range n {
		var key []byte
		key, bulks, _ = resp.BulkAt(bulks) // a tablet has built it
		if !l.seen[string(key)] {
			l.seen[string(key)] = true
			l.bulks, l.n = resp.AppendBulk(l.bulks, key), l.n+1
		}
	}
}

// makeDistinct removes the duplicates, and makes add refuse them.
func (l *keyList) makeDistinct() {
	if l.seen != nil {
		return
	}
	all := *l
	*l = keyList{seen: make(map[string]bool, l.n)}
	l.add(all.n, all.bulks)
}

// findKeys is one round of KEYS through all tablets. It returns nil, or an error reply.
func findKeys(c *session, pattern []byte, found *keyList) (out []byte) {
	tablets := c.srv.tablets(c.clusterAware)
	for from := 0; from < len(tablets); from += scanWidth {
		var open []position
		for i := from; i < min(from+scanWidth, len(tablets)); i++ {
			open = append(open, position{tablets[i], startOf(tablets, i)})
		}
		for len(open) > 0 {
			if c.abandoned() {
				return resp.AppendError(out, c.giveUp())
			}
			reqs := make([]*request.Request, len(open))
			for i, p := range open {
				o := eval.ScanOptions{Cursor: p.cursor, Count: eval.ScanBound, Match: pattern}
				reqs[i] = scanRequest(c, uint8(c.database.Load()), p.tablet, &o)
			}
			c.srv.fanout.Ask(reqs)
			asked := open
			open = nil
			for i, r := range reqs {
				if now := c.srv.fanout.Divided(r); now != nil {
					open = append(open, asked[i].in(now)...)
					continue
				}
				reply, problem := fanout.Answer(r)
				if problem != "" {
					return resp.AppendError(out, problem)
				}
				next, n, some, err := command.CutScanReply(reply)
				if err != nil {
					return appendInternal(out, reply)
				}
				found.add(n, some)
				if next != 0 {
					open = append(open, position{asked[i].tablet, next})
				}
			}
			if bound := max(keysBound, c.srv.params.Load().commandMemory); len(found.bulks) > bound {
				return resp.AppendError(out,
					fmt.Sprintf("ERR KEYS would answer more than %d bytes (CONFIG SET %s); SCAN goes through any number of keys", bound, eval.MemoryLimit))
			}
		}
	}
	return nil
}
