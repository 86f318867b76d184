package set

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

var onSet = eval.Opening(openSet)

func openSet(s collection.Store, key []byte) (collection.Map, bool) {
	return collection.OpenMap(s, key, record.Set)
}

func endSet(c *eval.Collector) []byte { return c.End(resp.AppendSet) }

func evalSAdd(v eval.View, args [][]byte, s collection.Map, out []byte) []byte {
	added, members := int64(0), args[2:]
	if s.Create(len(members), func(i int) []byte { return members[i] }, noValue) {
		added, members = int64(len(members)), nil
	}
	for _, member := range members {
		if _, has := s.Get(member); !has { // SADD of a present member changes nothing, also for WATCH
			s.Add(member, nil)
			added++
		} else {
			s.Stamp(member)
		}
	}
	s.Save()
	if added > 0 {
		v.Notify(eval.SetEvent, "sadd", args[1])
	}
	return resp.AppendInt(out, added)
}

func evalSRem(v eval.View, args [][]byte, s collection.Map, out []byte) []byte {
	removed := int64(0)
	for _, member := range args[2:] {
		if s.Delete(member) {
			removed++
		}
	}
	s.Save()
	if removed > 0 {
		eval.NotifyRemoval(v, eval.SetEvent, "srem", args[1], s.Len())
	}
	return resp.AppendInt(out, removed)
}

func evalSCard(_ eval.View, _ [][]byte, s collection.Map, out []byte) []byte {
	return resp.AppendInt(out, int64(s.Len()))
}

func evalSIsMember(_ eval.View, args [][]byte, s collection.Map, out []byte) []byte {
	_, found := s.Get(args[2])
	return appendMembership(out, found)
}

func evalSMIsMember(_ eval.View, args [][]byte, s collection.Map, out []byte) []byte {
	out = resp.AppendArray(out, len(args)-2)
	s.GetMany(args[2:], func(_ []byte, found bool) bool {
		out = appendMembership(out, found)
		return true
	})
	return out
}

func appendMembership(out []byte, found bool) []byte {
	if found {
		return resp.AppendInt(out, 1)
	}
	return resp.AppendInt(out, 0)
}

func evalSMembers(v eval.View, _ [][]byte, s collection.Map, out []byte) []byte {
	c := eval.Collect(v, out)
	Each(v, &s, c.Bulk)
	return endSet(&c)
}

