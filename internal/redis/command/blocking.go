package command

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A command such as BLPOP is evaluated like any other, and replies null if it finds nothing. The front end then asks the leader
// of the tablet for a condition, and tries the command again when the leader answers. The answer is only a hint, because a
// transaction or another client may be faster.
//
// A condition is an internal command. Its result is the number of clients that could have a reply now, and its first arguments
// are two numbers of milliseconds: for how long the leader waits until the result is not 0, and for how long the client has
// waited already. A client that was told of data, and has gone, declines it.

const (
	errTimeoutFloat    = "ERR timeout is not a float or out of range"
	errTimeoutInteger  = "ERR timeout is not an integer or out of range"
	errTimeoutNegative = "ERR timeout is negative"
	errTimeoutRange    = "ERR timeout is out of range"
)

// Blocking describes how a command waits for data.
type Blocking struct {
	// Timeout returns how long the command waits; 0 means forever. It returns false if the command does not wait, or if its
	// arguments are invalid, which its evaluation reports.
	Timeout func(args [][]byte) (time.Duration, bool)
	// condition returns the arguments of the condition behind the two numbers, and its name before them.
	condition func(args [][]byte) (name string, rest [][]byte)
}

// Condition returns the condition for a command with the given arguments.
func (b *Blocking) Condition(args [][]byte, wait, waited time.Duration) [][]byte {
	name, rest := b.condition(args)
	begin := [][]byte{[]byte(name), strconv.AppendInt(nil, wait.Milliseconds(), 10), strconv.AppendInt(nil, waited.Milliseconds(), 10)}
	return append(begin, rest...)
}

// Decline returns the arguments that tell the leader that the client of a condition has gone: those of the condition, with a negative
// wait.
func Decline(condition [][]byte) [][]byte {
	args := slices.Clone(condition)
	args[1] = []byte("-1")
	return args
}

// HasWaited changes a condition to that of a client that has waited, so that it does not report a value of another type.
func HasWaited(condition [][]byte) { condition[2] = []byte("1") }

// ConditionOn returns the condition for one of the keys of a condition whose Rivals are not empty.
func ConditionOn(condition [][]byte, key string) [][]byte {
	one := slices.Clone(condition[:ConditionStart+1])
	if _, isNumber := resp.ParseInt(one[ConditionStart]); !isNumber {
		return append(one, []byte(key))
	}
	one[ConditionStart] = []byte("1")
	return append(one, []byte(key), []byte(">"), condition[len(condition)-1])
}

// ConditionStart is the position of the arguments of a condition behind the two numbers.
const ConditionStart = 3

// ConditionTimes returns the two numbers of a condition. ok is false if args are those of another command.
func (s *Spec) ConditionTimes(args [][]byte) (wait, waited time.Duration, ok bool) {
	if s == nil || s.Flags&Condition == 0 || len(args) < ConditionStart {
		return 0, 0, false
	}
	number, _, _ := bytes.Cut(args[1], ticketMark)
	n, _ := resp.ParseInt(number)
	m, _ := resp.ParseInt(args[2])
	return time.Duration(n) * time.Millisecond, time.Duration(m) * time.Millisecond, true
}

// IsNothing reports whether the reply to a command that waits says that there is no data yet.
func IsNothing(reply []byte) bool {
	return string(reply) == "_\r\n" || string(reply) == "*-1\r\n"
}

// parseSeconds parses a timeout in seconds, which may have decimals. problem is the error text, or empty.
func parseSeconds(b []byte) (d time.Duration, problem string) {
	seconds, ok := parseScore(b)
	switch {
	case !ok:
		return 0, errTimeoutFloat
	case seconds < 0:
		return 0, errTimeoutNegative
	case seconds >= math.MaxInt64/float64(time.Second):
		return 0, errTimeoutRange
	}
	// A short timeout must not become 0, which means forever.
	return max(time.Duration(math.Ceil(seconds*1000)), 0) * time.Millisecond, ""
}

