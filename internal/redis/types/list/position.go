package list

import (
	"bytes"
	"math"
	"slices"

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
	from, i := 0, 0
	if o.rank < 0 && o.maxLen > 0 { // only the end of the list counts
		from = int(max(int64(l.Len())-o.maxLen, 0))
	}
	skip := o.rank - 1
	l.Each(from, func(element []byte) bool {
		if bytes.Equal(element, value) {
			if o.rank < 0 || skip == 0 {
				v.Hold(matchBytes)
				matches = append(matches, from+i)
			} else {
				skip--
			}
		}
		i++
		return o.rank < 0 || (o.maxLen == 0 || int64(i) < o.maxLen) && (o.count == 0 || int64(len(matches)) < o.count)
	})
	if o.rank < 0 {
		slices.Reverse(matches)
		skip = -max(o.rank, -math.MaxInt64) - 1
		matches = matches[min(skip, int64(len(matches))):]
		if o.count > 0 {
			matches = matches[:min(o.count, int64(len(matches)))]
		}
	}
	return matches
}