func evalSMove(v eval.View, args [][]byte, from collection.Map, out []byte) []byte {
	if from.Len() == 0 {
		return resp.AppendInt(out, 0)
	}
	to, ok := openSet(v, args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if _, found := from.Get(args[3]); !found {
		return resp.AppendInt(out, 0)
	}
	if string(args[1]) != string(args[2]) {
		from.Delete(args[3])
		from.Save()
		eval.NotifyRemoval(v, eval.SetEvent, "srem", args[1], from.Len())
		if to.Put(args[3], nil) {
			to.Save()
			v.Notify(eval.SetEvent, "sadd", args[2])
		}
	}
	return resp.AppendInt(out, 1)
}

func evalSRandMember(v eval.View, args [][]byte, out []byte) []byte {
	c, problem := eval.ParseSample(v, args, "")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	s, ok := openSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	from := eval.Population{Length: s.Len(), Random: func() (_, _ []byte) { return s.Random(v.Random) }, Each: s.Each}
	if c.Count >= int64(s.Len()) {
		from.Each = func(fn func(member, _ []byte) bool) { Each(v, &s, func(member []byte) bool { return fn(member, nil) }) }
	}
	return c.Reply(v, out, from)
}

func evalSScan(v eval.View, args [][]byte, out []byte) []byte {
	m, ok := openSet(v, args[1])
	s, problem := eval.BeginScan(v, args, ok, m.Len())
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	s.WithoutValues = true
	if s.From == 0 && v.Format().Has(format.SortedIntegers) && isCompact(&m) {
		Each(v, &m, func(member []byte) bool { return s.Visit(0, member, nil) }) // with one position, all are in one reply
	} else {
		m.From(s.From, s.Visit)
	}
	return s.Reply(out)
}

// operation is an operation on several sets. each calls fn for the members of the result until fn returns false. They are
// valid during the call.
type operation func(sets []collection.Map, fn func(member []byte) bool)

// openSets opens sets. ok is false if a key holds another kind of value.
func openSets(v eval.View, keys [][]byte) (sets []collection.Map, ok bool) {
	v.Hold(len(keys) * collection.OpenBytes)
	sets = make([]collection.Map, len(keys))
	for i, key := range keys {
		sets[i], ok = openSet(v, key)
		if !ok {
			return nil, false
		}
		sets[i].Keep()
	}
	return sets, true
}

// combine replies with the result of an operation.
func combine(v eval.View, args [][]byte, o operation, out []byte) []byte {
	sets, ok := openSets(v, args[1:])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	c := eval.Collect(v, out)
	inOrder(v, func(fn func(member []byte) bool) { o(sets, fn) }, c.Bulk)
	return endSet(&c)
}

// stored is an operation whose result goes to a key.
type stored struct {
	each  operation
	event string
}

// combineInto stores the result of an operation at the first key, and replies with the number of its members.
func combineInto(v eval.View, args [][]byte, o stored, out []byte) []byte {
	sets, ok := openSets(v, args[2:])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	// The first key may be one of the sets, so it is replaced at the end.
	var members [][]byte
	var c eval.Copies
	size, most := 0, v.Memory().Reply
	o.each(sets, func(member []byte) bool {
		members = eval.AppendDoubling(members, c.Add(member))
		size += len(member) + eval.ElementCost
		return size <= most
	})
	if size > most {
		return resp.AppendError(out, eval.ResultTooLarge(v))
	}
	existed := eval.Remove(v, args[1])
	s, _ := openSet(v, args[1])
	s.Fill(len(members), func(i int) []byte { return members[i] }, noValue)
	s.Save()
	eval.NotifyStored(v, eval.SetEvent, o.event, args[1], len(members), existed)
	return resp.AppendInt(out, int64(len(members)))
}

func noValue(int) []byte { return nil }

func union(sets []collection.Map, fn func(member []byte) bool) {
	collection.Union(sets, func(member []byte, _ []collection.Value) bool { return fn(member) })
}

func intersect(sets []collection.Map, fn func(member []byte) bool) {
	smallest := 0
	for i := range sets {
		if sets[i].Len() < sets[smallest].Len() {
			smallest = i
		}
	}
	set := &sets[smallest]
	if set.Len() == 0 {
		return
	}
	var others []*collection.Finder
	for i := range sets {
		if i != smallest {
			others = append(others, set.Find(&sets[i], len(sets)-1))
		}
	}
	set.Each(func(member, _ []byte) bool {
		missing := slices.ContainsFunc(others, func(f *collection.Finder) bool { return !f.Has(member) })
		return missing || fn(member)
	})
}

func subtract(sets []collection.Map, fn func(member []byte) bool) {
	collection.Difference(sets, func(member, _ []byte) bool { return fn(member) })
}

// counted is an operation whose members are counted.
type counted struct {
	each operation
	// approx allows the option APPROX. The count is exact all the same, because that takes no more memory here.
	approx bool
}

// count replies with the number of members in the result of an operation.
func count(v eval.View, args [][]byte, o counted, out []byte) []byte {
	keys, ok := resp.ParseInt(args[1])
	switch {
	case !ok || keys < 1:
		return resp.AppendError(out, eval.ErrKeyCount)
	case keys > int64(len(args)-2):
		return resp.AppendError(out, "ERR Number of keys can't be greater than number of args")
	}
	limit := int64(0)
	for words := args[2+keys:]; len(words) > 0; words = words[1:] {
		if o.approx && eval.EqualFold(words[0], "approx") {
			continue
		}
		if len(words) == 1 || !eval.EqualFold(words[0], "limit") {
			return resp.AppendError(out, eval.ErrSyntax)
		}
		words = words[1:]
		limit, ok = resp.ParseInt(words[0])
		if !ok || limit < 0 {
			return resp.AppendError(out, eval.ErrLimitSign)
		}
	}
	sets, ok := openSets(v, args[2:2+keys])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	n := int64(0)
	o.each(sets, func([]byte) bool {
		n++
		return n != limit
	})
	return resp.AppendInt(out, n)
}