// secondsAt returns the Timeout of a command whose argument at position i is a timeout in seconds. A negative i counts from the
// end.
func secondsAt(i int) func(args [][]byte) (time.Duration, bool) {
	return func(args [][]byte) (time.Duration, bool) {
		at := i
		if i < 0 {
			at += len(args)
		}
		d, problem := parseSeconds(args[at])
		return d, problem == ""
	}
}

// waits returns the evaluation of a command that waits: that of the same command without the timeout, which is the argument at
// position i. check, which may be nil, returns the error for the other arguments; Redis looks at them first.
func waits(i int, check func(args [][]byte) (problem string), eval Eval, without func(args [][]byte) [][]byte) Eval {
	return func(v View, args [][]byte, out []byte) []byte {
		if check != nil {
			if problem := check(args); problem != "" {
				return resp.AppendError(out, problem)
			}
		}
		at := i
		if i < 0 {
			at += len(args)
		}
		if _, problem := parseSeconds(args[at]); problem != "" {
			return resp.AppendError(out, problem)
		}
		return eval(v, without(args), out)
	}
}

// elementsOf returns the condition of a command that removes an element of one of its keys. kind is the name of a Type.
func elementsOf(kind string, keys func(args [][]byte) [][]byte) func(args [][]byte) (name string, rest [][]byte) {
	return func(args [][]byte) (string, [][]byte) {
		return "_elements", slices.Concat([][]byte{[]byte(kind)}, keys(args))
	}
}

// evalElements returns how many elements the lists or sorted sets at the keys have. A key with another type of value counts
// only before the client has waited: then it is an error.
func evalElements(v View, args [][]byte, out []byte) []byte {
	t := findType(func(t *Type) bool { return t.Len != nil && t.Name == string(args[3]) })
	if t == nil {
		return resp.AppendError(out, errSyntax)
	}
	n, first := 0, string(args[2]) == "0"
	for _, key := range args[4:] {
		length, ok := t.Len(v, key)
		switch {
		case ok || !first:
		case n == 0: // the command has to report the error, whatever was promised to other clients
			return resp.AppendInt(out, forAll)
		default:
			length = 1
		}
		n += length
	}
	return resp.AppendInt(out, int64(n))
}

// Rivals returns a text that the conditions of clients have in common if an element of a key is only for one of them. It is empty if
// all of them can have the data, like those of XREAD.
func Rivals(condition [][]byte) string {
	kind := condition[ConditionStart]
	n, isNumber := resp.ParseInt(kind) // _entries has the number of streams there, and perhaps a group at the end
	switch {
	case !isNumber:
		return string(kind)
	case len(condition) == ConditionStart+1+2*int(n)+1:
		return "group " + string(condition[len(condition)-1])
	}
	return ""
}

// forAll is the result of a condition if all waiting clients can have the data.
const forAll = math.MaxInt32

// WantsLastIDs reports whether XREAD asks for entries relative to the end of a stream. A command that waits must know their IDs in
// advance: see LastIDs.
func WantsLastIDs(args [][]byte) bool {
	o, problem := parseStreamRead(args)
	return problem == "" && o.group == nil && slices.ContainsFunc(o.ids, func(id []byte) bool { return string(id) == "$" || string(id) == "+" })
}

// LastIDs returns the internal command that completes an XREAD: it replies with the IDs of all its streams, with the last ID
// instead of $, and the ID before the last entry instead of +.
func LastIDs(args [][]byte) [][]byte {
	o, _ := parseStreamRead(args)
	return slices.Concat([][]byte{[]byte("_lastids"), strconv.AppendInt(nil, int64(len(o.keys)), 10)}, o.keys, o.ids)
}

