package command

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Cursor returns the SCAN cursor of a key: its slot, followed by the first 39 bits of its hash. It has at most 53 bits,
// because some clients keep cursors as floating-point numbers.
//
// A cursor is a position in the keyspace, independent of any server's data structures. The store orders keys by slot,
// hash and key, so a cursor has the same meaning on every replica, after a restart, and after a move of the tablet.
// Servers keep no state for a scan. Only a move changes the position of a key (see Rounds), and the cursors of a round
// only increase. A key that exists during the whole scan is therefore returned at least once. The cursor omits bits of the hash, so keys
// with the same cursor are always returned in one reply.
//
// The cursor 0 is both the beginning of the keyspace and the reply at the end of a scan. This is unambiguous, because a
// scan that begins at 0 returns all keys with cursor 0 in its first reply.
func Cursor(s uint16, hash uint64) uint64 {
	return uint64(s)<<eval.HashBits | hash>>(64-eval.HashBits)
}

// ParseCursor returns the first slot and hash with this cursor. Every number is a valid cursor.
func ParseCursor(c uint64) (s uint16, hash uint64) {
	c = min(c, 1<<eval.CursorBits-1)
	return uint16(c >> eval.HashBits), c << (64 - eval.HashBits)
}

// eachKey is like eval.KeyScanner.ScanKeys for the keys that a scan with some options has to check. Without format.MatchedScans, and for
// the option TYPE, it reads all records.
func eachKey(v eval.View, o *eval.ScanOptions, slot uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *eval.LazyRecord) bool) {
	if s, ok := v.(eval.KeyScanner); ok && o.Type == nil && v.Format().Has(format.MatchedScans) {
		s.ScanKeys(fixedPrefix(o.Match), slot, hash, fn)
		return
	}
	eval.ScanRecords(v, slot, hash, fn)
}

// accept reports whether the scan returns the key, and the work of checking it. It reads a long record only if the key matches.
func accept(v eval.View, o *eval.ScanOptions, key []byte, r *eval.LazyRecord, now int64) (accepted bool, work int) {
	accepted = r.Record == nil || !r.Record.Expired(now) && (o.Type == nil || namesType(v, o.Type, r.Record.Kind))
	if accepted && o.Match != nil {
		accepted, work = eval.MatchWithWork(o.Match, key, false)
	}
	accepted = accepted && !r.Get().Expired(now)
	return accepted, work + r.Bytes/4 // the store has read these bytes and verified their checksum
}

// namesType reports whether a word is the name of a type, in any case. The names of the types of modules have capitals.
func namesType(v eval.View, word []byte, kind record.Kind) bool {
	name := typeOf[kind].Name
	if len(word) == len(name) && v.Format().Has(format.ScansOfModuleTypes) {
		name = strings.ToLower(name)
	}
	return eval.EqualFold(word, name)
}

// evalScan replies as SCAN does: with the next cursor, which is 0 if the tablet has no more keys, and an array of keys.
func evalScan(v eval.View, args [][]byte, out []byte) []byte { return scan(v, args, false, out) }

// evalScanInside is like evalScan for the cursors of a client.
func evalScanInside(v eval.View, args [][]byte, out []byte) []byte {
	return scan(v, args, v.Format().Has(format.MovedKeys), out)
}

func scan(v eval.View, args [][]byte, inRounds bool, out []byte) []byte {
	o, problem := eval.ParseScan(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	var rounds Rounds
	if inRounds {
		o.Cursor, rounds = ResumeScan(o.Cursor, v.Layout())
	}
	if v.Layout().MovesBegun() == 0 { // the view has the latest layout
		rounds = Rounds{}
	}
	omitted := 0 // bits of a cursor
	if v.Format().Has(format.MovedKeys) {
		omitted = roundBits
	}
	start, now := len(out), v.Now()
	limit := min(o.Count, eval.ScanBound)
	var seen, returned int64
	work := 0
	var last, next uint64
	firstSlot, firstHash := ParseCursor(o.Cursor)
	eachKey(v, &o, firstSlot, firstHash, func(s uint16, hash uint64, key []byte, r *eval.LazyRecord) bool {
		here := Cursor(s, hash)
		if seen > 0 && here>>omitted != last>>omitted && (seen >= limit || len(out)-start >= eval.ScanBytes || work >= eval.ScanWork) {
			next = here
			return false
		}
		last = here
		seen++
		accepted, n := accept(v, &o, key, r, now)
		work += n
		if accepted {
			if returned == 0 && o.Match == nil { // the others are probably as long
				out = slices.Grow(out, min(int(limit)*(len(key)+8), 16<<10)+32)
			}
			out = resp.AppendBulk(out, key)
			returned++
		}
		return true
	})
	if inRounds {
		next = rounds.Cursor(next, v.Layout())
	}
	// Insert the header now that the number of keys is known.
	var header [64]byte
	h := resp.AppendArray(header[:0], 2)
	h = resp.AppendBulk(h, strconv.AppendUint(nil, next, 10))
	h = resp.AppendArray(h, int(returned))
	return slices.Insert(out, start, h...)
}

// ErrReply is returned when bytes are not a valid reply to the internal command.
var ErrReply = errors.New("command: unexpected reply of an internal command")

// CutScanReply is like ParseScanReply, but leaves the n keys as bulk strings, and does not check them.
func CutScanReply(reply []byte) (next uint64, n int, keys []byte, err error) {
	n, rest, err := resp.Elements(reply)
	if err != nil || n != 2 {
		return 0, 0, nil, ErrReply
	}
	cursor, rest, err := resp.BulkAt(rest)
	next, ok := eval.ParseUint(cursor)
	if err != nil || !ok {
		return 0, 0, nil, ErrReply
	}
	if n, rest, err = resp.Elements(rest); err != nil {
		return 0, 0, nil, ErrReply
	}
	return next, n, rest, nil
}

// ParseScanReply parses the reply to ScanOptions.Command. The keys alias reply.
func ParseScanReply(reply []byte) (next uint64, keys [][]byte, err error) {
	next, n, rest, err := CutScanReply(reply)
	if err != nil {
		return 0, nil, err
	}
	keys = make([][]byte, 0, n)
	for range n {
		var key []byte
		if key, rest, err = resp.BulkAt(rest); err != nil {
			return 0, nil, ErrReply
		}
		keys = append(keys, key)
	}
	if len(rest) != 0 {
		return 0, nil, ErrReply
	}
	return next, keys, nil
}
