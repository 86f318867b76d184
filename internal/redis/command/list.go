package command

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errPositive = "ERR value is out of range, must be positive"
	errIndex    = "ERR index out of range"
)

// appendNone appends the null that stands for an array.
func appendNone(v View, out []byte) []byte {
	if v.RESP3() {
		return resp.AppendNull(out)
	}
	return resp.AppendNullArray(out)
}

func evalLPush(v View, args [][]byte, out []byte) []byte { return push(v, args, true, true, out) }

func evalRPush(v View, args [][]byte, out []byte) []byte { return push(v, args, false, true, out) }

func evalLPushX(v View, args [][]byte, out []byte) []byte { return push(v, args, true, false, out) }

func evalRPushX(v View, args [][]byte, out []byte) []byte { return push(v, args, false, false, out) }

// push adds elements at one end of a list. If create is false, the list must exist.
func push(v View, args [][]byte, left, create bool, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if l.Len() == 0 && !create {
		return resp.AppendInt(out, 0)
	}
	for _, value := range args[2:] {
		l.Insert(end(&l, left), value)
	}
	l.Save()
	v.Notify(ListEvent, pushEvent(left), args[1])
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

func evalLPop(v View, args [][]byte, out []byte) []byte { return pop(v, "lpop", args, true, out) }

func evalRPop(v View, args [][]byte, out []byte) []byte { return pop(v, "rpop", args, false, out) }

// pop removes one element at one end of a list, or several with a count.
func pop(v View, name string, args [][]byte, left bool, out []byte) []byte {
	if len(args) > 3 {
		return resp.AppendError(out, wrongArity(name))
	}
	count := 1
	if len(args) == 3 {
		n, ok := resp.ParseInt(args[2])
		if !ok || n < 0 {
			return resp.AppendError(out, errPositive)
		}
		count = int(min(n, maxCount))
	}
	l, ok := collection.OpenList(v, args[1])
	switch {
	case !ok:
		return resp.AppendError(out, errWrongType)
	case len(args) == 3 && l.Len() == 0:
		return appendNone(v, out)
	case len(args) == 3:
		undo, c := v.Savepoint(), collect(out)
		take(&l, left, count, c.bulk)
		l.Save()
		if count > 0 {
			notifyRemoval(v, ListEvent, popEvent(left), args[1], l.Len())
		}
		return c.endRemoved(undo, len(out))
	case l.Len() == 0:
		return resp.AppendNull(out)
	}
	take(&l, left, 1, func(value []byte) bool {
		out = resp.AppendBulk(out, value)
		return true
	})
	l.Save()
	notifyRemoval(v, ListEvent, popEvent(left), args[1], l.Len())
	return out
}

// maxCount is larger than any collection.
const maxCount = 1 << 40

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

func evalLLen(v View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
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

func evalLIndex(v View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if l.Len() == 0 {
		return resp.AppendNull(out)
	}
	n, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	i, ok := elementIndex(n, l.Len())
	if !ok {
		return resp.AppendNull(out)
	}
	return appendLong(v, out, l.Get(i))
}

func evalLSet(v View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if l.Len() == 0 {
		return resp.AppendError(out, errNoKey)
	}
	n, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	i, ok := elementIndex(n, l.Len())
	if !ok {
		return resp.AppendError(out, errIndex)
	}
	l.Set(i, args[3])
	l.Save()
	v.Notify(ListEvent, "lset", args[1])
	return resp.AppendOK(out)
}

// parseRange parses the bounds of a range of indexes; see clampRange.
func parseRange(v View, start, stop []byte, length int) (first, n int, ok bool) {
	from, okFrom := resp.ParseInt(start)
	to, okTo := resp.ParseInt(stop)
	if !okFrom || !okTo {
		return 0, 0, false
	}
	first, n = clampRange(v, from, to, length)
	return first, n, true
}

// clampRange converts a range of indexes, both of which may count from the end, to the first index and the number of
// elements.
func clampRange(v View, from, to int64, length int) (first, n int) {
	if from < 0 {
		from = max(from+int64(length), 0)
	}
	if to < 0 {
		to += int64(length)
	}
	if v.Format().Has(format.ExtremeRanges) {
		to = max(to, -1)
	}
	to = min(to, int64(length)-1)
	return int(min(from, int64(length))), int(max(to-from+1, 0))
}

func evalLRange(v View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	first, n, isRange := parseRange(v, args[2], args[3], l.Len())
	if !isRange {
		return resp.AppendError(out, errNotInteger)
	}
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	c := collect(out)
	if n > 0 {
		c.reserve(n, l.MeanSize())
		l.Each(first, func(value []byte) bool { return c.bulk(value) && c.n < n })
	}
	return endArray(&c)
}

func evalLTrim(v View, args [][]byte, out []byte) []byte {
	l, ok := collection.OpenList(v, args[1])
	first, n, isRange := parseRange(v, args[2], args[3], l.Len())
	if !isRange {
		return resp.AppendError(out, errNotInteger)
	}
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	length := l.Len()
	if n == 0 {
		first = length
	}
	l.Remove(first+n, l.Len()-first-n)
	l.Remove(0, first)
	l.Save()
	if length > 0 {
		notifyRemoval(v, ListEvent, "ltrim", args[1], l.Len())
	}
	return resp.AppendOK(out)
}

func evalLInsert(v View, args [][]byte, out []byte) []byte {
	before := equalFold(args[2], "before")
	if !before && !equalFold(args[2], "after") {
		return resp.AppendError(out, errSyntax)
	}
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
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
	v.Notify(ListEvent, "linsert", args[1])
	return resp.AppendInt(out, int64(l.Len()))
}

func evalLRem(v View, args [][]byte, out []byte) []byte {
	count, isInt := resp.ParseInt(args[2])
	if !isInt {
		return resp.AppendError(out, errNotInteger)
	}
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	var matches []int
	i := 0
	l.Each(0, func(value []byte) bool {
		if bytes.Equal(value, args[3]) {
			matches = append(matches, i)
		}
		i++
		return count <= 0 || int64(len(matches)) < count
	})
	if count < 0 && uint64(len(matches)) > uint64(-count) {
		matches = matches[len(matches)+int(count):]
	}
	for removed, at := range matches {
		l.Remove(at-removed, 1)
	}
	l.Save()
	if len(matches) > 0 {
		notifyRemoval(v, ListEvent, "lrem", args[1], l.Len())
	}
	return resp.AppendInt(out, int64(len(matches)))
}

// parseEnd parses LEFT or RIGHT.
func parseEnd(word []byte) (left, ok bool) {
	left = equalFold(word, "left")
	return left, left || equalFold(word, "right")
}

func evalLMove(v View, args [][]byte, out []byte) []byte {
	fromLeft, okFrom := parseEnd(args[3])
	toLeft, okTo := parseEnd(args[4])
	if !okFrom || !okTo {
		return resp.AppendError(out, errSyntax)
	}
	return moveElement(v, args[1], args[2], fromLeft, toLeft, out)
}

func evalRPopLPush(v View, args [][]byte, out []byte) []byte {
	return moveElement(v, args[1], args[2], false, true, out)
}

// moveElement moves an element from one end of a list to an end of another list, or of the same one.
func moveElement(v View, from, to []byte, fromLeft, toLeft bool, out []byte) []byte {
	source, ok := collection.OpenList(v, from)
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if source.Len() == 0 {
		return resp.AppendNull(out)
	}
	if r, found := v.Get(to); found && r.Kind != record.List {
		return resp.AppendError(out, errWrongType)
	}
	var value []byte
	take(&source, fromLeft, 1, func(element []byte) bool {
		value = bytes.Clone(element)
		return true
	})
	if bytes.Equal(from, to) { // an empty list must not be deleted, because it would lose its expiry
		source.Insert(end(&source, toLeft), value)
		source.Save()
		v.Notify(ListEvent, pushEvent(toLeft), to)
		v.Notify(ListEvent, popEvent(fromLeft), from)
		return resp.AppendBulk(out, value)
	}
	source.Save()
	target, _ := collection.OpenList(v, to)
	target.Insert(end(&target, toLeft), value)
	target.Save()
	v.Notify(ListEvent, pushEvent(toLeft), to)
	notifyRemoval(v, ListEvent, popEvent(fromLeft), from, source.Len())
	return resp.AppendBulk(out, value)
}
