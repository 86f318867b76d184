package stream

import (
	"bytes"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxVisits bounds the visits of one command in bytes. Each takes visitBytes besides the names of its group and its consumer.
const maxVisits, visitBytes = 4 << 20, 512

// Visitor is the consumer of an XREADGROUP that waits for new entries.
type Visitor struct {
	group, consumer []byte
	Streams         [][]byte
}

// VisitorOf returns the consumer of such a command. ok is false for other commands, and if its visits would take more than maxVisits bytes.
func VisitorOf(args [][]byte) (v Visitor, ok bool) {
	if !eval.EqualFold(args[0], "xreadgroup") {
		return Visitor{}, false
	}
	o, problem := parseStreamRead(eval.NewestSyntax, args)
	ok = problem == "" && len(o.keys)*(len(o.group)+len(o.consumer)+visitBytes) <= maxVisits &&
		!slices.ContainsFunc(o.ids, func(id []byte) bool { return string(id) != ">" })
	return Visitor{o.group, o.consumer, o.keys}, ok
}

// Hash returns a hash of the consumer with its group and its streams, whatever their order.
func (v *Visitor) Hash(seed uint64) (sum uint64) {
	seed = xxh3.HashSeed(v.consumer, xxh3.HashSeed(v.group, seed))
	for _, key := range v.Streams {
		sum += xxh3.HashSeed(key, seed)
	}
	return sum
}

// Visit returns a command that only creates the consumer in some of its streams, and sets its idle time to 0. It reads the consumer's
// pending entries behind the last but one ID.
func (v *Visitor) Visit(streams [][]byte) [][]byte {
	ids := slices.Repeat([][]byte{[]byte("18446744073709551615-18446744073709551614")}, len(streams))
	return slices.Concat([][]byte{[]byte("xreadgroup"), []byte("group"), v.group, v.consumer, []byte("streams")}, streams, ids)
}

// Added is the entry of an XADD, for the clients that wait in XREAD. Redis serves them before the next command can remove the entry.
type Added struct {
	key   []byte
	id    collection.StreamID
	entry []byte // as in a reply
}

// AddedBy returns the entry that XADD has left in its stream, by its arguments and its reply. It returns nil if there may be none.
func AddedBy(args [][]byte, reply []byte) *Added {
	o, rest, problem := parseAddition(eval.NewestSyntax, args[2:])
	if problem != "" || len(rest) == 0 || !bytes.HasPrefix(reply, []byte("$")) {
		return nil
	}
	text, _, _ := resp.BulkAt(reply) // a malformed one is no ID
	id, _, ok := collection.ParseStreamID(text, 0)
	if !ok || o.idempotence.given || o.byLength && o.length == 0 || o.byID && id.Compare(o.below) < 0 {
		return nil
	}
	return &Added{args[1], id, resp.AppendCommand(appendID(resp.AppendArray(nil, 2), id), rest[1:]...)}
}

// Ends reports whether the condition of an XREAD waits for the entry.
func (a *Added) Ends(condition [][]byte) bool {
	streams := condition[eval.ConditionStart+1:]
	for i, key := range streams[:len(streams)/2] {
		if bytes.Equal(key, a.key) {
			after, _, ok := collection.ParseStreamID(streams[len(streams)/2+i], 0)
			return ok && after.Compare(a.id) < 0
		}
	}
	return false
}

// Answer returns the answer to such a condition: the reply of XREAD in RESP3.
func (a *Added) Answer() []byte {
	return append(resp.AppendArray(resp.AppendBulk(resp.AppendMap(nil, 1), a.key), 1), a.entry...)
}

// Missed compares the reply of an XREAD with the answer to its condition. If the stream has lost the entry in the answer before the read,
// it returns a reply with this entry, and otherwise nil.
func Missed(reply, answer []byte, resp3 bool) []byte {
	body, isEntry := bytes.CutPrefix(answer, []byte("%1\r\n"))
	if !isEntry {
		return nil
	}
	key, _, _ := resp.BulkAt(body) // the leader has built it
	failed := bytes.HasPrefix(reply, []byte("-")) && !bytes.HasPrefix(reply, []byte("-WRONGTYPE"))
	if first := firstID(reply, key); failed || first != (collection.StreamID{}) && first.Compare(firstID(answer, key)) <= 0 {
		return nil
	}
	if resp3 {
		return answer
	}
	return append([]byte("*1\r\n*2\r\n"), body...)
}

// firstID returns the ID of a stream's first entry in a reply of XREAD, or 0-0.
func firstID(reply, key []byte) (id collection.StreamID) {
	skipHeader := func(b []byte) []byte {
		_, rest, _ := bytes.Cut(b, []byte("\r\n"))
		return rest
	}
	for rest := skipHeader(reply); len(rest) > 0; {
		if rest[0] == '*' { // RESP2 has a pair for each stream
			rest = skipHeader(rest)
		}
		name, entries, err := resp.BulkAt(rest)
		if err != nil {
			break
		}
		if bytes.Equal(name, key) {
			text, _, _ := resp.BulkAt(skipHeader(skipHeader(entries))) // a malformed one is no ID
			id, _, _ = collection.ParseStreamID(text, 0)               // the evaluation writes only valid IDs
			break
		}
		size, err := resp.Len(entries)
		if err != nil {
			break
		}
		rest = entries[size:]
	}
	return id
}
