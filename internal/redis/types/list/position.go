package list

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// listPosition holds the options of LPOS.
type listPosition struct {
	rank    int64 // of the first match that counts; negative: from the end
	count   int64 // maximum number of matches; 0: all
	counted bool  // COUNT was given, so the reply is an array
	maxLen  int64 // maximum number of elements to compare; 0: all
}

func parseListPosition(words [][]byte) (o listPosition, problem string) {
	o.rank, o.count = 1, 1
	for ; len(words) > 0; words = words[2:] {
		if len(words) == 1 {
			return o, eval.ErrSyntax
		}
		var to *int64
		switch {
		case eval.EqualFold(words[0], "rank"):
			to = &o.rank
		case eval.EqualFold(words[0], "count"):
			to, o.counted = &o.count, true
		case eval.EqualFold(words[0], "maxlen"):
			to = &o.maxLen
		default:
			return o, eval.ErrSyntax
		}
		n, ok := resp.ParseInt(words[1])
		if !ok && to == &o.rank {
			return o, eval.ErrNotInteger
		}
		if !ok {
			n = -1 // gives the same error
		}
		*to = n
		switch {
		case o.rank == 0:
			return o, "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list"
		case o.count < 0:
			return o, "ERR COUNT can't be negative"
		case o.maxLen < 0:
			return o, "ERR MAXLEN can't be negative"
		}
	}
	return o, ""
}

func evalLPos(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseListPosition(args[3:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	l, ok := collection.OpenList(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	matches := o.find(v, &l, args[2])
	if !o.counted {
		if len(matches) == 0 {
			return resp.AppendNull(out)
		}
		return resp.AppendInt(out, int64(matches[0]))
	}
	out = resp.AppendArray(out, len(matches))
	for _, i := range matches {
		out = resp.AppendInt(out, int64(i))
	}
	return out
}

// matchBytes is the memory for the index of a match. It is part of the format.
const matchBytes = 8

// find returns the indexes of the matches.
func (o *listPosition) find(v eval.View, l *collection.List, value []byte) (matches []int) {
	skip := o.rank - 1
	if o.rank < 0 {
		skip = -(o.rank + 1)
	}
	if o.rank < 0 && !v.Format().Has(format.ListsFromTheEnd) {
		matches = o.allInEnd(v, l, value)
		slices.Reverse(matches)
		matches = matches[min(skip, int64(len(matches))):]
		if o.count > 0 {
			matches = matches[:min(o.count, int64(len(matches)))]
		}
		return matches
	}
	search(l, value, o.rank < 0, o.maxLen, func(i int) bool {
		if skip > 0 {
			skip--
			return true
		}
		v.Hold(matchBytes)
		matches = append(matches, i)
		return int64(len(matches)) != o.count
	})
	return matches
}

// allInEnd returns the indexes of all matches among the last maxLen elements, in ascending order.
func (o *listPosition) allInEnd(v eval.View, l *collection.List, value []byte) (matches []int) {
	i := 0
	if o.maxLen > 0 {
		i = int(max(int64(l.Len())-o.maxLen, 0))
	}
	l.Each(i, func(element []byte) bool {
		if bytes.Equal(element, value) {
			v.Hold(matchBytes)
			matches = append(matches, i)
		}
		i++
		return true
	})
	return matches
}

// search calls found with the index of each element that equals value, until found returns false. It compares at most maxLen elements;
// 0 means all.
func search(l *collection.List, value []byte, fromEnd bool, maxLen int64, found func(index int) bool) {
	i, step := -1, 1
	if fromEnd {
		i, step = l.Len(), -1
	}
	compare := func(element []byte) bool {
		i, maxLen = i+step, maxLen-1
		return (!bytes.Equal(element, value) || found(i)) && maxLen != 0
	}
	if fromEnd {
		l.EachFromEnd(compare)
	} else {
		l.Each(0, compare)
	}
}
