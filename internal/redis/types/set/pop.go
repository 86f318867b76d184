package set

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// fewPopped is the number of members up to which SPOP removes one after the other. Each search steps over those removed before, so
// the time of many would grow with the square of their number.
const fewPopped = 128

func evalSPop(v eval.View, args [][]byte, out []byte) []byte {
	if len(args) > 3 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	count := int64(1)
	if len(args) == 3 {
		var ok bool
		count, ok = resp.ParseInt(args[2])
		if !ok || count < 0 {
			return resp.AppendError(out, eval.ErrPositive)
		}
	}
	s, ok := openSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if len(args) == 2 && s.Len() == 0 {
		return resp.AppendNull(out)
	}
	undo, c := v.Savepoint(), eval.Collect(v, out)
	if count > 0 && s.Len() > 0 {
		eval.NotifyRemoval(v, eval.SetEvent, "spop", args[1], max(s.Len()-int(min(count, eval.MaxCount)), 0))
	}
	if count < int64(s.Len()) && (count <= fewPopped || !v.Format().Has(format.BulkPops)) {
		popEach(v, &s, count, &c)
	} else {
		c = popTogether(v, s, count, c)
	}
	if c.Full {
		undo()
	}
	if len(args) == 2 {
		return c.Out
	}
	return endSet(&c)
}

// popTogether removes all members, or many. It takes the set and the collector as values, because it moves them to the heap.
func popTogether(v eval.View, s collection.Map, count int64, c eval.Collector) eval.Collector {
	if count < int64(s.Len()) {
		popMany(v, &s, count, &c)
		return c
	}
	Each(v, &s, func(member []byte) bool {
		s.Stamp(member)
		return c.Bulk(member)
	})
	v.Stamp(record.KeyEdited, s.Key(), nil)
	v.Delete(s.Key())
	return c
}

// popEach removes count members, each chosen after the removal of the one before.
func popEach(v eval.View, s *collection.Map, count int64, c *eval.Collector) {
	for range count {
		member, _ := s.Random(v.Random)
		if !c.Bulk(member) {
			break
		}
		s.Delete(member)
	}
	s.Save()
}

// popMany chooses count members of a large set, and then removes them. If fewer members remain than are removed, it stores
// those anew, so that later reads need not step over the others.
func popMany(v eval.View, s *collection.Map, count int64, c *eval.Collector) {
	var own eval.Copies
	var popped, kept [][]byte
	pop := func(member, _ []byte) bool {
		popped = append(popped, own.Add(member))
		return c.Bulk(member)
	}
	left := int64(s.Len())
	rebuilds := count > left/2
	if count < left/scanFrom {
		from := eval.Population{Length: s.Len(), Each: s.Each, Random: func() (member, _ []byte) { return s.Random(v.Random) }}
		(&eval.Sample{Count: count}).Distinct(v, from, pop)
	} else {
		s.Each(func(member, _ []byte) bool {
			chosen := int64(v.Random()%uint64(left)) < count-int64(len(popped))
			left--
			if !chosen && rebuilds {
				kept = append(kept, own.Add(member))
			}
			return (!chosen || pop(member, nil)) && left > 0
		})
	}
	switch {
	case c.Full:
		return
	case rebuilds:
		for _, member := range popped {
			s.Stamp(member)
		}
		s.Clear()
		s.Fill(len(kept), func(i int) []byte { return kept[i] }, func(int) []byte { return nil })
	default:
		for _, member := range popped {
			s.Delete(member)
		}
	}
	s.Save()
}

// scanFrom is the inverse of the part of a set from which reading all of it costs less than searching each random member.
const scanFrom = 10
