package zset

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// scoredSet is an operand of ZUNION, ZINTER and ZDIFF: a sorted set, or a set whose members have the score 1.
type scoredSet struct {
	members collection.Map
	plain   bool // every member has the score 1
	weight  float64
}

func openScoredSet(v eval.View, key []byte) (s scoredSet, ok bool) {
	sorted, ok := collection.OpenSortedSet(v, key)
	if ok {
		return scoredSet{members: sorted.Members(), weight: 1}, true
	}
	plain, ok := collection.OpenMap(v, key, record.Set)
	return scoredSet{members: plain, plain: true, weight: 1}, ok
}

// score returns the score of a member that has a value in members.
func (s *scoredSet) score(value []byte) float64 {
	if s.plain {
		return 1
	}
	return collection.DecodeScore(value)
}

// weighted returns the score of a member, multiplied by the weight. The conversion makes all processors round the product before it is
// added.
func (s *scoredSet) weighted(value []byte) float64 { return number(float64(s.score(value) * s.weight)) }

// scoredOperation holds the arguments of ZUNION, ZINTER and ZDIFF, and of their variants that store or count the result.
type scoredOperation struct {
	sets       []scoredSet
	aggregate  func(a, b float64) float64
	counts     bool // AGGREGATE COUNT: the scores do not matter
	withScores bool
	limit      int // 0: none
}

// scoredForm is a variant of an operation.
type scoredForm uint8

const (
	replied scoredForm = iota
	stored
	counted
)

// parseScored parses the arguments from the number of keys on, and opens the sets. name is that of the command.
func parseScored(v eval.View, name string, form scoredForm, weighted bool, words [][]byte) (o scoredOperation, problem string) {
	o.aggregate = add
	n, ok := resp.ParseInt(words[0])
	switch {
	case !ok:
		return o, eval.ErrNotInteger
	case n < 1:
		return o, fmt.Sprintf("ERR at least 1 input key is needed for '%s' command", name)
	case n > int64(len(words)-1):
		return o, eval.ErrSyntax
	}
	v.Hold(int(n) * collection.OpenBytes)
	o.sets = make([]scoredSet, 0, n)
	for _, key := range words[1 : n+1] {
		s, ok := openScoredSet(v, key)
		if !ok {
			return o, eval.ErrWrongType
		}
		s.members.Keep()
		o.sets = append(o.sets, s)
	}
	for words = words[n+1:]; len(words) > 0; {
		used := 0
		used, problem = o.parseOption(v.Format(), form, weighted, words)
		if problem != "" {
			return o, problem
		}
		words = words[used:]
	}
	for i := range o.sets {
		o.sets[i].plain = o.sets[i].plain || o.counts
	}
	return o, ""
}

// aggregatesCount returns the OptionFormat of a command that has the number of its keys at a position.
func aggregatesCount(at int) func(args [][]byte) format.Number {
	return eval.OptionOf(format.SortedSets3, func(args [][]byte) bool {
		keys, _ := resp.ParseInt(args[at])
		for i := at + 1 + int(min(max(keys, 0), int64(len(args)))); i+1 < len(args); i++ {
			if eval.EqualFold(args[i], "aggregate") && eval.EqualFold(args[i+1], "count") {
				return true
			}
		}
		return false
	})
}

// parseOption parses the option at the beginning of words, and returns how many words it has.
func (o *scoredOperation) parseOption(f format.Number, form scoredForm, weighted bool, words [][]byte) (used int, problem string) {
	weighted = weighted && form != counted
	switch {
	case weighted && eval.EqualFold(words[0], "weights") && len(words) > len(o.sets):
		for i := range o.sets {
			w, ok := eval.ParseScore(words[i+1])
			if !ok {
				return 0, "ERR weight value is not a float"
			}
			o.sets[i].weight = w
		}
		return 1 + len(o.sets), ""
	case weighted && eval.EqualFold(words[0], "aggregate") && len(words) > 1:
		o.counts = eval.EqualFold(words[1], "count") && f.Has(format.SortedSets3)
		switch {
		case eval.EqualFold(words[1], "sum"), o.counts:
			o.aggregate = add
		case eval.EqualFold(words[1], "min"):
			o.aggregate = math.Min
		case eval.EqualFold(words[1], "max"):
			o.aggregate = math.Max
		default:
			return 0, eval.ErrSyntax
		}
		return 2, ""
	case form == replied && eval.EqualFold(words[0], "withscores"):
		o.withScores = true
		return 1, ""
	case form == counted && eval.EqualFold(words[0], "limit") && len(words) > 1:
		n, ok := resp.ParseInt(words[1])
		if !ok || n < 0 {
			return 0, eval.ErrLimitSign
		}
		o.limit = int(min(n, eval.MaxCount))
		return 2, ""
	}
	return 0, eval.ErrSyntax
}

// add adds two scores. Redis defines the sum of the two infinities as 0.
func add(a, b float64) float64 { return number(a + b) }

