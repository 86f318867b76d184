package list

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const errIndex = "ERR index out of range"

var onList = eval.Opening(collection.OpenList)

func evalLPush(v eval.View, args [][]byte, out []byte) []byte { return push(v, args, true, true, out) }

func evalRPush(v eval.View, args [][]byte, out []byte) []byte { return push(v, args, false, true, out) }

func evalLPushX(v eval.View, args [][]byte, out []byte) []byte {
	return push(v, args, true, false, out)
}

func evalRPushX(v eval.View, args [][]byte, out []byte) []byte {
	return push(v, args, false, false, out)
}

// push adds elements at one end of a list. If create is false, the list must exist.
func push(v eval.View, args [][]byte, left, create bool, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if l.Len() == 0 && !create {
		return resp.AppendInt(out, 0)
	}
	if !l.Create(args[2:], left) {
		for _, value := range args[2:] {
			l.Insert(end(&l, left), value)
		}
	}
	l.Save()
	v.Notify(eval.ListEvent, pushEvent(left), args[1])
	return resp.AppendInt(out, int64(l.Len()))
}

func pushEvent(left bool) string {
	if left {
		return "lpush"
	}
	return "rpush"
}

func popEvent(left bool) string {
	if left {
		return "lpop"
	}
	return "rpop"
}

// end returns the index at which an element is added at one end.
func end(l *collection.List, left bool) int {
	if left {
		return 0
	}
	return l.Len()
}

// pop removes one element at one end of a list, or several with a count.
func pop(v eval.View, args [][]byte, left bool, out []byte) []byte {
	if len(args) > 3 {
		return resp.AppendError(out, eval.WrongArity(popEvent(left)))
	}
	count := 1
	if len(args) == 3 {
		n, ok := resp.ParseInt(args[2])
		if !ok || n < 0 {
			return resp.AppendError(out, eval.ErrPositive)
		}
		count = int(min(n, eval.MaxCount))
	}
	l, ok := collection.OpenList(v, args[1])
	switch {
	case !ok:
		return resp.AppendError(out, eval.ErrWrongType)
	case len(args) == 3 && l.Len() == 0:
		return eval.AppendNone(v, out)
	case len(args) == 3:
		undo, c := v.Savepoint(), eval.Collect(v, out)
		take(&l, left, count, c.Bulk)
		l.Save()
		if count > 0 {
			eval.NotifyRemoval(v, eval.ListEvent, popEvent(left), args[1], l.Len())
		}
		return c.EndRemoved(undo, len(out))
	case l.Len() == 0:
		return resp.AppendNull(out)
	}
	out = l.Pop(left, out, resp.AppendBulk[[]byte])
	l.Save()
	eval.NotifyRemoval(v, eval.ListEvent, popEvent(left), args[1], l.Len())
	return out
}

// take removes up to n elements at one end of a list, and calls fn for each before, until fn returns false.
func take(l *collection.List, left bool, n int, fn func(value []byte) bool) {
	n = min(n, l.Len())
	if left {
		i := 0
		l.Each(0, func(value []byte) bool {
			i++
			return i <= n && fn(value) && i < n
		})
		l.Remove(0, n)
		return
	}
	for i := range n {
		if !fn(l.Get(l.Len() - 1 - i)) {
			break
		}
	}
	l.Remove(l.Len()-n, n)
}

func evalLLen(_ eval.View, _ [][]byte, l collection.List, out []byte) []byte {
	return resp.AppendInt(out, int64(l.Len()))
}

// elementIndex converts an index that may count from the end, with -1 as the last element. ok is false if there is no such
// element.
func elementIndex(i int64, length int) (int, bool) {
	if i < 0 {
		i += int64(length)
	}
	return int(i), i >= 0 && i < int64(length)
}

func evalLIndex(v eval.View, args [][]byte, l collection.List, out []byte) []byte {
	if l.Len() == 0 {
		return resp.AppendNull(out)
	}
	n, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	i, ok := elementIndex(n, l.Len())
	if !ok {
		return resp.AppendNull(out)
	}
	return eval.AppendLong(v, out, l.Get(i))
}

func evalLSet(v eval.View, args [][]byte, l collection.List, out []byte) []byte {
	if l.Len() == 0 {
		return resp.AppendError(out, eval.ErrNoKey)
	}
	n, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	i, ok := elementIndex(n, l.Len())
	if !ok {
		return resp.AppendError(out, errIndex)
	}
	l.Set(i, args[3])
	l.Save()
	v.Notify(eval.ListEvent, "lset", args[1])
	return resp.AppendOK(out)
}

