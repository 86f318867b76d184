package list

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// move holds the options of LMOVEM.
type move struct {
	fromLeft, toLeft bool
	least, most      int64 // elements
	oneByOne         bool
}

// parseMove parses the arguments of LMOVEM. problem is the error text, or empty.
func parseMove(args [][]byte) (m move, problem string) {
	fromLeft, okFrom := parseEnd(args[3])
	toLeft, okTo := parseEnd(args[4])
	m, words := move{fromLeft: fromLeft, toLeft: toLeft, least: 1, most: 1}, args[5:]
	switch {
	case !okFrom || !okTo:
		return m, eval.ErrSyntax
	case len(words) == 0:
		return m, ""
	case len(words) != 3 || !eval.EqualFold(words[0], "count") && !eval.EqualFold(words[0], "exactly"):
		return m, eval.ErrSyntax
	}
	n, ok := resp.ParseInt(words[1])
	if !ok || n < 1 {
		return m, eval.ErrPopCount
	}
	m.most, m.oneByOne = n, eval.EqualFold(words[2], "obo")
	if eval.EqualFold(words[0], "exactly") {
		m.least = n
	}
	if !m.oneByOne && !eval.EqualFold(words[2], "bulk") {
		return m, eval.ErrSyntax
	}
	return m, ""
}

// evalLMoveM moves elements, and replies with them in their new order. It removes all before it adds any, also within one list.
func evalLMoveM(v eval.View, args [][]byte, out []byte) []byte {
	m, problem := parseMove(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	from, to := args[1], args[2]
	l, ok := collection.OpenList(v, from)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if int64(l.Len()) < m.least {
		return eval.AppendNone(v, out)
	}
	if r, found := v.Get(to); found && r.Kind != record.List {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	remaining := l.Len()
	values, ok := cut(v, &l, m.fromLeft, int(min(m.most, int64(l.Len()))))
	if !ok {
		return resp.AppendError(out, eval.ResultTooLarge(v))
	}
	if !bytes.Equal(from, to) { // otherwise an empty list must not be deleted, because it would lose its expiry
		remaining = l.Len()
		l.Save()
		l, _ = collection.OpenList(v, to) // its type is checked above
	}
	if m.oneByOne && m.fromLeft == m.toLeft {
		slices.Reverse(values)
	}
	out = resp.AppendCommand(out, values...)
	if m.toLeft {
		slices.Reverse(values)
	}
	for _, value := range values {
		l.Insert(end(&l, m.toLeft), value)
	}
	l.Save()
	v.Notify(eval.ListEvent, pushEvent(m.toLeft), to)
	eval.NotifyRemoval(v, eval.ListEvent, popEvent(m.fromLeft), from, remaining)
	return out
}

// cut removes n elements at one end of a list, and returns copies of them from left to right. If they are too large for a result, it
// changes nothing and returns false.
func cut(v eval.View, l *collection.List, left bool, n int) (values [][]byte, ok bool) {
	size, memory, first := n*eval.ElementCost, v.Memory(), 0
	if !left {
		first = l.Len() - n
	}
	var c eval.Copies
	l.Each(first, func(value []byte) bool {
		size += len(value)
		if size > memory.Reply {
			return false
		}
		memory.Need(size)
		values = eval.AppendDoubling(values, c.Add(value))
		return len(values) < n
	})
	if size > memory.Reply {
		return nil, false
	}
	l.Remove(first, n)
	return values, true
}

// moveTimeout is the position of the timeout of BLMOVEM.
const moveTimeout = 5

func withoutMoveTimeout(args [][]byte) [][]byte {
	return slices.Concat(args[:moveTimeout], args[moveTimeout+1:])
}

// checkMove checks the arguments of BLMOVEM, apart from the timeout.
func checkMove(args [][]byte) (problem string) {
	_, problem = parseMove(withoutMoveTimeout(args))
	return problem
}

// portionsOf is the condition of BLMOVEM. The word "list" makes its client a rival of those in BLPOP (eval.Rivals).
func portionsOf(args [][]byte) (name string, rest [][]byte) {
	m, _ := parseMove(withoutMoveTimeout(args)) // an invalid command does not wait
	return "_portions", [][]byte{[]byte("list"), args[1], strconv.AppendInt(nil, m.least, 10)}
}

// evalPortions returns how many clients could each take a number of elements from a list. A key of another type ends the wait only if the
// client has not waited yet.
func evalPortions(v eval.View, args [][]byte, out []byte) []byte {
	size, ok := resp.ParseInt(args[5])
	if !ok || size < 1 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	length, isList := listLen(v, args[4])
	if !isList && string(args[2]) == "0" {
		return resp.AppendInt(out, eval.ForAll)
	}
	return resp.AppendInt(out, int64(length)/size)
}