func number(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

// bySize sorts the sets, the smallest first.
func (o *scoredOperation) bySize() {
	slices.SortStableFunc(o.sets, func(a, b scoredSet) int { return cmp.Compare(a.members.Len(), b.members.Len()) })
}

// maps returns the members of all sets.
func (o *scoredOperation) maps() []collection.Map {
	maps := make([]collection.Map, len(o.sets))
	for i := range maps {
		maps[i] = o.sets[i].members
	}
	return maps
}

// union calls fn for each member of any set, until fn returns false.
func (o *scoredOperation) union(fn func(member []byte, score float64) bool) {
	o.bySize()
	collection.Union(o.maps(), func(member []byte, values []collection.Value) bool {
		total := o.sets[values[0].Map].weighted(values[0].Value)
		for _, v := range values[1:] {
			total = o.aggregate(total, o.sets[v.Map].weighted(v.Value))
		}
		return fn(member, total)
	})
}

// intersect calls fn for each member of all sets, until fn returns false.
func (o *scoredOperation) intersect(fn func(member []byte, score float64) bool) {
	o.bySize()
	smallest := &o.sets[0]
	if smallest.members.Len() == 0 {
		return
	}
	others := make([]*collection.Finder, len(o.sets)-1)
	for i := range others {
		others[i] = smallest.members.Find(&o.sets[i+1].members, len(others))
	}
	smallest.members.Each(func(member, value []byte) bool {
		total := smallest.weighted(value)
		for i, other := range others {
			value, found := other.Get(member)
			if !found {
				return true
			}
			total = o.aggregate(total, o.sets[i+1].weighted(value))
		}
		return fn(member, total)
	})
}

// subtract calls fn for each member of the first set that no other has, until fn returns false.
func (o *scoredOperation) subtract(fn func(member []byte, score float64) bool) {
	collection.Difference(o.maps(), func(member, value []byte) bool { return fn(member, o.sets[0].score(value)) })
}

// scoredMembers is a result that is to be stored.
type scoredMembers struct {
	list   []collection.Scored
	copies eval.Copies
	size   int
	most   int // the bound of size
}

// add adds a member. It returns false if the result has become too long.
func (s *scoredMembers) add(member []byte, score float64) bool {
	s.list = eval.AppendDoubling(s.list, collection.Scored{Member: s.copies.Add(member), Score: score})
	s.size += len(member) + eval.ElementCost
	return s.size <= s.most
}

// store replaces the value of key by the members, and replies with their number.
func (s *scoredMembers) store(v eval.View, name string, key, out []byte) []byte {
	if s.size > s.most {
		return resp.AppendError(out, eval.ResultTooLarge(v))
	}
	existed := eval.Remove(v, key)
	z, _ := collection.OpenSortedSet(v, key)
	z.Fill(s.list)
	z.Save()
	eval.NotifyStored(v, eval.SortedSetEvent, name, key, len(s.list), existed)
	return resp.AppendInt(out, int64(len(s.list)))
}

// operationOf selects an operation.
type operationOf func(o *scoredOperation) func(fn func(member []byte, score float64) bool)

func unionOf(o *scoredOperation) func(fn func(member []byte, score float64) bool) { return o.union }

func intersectionOf(o *scoredOperation) func(fn func(member []byte, score float64) bool) {
	return o.intersect
}

func differenceOf(o *scoredOperation) func(fn func(member []byte, score float64) bool) {
	return o.subtract
}

// combineScored returns the evaluation of a command that replies with the result of an operation.
func combineScored(name string, operation operationOf, weighted bool) eval.Func {
	return func(v eval.View, args [][]byte, out []byte) []byte {
		o, problem := parseScored(v, name, replied, weighted, args[1:])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		result := scoredMembers{most: v.Memory().Reply}
		operation(&o)(result.add)
		if result.size > result.most {
			return resp.AppendError(out, eval.ResultTooLarge(v))
		}
		slices.SortFunc(result.list, func(a, b collection.Scored) int {
			if a.Score != b.Score {
				return cmp.Compare(a.Score, b.Score)
			}
			return bytes.Compare(a.Member, b.Member)
		})
		c := eval.Collect(v, out)
		for _, m := range result.list {
			if !c.Scored(m.Member, m.Score, o.withScores, o.withScores && v.RESP3()) {
				break
			}
		}
		return eval.EndArray(&c)
	}
}

// combineScoredInto returns the evaluation of a command that stores the result of an operation.
func combineScoredInto(name string, operation operationOf, weighted bool) eval.Func {
	return func(v eval.View, args [][]byte, out []byte) []byte {
		o, problem := parseScored(v, name, stored, weighted, args[2:])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		result := scoredMembers{most: v.Memory().Reply}
		operation(&o)(result.add)
		return result.store(v, name, args[1], out)
	}
}

func evalZInterCard(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseScored(v, "zintercard", counted, true, args[1:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	n := 0
	o.intersect(func([]byte, float64) bool {
		n++
		return n != o.limit
	})
	return resp.AppendInt(out, int64(n))
}
