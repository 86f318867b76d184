package command

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// hashBits is the number of bits of a key's hash in a cursor; the slot takes the other 14.
	hashBits = 39
	// cursorBits is the number of bits of a cursor.
	cursorBits = 14 + hashBits
	// ScanBound is the maximum number of keys that one evaluation of a scan examines, regardless of COUNT, and
	// ScanBytes the approximate maximum size of its reply. Both limit the time for which other requests to the tablet
	// wait.
	ScanBound = 4096
	ScanBytes = 1 << 20
	// scanWork bounds the work of one evaluation of a scan: the number of pattern bytes compared plus a quarter of the
	// value bytes read. It corresponds to a few milliseconds.
	scanWork = 4 << 20
	// MaxPattern is the maximum length in bytes of a pattern for SCAN and KEYS. Every node compares it with every key.
	MaxPattern = 1 << 10
	// maxType is longer than the name of any type.
	maxType = 16
	// scanCount is the default of COUNT.
	scanCount = 10
)

// Cursor returns the SCAN cursor of a key: its slot, followed by the first 39 bits of its hash. It has at most 53 bits,
// because some clients keep cursors as floating-point numbers.
//
// A cursor is a position in the keyspace, independent of any server's data structures. The store orders keys by slot,
// hash and key, so a cursor has the same meaning on every replica, after a restart, and after a move of the tablet.
// Servers keep no state for a scan. A key never changes its position, and the cursors of a scan only increase. A key
// that exists during the whole scan is therefore returned at least once. The cursor omits 25 bits of the hash, so keys
// with the same cursor are always returned in one reply.
//
// The cursor 0 is both the beginning of the keyspace and the reply at the end of a scan. This is unambiguous, because a
// scan that begins at 0 returns all keys with cursor 0 in its first reply.
func Cursor(s uint16, hash uint64) uint64 {
	return uint64(s)<<hashBits | hash>>(64-hashBits)
}

// ParseCursor returns the first slot and hash with this cursor. Every number is a valid cursor.
func ParseCursor(c uint64) (s uint16, hash uint64) {
	c = min(c, 1<<cursorBits-1)
	return uint16(c >> hashBits), c << (64 - hashBits)
}

// ScanOptions holds the arguments of SCAN.
type ScanOptions struct {
	Cursor uint64
	// Count is the number of keys to examine, at least 1.
	Count int64
	// Match and Type filter the returned keys if they are not nil.
	Match, Type []byte
}

// ParseScan parses the arguments of SCAN, including the name. problem is the error text, or empty.
func ParseScan(args [][]byte) (o ScanOptions, problem string) { return parseScan(args[1:], true) }

// parseScan parses a cursor and the options after it. Only some commands have the option TYPE.
func parseScan(words [][]byte, hasType bool) (o ScanOptions, problem string) {
	o.Count = scanCount
	var ok bool
	o.Cursor, ok = parseUint(words[0])
	if !ok {
		return o, errCursor
	}
	words = words[1:]
	for ; len(words) >= 2; words = words[2:] {
		switch {
		case equalFold(words[0], "count"):
			o.Count, ok = resp.ParseInt(words[1])
			if !ok {
				return o, errNotInteger
			}
			if o.Count < 1 {
				return o, errSyntax
			}
		case equalFold(words[0], "match"):
			o.Match = words[1]
			if len(o.Match) > MaxPattern {
				return o, PatternTooLong(o.Match)
			}
		case hasType && equalFold(words[0], "type"):
			o.Type = words[1][:min(len(words[1]), maxType)]
		default:
			return o, errSyntax
		}
	}
	if len(words) != 0 {
		return o, errSyntax
	}
	return o, ""
}

// PatternTooLong returns the error text for a pattern of more than MaxPattern bytes.
func PatternTooLong(pattern []byte) string {
	return fmt.Sprintf("ERR the pattern has %d bytes; at most %d are allowed", len(pattern), MaxPattern)
}

// Command returns the internal command that requests a tablet's part of the scan.
func (o *ScanOptions) Command() [][]byte {
	args := [][]byte{
		[]byte("_scan"),
		strconv.AppendUint(nil, o.Cursor, 10),
		[]byte("count"), strconv.AppendInt(nil, o.Count, 10),
	}
	if o.Match != nil {
		args = append(args, []byte("match"), o.Match)
	}
	if o.Type != nil {
		args = append(args, []byte("type"), o.Type)
	}
	return args
}

// accept reports whether the scan returns the key, and the work of checking it.
func accept(o *ScanOptions, key []byte, r *record.Record, now int64) (accepted bool, work int) {
	work = len(r.Value) / 4 // the store has read the value and verified its checksum
	if r.Expired(now) || o.Type != nil && !equalFold(o.Type, typeOf[r.Kind].Name) {
		return false, work
	}
	if o.Match == nil {
		return true, work
	}
	accepted, compared := match(o.Match, key, false)
	return accepted, work + compared
}

// evalScan replies as SCAN does: with the next cursor, which is 0 if the tablet has no more keys, and an array of keys.
func evalScan(v View, args [][]byte, out []byte) []byte {
	o, problem := ParseScan(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	start, now := len(out), v.Now()
	limit := min(o.Count, ScanBound)
	var seen, returned int64
	work := 0
	var last, next uint64
	firstSlot, firstHash := ParseCursor(o.Cursor)
	v.Scan(firstSlot, firstHash, func(s uint16, hash uint64, key []byte, r record.Record) bool {
		here := Cursor(s, hash)
		if seen > 0 && here != last && (seen >= limit || len(out)-start >= ScanBytes || work >= scanWork) {
			next = here
			return false
		}
		last = here
		seen++
		accepted, n := accept(&o, key, &r, now)
		work += n
		if accepted {
			out = resp.AppendBulk(out, key)
			returned++
		}
		return true
	})
	// Insert the header now that the number of keys is known.
	var header [64]byte
	h := resp.AppendArray(header[:0], 2)
	h = resp.AppendBulk(h, strconv.AppendUint(nil, next, 10))
	h = resp.AppendArray(h, int(returned))
	return slices.Insert(out, start, h...)
}

// ErrReply is returned when bytes are not a valid reply to the internal command.
var ErrReply = errors.New("command: unexpected reply of an internal command")

// ParseScanReply parses the reply to ScanOptions.Command. The keys alias reply.
func ParseScanReply(reply []byte) (next uint64, keys [][]byte, err error) {
	n, rest, err := resp.Elements(reply)
	if err != nil || n != 2 {
		return 0, nil, ErrReply
	}
	cursor, rest, err := resp.BulkAt(rest)
	next, ok := parseUint(cursor)
	if err != nil || !ok {
		return 0, nil, ErrReply
	}
	if n, rest, err = resp.Elements(rest); err != nil {
		return 0, nil, ErrReply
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