// WithIDs returns the arguments of XREAD with other IDs: those in the reply to LastIDs.
func WithIDs(args [][]byte, reply []byte) [][]byte {
	v, _, err := resp.Parse(reply)
	if err != nil || len(v.Elems) == 0 || len(v.Elems) > len(args) {
		return args
	}
	args = slices.Clone(args)
	for i, id := range v.Elems {
		args[len(args)-len(v.Elems)+i] = id.Text
	}
	return args
}

func evalLastIDs(v View, args [][]byte, out []byte) []byte {
	n, _ := resp.ParseInt(args[1])
	if n < 1 || int(n) != (len(args)-2)/2 {
		return resp.AppendError(out, errSyntax)
	}
	keys, ids := args[2:2+n], args[2+n:]
	out = resp.AppendArray(out, len(ids))
	for i, id := range ids {
		if string(id) != "$" && string(id) != "+" {
			out = resp.AppendBulk(out, id)
			continue
		}
		x, _, _ := collection.OpenStream(v, keys[i])
		after := x.Last
		if string(id) == "+" {
			after = beforeLastEntry(&x)
		}
		out = appendID(out, after)
	}
	return out
}

// streamTimeout returns the Timeout of XREAD and XREADGROUP.
func streamTimeout(args [][]byte) (time.Duration, bool) {
	o, problem := parseStreamRead(args)
	if problem != "" || o.block < 0 {
		return 0, false
	}
	return time.Duration(min(o.block, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond, true
}

// entriesOf is the condition of XREAD and XREADGROUP.
func entriesOf(args [][]byte) (name string, rest [][]byte) {
	o, _ := parseStreamRead(args)
	rest = slices.Concat([][]byte{strconv.AppendInt(nil, int64(len(o.keys)), 10)}, o.keys, o.ids)
	if o.group != nil {
		rest = append(rest, o.group)
	}
	return "_entries", rest
}

// evalEntries tells whether XREAD or XREADGROUP would find an entry, or an error.
func evalEntries(v View, args [][]byte, out []byte) []byte {
	n, _ := resp.ParseInt(args[3])
	if n < 1 || int(n) > (len(args)-4)/2 {
		return resp.AppendError(out, errSyntax)
	}
	keys, ids, group := args[4:4+n], args[4+n:4+2*n], args[4+2*n:]
	ready := 0
	for i, key := range keys {
		x, _, ok := collection.OpenStream(v, key)
		switch {
		case !ok:
			return resp.AppendInt(out, forAll)
		case len(group) == 0:
			after, _, ok := collection.ParseStreamID(ids[i], 0)
			if !ok || hasEntryAfter(&x, after) {
				return resp.AppendInt(out, forAll)
			}
			continue
		}
		g, found := x.Group(group[0])
		if !found || string(ids[i]) != ">" {
			return resp.AppendInt(out, forAll)
		}
		ready += unread(&x, &g)
	}
	return resp.AppendInt(out, int64(ready))
}

// hasEntryAfter reports whether a stream has an entry with a greater ID. Its last ID does not tell: that entry may have been deleted.
func hasEntryAfter(x *collection.Stream, id collection.StreamID) (found bool) {
	if from, more := id.Next(); more && x.Length > 0 && x.Last.Compare(id) > 0 {
		x.Range(from, collection.LastStreamID, func(collection.StreamID, collection.Fields) bool {
			found = true
			return false
		})
	}
	return found
}

// unread counts the entries that a group has not delivered yet. If there are many and deleted entries make their number unknown, it
// returns the length of the stream: a client too many only tries in vain.
func unread(x *collection.Stream, g *collection.Group) (n int) {
	const bound = 16
	from, more := g.Last.Next()
	if more && x.Last.Compare(g.Last) > 0 {
		x.Range(from, collection.LastStreamID, func(collection.StreamID, collection.Fields) bool {
			n++
			return n < bound
		})
	}
	if n < bound {
		return n
	}
	if all, known := lag(x, g); known {
		return max(n, int(all))
	}
	return max(n, int(x.Length))
}