// parseRange parses the bounds of a range of indexes; see eval.ClampRange.
func parseRange(v eval.View, start, stop []byte, length int) (first, n int, ok bool) {
	from, okFrom := resp.ParseInt(start)
	to, okTo := resp.ParseInt(stop)
	if !okFrom || !okTo {
		return 0, 0, false
	}
	first, n = eval.ClampRange(v, from, to, length)
	return first, n, true
}

func evalLRange(v eval.View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	first, n, isRange := parseRange(v, args[2], args[3], l.Len())
	if !isRange {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	c := eval.Collect(v, out)
	if n > 0 {
		c.Reserve(n, l.MeanSize())
		l.Each(first, func(value []byte) bool { return c.Bulk(value) && c.N < n })
	}
	return eval.EndArray(&c)
}

func evalLTrim(v eval.View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	first, n, isRange := parseRange(v, args[2], args[3], l.Len())
	if !isRange {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	length := l.Len()
	if n == 0 {
		first = length
	}
	l.Remove(first+n, l.Len()-first-n)
	l.Remove(0, first)
	l.Save()
	if length > 0 {
		eval.NotifyRemoval(v, eval.ListEvent, "ltrim", args[1], l.Len())
	}
	return resp.AppendOK(out)
}

func evalLInsert(v eval.View, args [][]byte, out []byte) []byte {
	before := eval.EqualFold(args[2], "before")
	if !before && !eval.EqualFold(args[2], "after") {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if l.Len() == 0 {
		return resp.AppendInt(out, 0)
	}
	at, found := 0, false
	l.Each(0, func(value []byte) bool {
		found = bytes.Equal(value, args[3])
		at++
		return !found
	})
	if !found {
		return resp.AppendInt(out, -1)
	}
	if before {
		at--
	}
	l.Insert(at, args[4])
	l.Save()
	v.Notify(eval.ListEvent, "linsert", args[1])
	return resp.AppendInt(out, int64(l.Len()))
}

func evalLRem(v eval.View, args [][]byte, out []byte) []byte {
	count, isInt := resp.ParseInt(args[2])
	if !isInt {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	var matches []int
	fromEnd := count < 0 && v.Format().Has(format.ListsFromTheEnd)
	search(&l, args[3], fromEnd, 0, func(i int) bool {
		matches = append(matches, i)
		return int64(len(matches)) != count && (!fromEnd || -int64(len(matches)) != count)
	})
	if fromEnd {
		slices.Reverse(matches)
	} else if count < 0 && uint64(len(matches)) > uint64(-count) {
		matches = matches[len(matches)+int(count):]
	}
	for removed, at := range matches {
		l.Remove(at-removed, 1)
	}
	l.Save()
	if len(matches) > 0 {
		eval.NotifyRemoval(v, eval.ListEvent, "lrem", args[1], l.Len())
	}
	return resp.AppendInt(out, int64(len(matches)))
}

// parseEnd parses LEFT or RIGHT.
func parseEnd(word []byte) (left, ok bool) {
	left = eval.EqualFold(word, "left")
	return left, left || eval.EqualFold(word, "right")
}

func evalLMove(v eval.View, args [][]byte, out []byte) []byte {
	fromLeft, okFrom := parseEnd(args[3])
	toLeft, okTo := parseEnd(args[4])
	if !okFrom || !okTo {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	return moveElement(v, args[1], args[2], fromLeft, toLeft, out)
}

func evalRPopLPush(v eval.View, args [][]byte, out []byte) []byte {
	return moveElement(v, args[1], args[2], false, true, out)
}

// moveElement moves an element from one end of a list to an end of another list, or of the same one.
func moveElement(v eval.View, from, to []byte, fromLeft, toLeft bool, out []byte) []byte {
	source, ok := collection.OpenList(v, from)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if source.Len() == 0 {
		return resp.AppendNull(out)
	}
	if r, found := v.Get(to); found && r.Kind != record.List {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	var value []byte
	take(&source, fromLeft, 1, func(element []byte) bool {
		value = bytes.Clone(element)
		return true
	})
	if bytes.Equal(from, to) { // an empty list must not be deleted, because it would lose its expiry
		source.Insert(end(&source, toLeft), value)
		source.Save()
		v.Notify(eval.ListEvent, pushEvent(toLeft), to)
		v.Notify(eval.ListEvent, popEvent(fromLeft), from)
		return resp.AppendBulk(out, value)
	}
	source.Save()
	target, _ := collection.OpenList(v, to)
	target.Insert(end(&target, toLeft), value)
	target.Save()
	v.Notify(eval.ListEvent, pushEvent(toLeft), to)
	eval.NotifyRemoval(v, eval.ListEvent, popEvent(fromLeft), from, source.Len())
	return resp.AppendBulk(out, value)
}
