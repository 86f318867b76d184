package command

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// This file has the arguments of the internal commands that the commands on many tablets send, and the parsers of their replies. A parser
// returns ErrReply for a malformed reply.

func internal(name string, args ...[]byte) [][]byte {
	return append(append(make([][]byte, 0, 1+len(args)), []byte(name)), args...)
}

func digits(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// parseInts reads an array of exactly so many integers.
func parseInts(reply []byte, want int) ([]int64, error) {
	n, rest, err := resp.Elements(reply)
	if err != nil || n != want {
		return nil, ErrReply
	}
	numbers := make([]int64, n)
	for i := range numbers {
		if numbers[i], rest, err = resp.IntAt(rest); err != nil {
			return nil, ErrReply
		}
	}
	return numbers, nil
}

// ParseInteger reads a reply that is an integer.
func ParseInteger(reply []byte) (int64, error) {
	n, _, err := resp.IntAt(reply)
	if err != nil {
		return 0, ErrReply
	}
	return n, nil
}

// ParseText reads a reply that is a bulk string. It returns nil for a null, and for nothing else.
func ParseText(reply []byte) ([]byte, error) {
	if string(reply) == "_\r\n" {
		return nil, nil
	}
	text, _, err := resp.BulkAt(reply)
	if err != nil {
		return nil, ErrReply
	}
	return text, nil
}

// KeyCount is a number of keys, and how many of them have an expiry.
type KeyCount struct{ Keys, Expiring int64 }

// Len returns the command that counts a tablet's keys.
func Len() [][]byte { return internal("_len") }

// ParseLen reads the reply to Len: a count for each database.
func ParseLen(reply []byte) (counts [record.Databases]KeyCount, err error) {
	numbers, err := parseInts(reply, 2*len(counts))
	for db := range len(numbers) / 2 {
		counts[db] = KeyCount{numbers[2*db], numbers[2*db+1]}
	}
	return counts, err
}

// Clear returns the command that removes a tablet's keys in the selected database.
func Clear() [][]byte { return internal("_clear") }

// ClearAll returns the command that removes a tablet's keys in all databases.
func ClearAll() [][]byte { return internal("_clearall") }

// Swap returns the command that exchanges two databases in a tablet.
func Swap(a, b uint8) [][]byte { return internal("_swap", digits(int64(a)), digits(int64(b))) }

// BeginAttempt returns the command that supersedes the earlier attempts of a job in a tablet.
func BeginAttempt(job []byte, attempt uint32) [][]byte {
	return internal("_attempt", job, digits(int64(attempt)))
}

// CheckAttempt returns a write without an effect. A tablet refuses it, like any write, if its attempt is superseded.
func CheckAttempt() [][]byte { return internal("_attempt") }

// Stored returns the command that asks a leader how many replicas have its log on disk up to a position. 0 means the present position.
func Stored(position int64) [][]byte { return internal("_stored", digits(position)) }

// StoredBy is the reply to Stored. Replicas does not count the leader.
type StoredBy struct{ Position, Replicas int64 }

// ParseStored reads the reply to Stored.
func ParseStored(reply []byte) (StoredBy, error) {
	numbers, err := parseInts(reply, 2)
	if err != nil {
		return StoredBy{}, err
	}
	return StoredBy{numbers[0], numbers[1]}, nil
}

// SetTime returns the command that sets a tablet's time to that of its replicas' clocks. The reply is the number of milliseconds by which it
// was ahead.
func SetTime() [][]byte { return internal("_settime") }

// Watch returns the command that reads the states of keys for EXEC: tokens, or versions if the tablets know no tokens. The caller appends the keys.
func Watch(tokens bool) [][]byte {
	if tokens {
		return internal("_watch")
	}
	return internal("_versions")
}

// KeyState is the token or the version of a key, as in eval.WatchedKey.
type KeyState struct {
	Token   []byte
	Version uint64
}

// ParseWatch reads the reply to Watch with n keys. The tokens alias reply.
func ParseWatch(reply []byte, tokens bool, n int) ([]KeyState, error) {
	have, rest, err := resp.Elements(reply)
	if err != nil || have != n {
		return nil, ErrReply
	}
	states := make([]KeyState, n)
	for i := range states {
		var version int64
		if tokens {
			states[i].Token, rest, err = resp.BulkAt(rest)
		} else {
			version, rest, err = resp.IntAt(rest)
		}
		if states[i].Version = uint64(version); err != nil {
			return nil, ErrReply
		}
	}
	return states, nil
}

// KnownScripts returns the command that asks a tablet which scripts it knows. The caller appends their SHA1s.
func KnownScripts() [][]byte { return internal("_knownscripts") }

// ParseKnownScripts reads the reply to KnownScripts with n scripts: 1 or 0 for each.
func ParseKnownScripts(reply []byte, n int) ([]int64, error) { return parseInts(reply, n) }

// FlushScripts returns the command that removes all scripts of a tablet.
func FlushScripts() [][]byte { return internal("_flushscripts") }

// ChangeFunctions returns the command for a subcommand of FUNCTION that changes the libraries. args begin with its name.
func ChangeFunctions(args [][]byte) [][]byte { return internal("_function", args...) }

// ReadFunctions is like ChangeFunctions for a subcommand that changes nothing.
func ReadFunctions(args [][]byte) [][]byte { return internal("_functionread", args...) }

// FunctionsWithoutWrites tells for each function in the reply to FUNCTION LIST whether it has the flag no-writes. The names are in lower case.
func FunctionsWithoutWrites(list []byte) map[string]bool {
	all := map[string]bool{}
	libraries, _, _ := resp.Parse(list)
	for _, library := range libraries.Elems {
		functions, _ := library.Lookup("functions")
		for _, f := range functions.Elems {
			name, _ := f.Lookup("name")
			flags, _ := f.Lookup("flags")
			all[strings.ToLower(string(name.Text))] = slices.ContainsFunc(flags.Elems, func(flag resp.Value) bool { return string(flag.Text) == "no-writes" })
		}
	}
	return all
}

// Libraries are all libraries of functions in a tablet, and the number of their changes.
type Libraries struct {
	Changes int64
	Payload []byte
}

// GetLibraries returns the command that reads the Libraries.
func GetLibraries() [][]byte { return internal("_libraries") }

// ParseLibraries reads the reply to GetLibraries. The payload aliases reply.
func ParseLibraries(reply []byte) (Libraries, error) {
	_, rest, err := resp.Elements(reply)
	changes, rest, err2 := resp.IntAt(rest)
	payload, _, err3 := resp.BulkAt(rest)
	if errors.Join(err, err2, err3) != nil {
		return Libraries{}, ErrReply
	}
	return Libraries{changes, payload}, nil
}

// SetLibraries returns the command with which a tablet adopts the Libraries of another one.
func SetLibraries(l Libraries) [][]byte {
	return internal("_setlibraries", digits(l.Changes), l.Payload)
}

// ChangeIndexes returns the command for a client's command that changes the definitions of the indexes, such as FT.CREATE.
func ChangeIndexes(args [][]byte) [][]byte { return internal("_index", args...) }

// DropIndexes returns the command that removes all indexes.
func DropIndexes() [][]byte { return internal("_dropindexes") }

// GetIndexes returns the command that reads the definitions of the indexes. The reply is the text of an encoded catalog.
func GetIndexes() [][]byte { return internal("_indexes") }
