package eval

import (
	"fmt"
	"strconv"

	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// HashBits is the number of bits of a key's hash in a cursor; the slot takes the other 14.
	HashBits = 39
	// CursorBits is the number of bits of a cursor.
	CursorBits = 14 + HashBits
	// ScanBound is the maximum number of keys that one evaluation of a scan examines, regardless of COUNT, and
	// ScanBytes the approximate maximum size of its reply. Both limit the time for which other requests to the tablet
	// wait.
	ScanBound = 4096
	ScanBytes = 1 << 20
	// ScanWork bounds the work of one evaluation of a scan: the number of pattern bytes compared plus a quarter of the
	// value bytes read. It corresponds to a few milliseconds.
	ScanWork = 4 << 20
	// MaxPattern is the maximum length in bytes of a pattern for SCAN and KEYS. Every node compares it with every key.
	MaxPattern = 1 << 10
	// maxType is longer than the name of any type.
	maxType = 16
	// scanCount is the default of COUNT.
	scanCount = 10
)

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
	o.Cursor, ok = ParseUint(words[0])
	if !ok {
		return o, ErrCursor
	}
	words = words[1:]
	for ; len(words) >= 2; words = words[2:] {
		switch {
		case EqualFold(words[0], "count"):
			o.Count, ok = resp.ParseInt(words[1])
			if !ok {
				return o, ErrNotInteger
			}
			if o.Count < 1 {
				return o, ErrSyntax
			}
		case EqualFold(words[0], "match"):
			o.Match = words[1]
			if len(o.Match) > MaxPattern {
				return o, PatternTooLong(o.Match)
			}
		case hasType && EqualFold(words[0], "type"):
			o.Type = words[1][:min(len(words[1]), maxType)]
		default:
			return o, ErrSyntax
		}
	}
	if len(words) != 0 {
		return o, ErrSyntax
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
