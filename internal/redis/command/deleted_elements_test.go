package command_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/record"
)

// graveyard is a View that counts the deleted elements that scans pass over, as a real store does until it has compacted them away.
type graveyard struct {
	*memview.View
	deleted []string // in ascending order
	passed  int
}

func (g *graveyard) Elements(e record.Elements) collection.Elements {
	return graves{g.View.Elements(e), g}
}

type graves struct {
	collection.Elements
	yard *graveyard
}

func (g graves) Delete(key []byte) {
	g.Elements.Delete(key)
	if i, found := slices.BinarySearch(g.yard.deleted, string(key)); !found {
		g.yard.deleted = slices.Insert(g.yard.deleted, i, string(key))
	}
}

func (g graves) Scan(lower, upper []byte, fn func(key, value []byte) bool) {
	from, _ := slices.BinarySearch(g.yard.deleted, string(lower))
	pass := func(to []byte) {
		end, _ := slices.BinarySearch(g.yard.deleted, string(to))
		g.yard.passed += max(end-from, 0)
		from = max(from, end)
	}
	more := true
	g.Elements.Scan(lower, upper, func(key, value []byte) bool {
		pass(key)
		more = fn(key, value)
		return more
	})
	if more && upper != nil {
		pass(upper)
	}
}

func (g graves) Descend(lower, upper []byte, fn func(key, value []byte) bool) {
	to, _ := slices.BinarySearch(g.yard.deleted, string(upper))
	pass := func(from []byte) {
		end, _ := slices.BinarySearch(g.yard.deleted, string(from))
		g.yard.passed += max(to-end, 0)
		to = min(to, end)
	}
	more := true
	g.Elements.Descend(lower, upper, func(key, value []byte) bool {
		pass(key)
		more = fn(key, value)
		return more
	})
	if more {
		pass(lower)
	}
}

// A queue that takes its first or last elements again and again does not pass over those that it took before. Otherwise each command would
// take longer than the one before. This is about collections of format 1: paged ones read no ranges of the store.
func TestQueuesPassOverNoDeletedElements(t *testing.T) {
	const length, taken = 1000, 500
	for name, take := range map[string]func(v *graveyard, i int){
		"ZPOPMIN": func(v *graveyard, _ int) { run(v, words("ZPOPMIN z")) },
		"ZREM": func(v *graveyard, i int) {
			run(v, words("ZRANGE z 0 0"))
			run(v, words(fmt.Sprint("ZREM z ", i)))
		},
		"ZPOPMAX": func(v *graveyard, _ int) { run(v, words("ZPOPMAX z")) },
		"ZREM of the last": func(v *graveyard, i int) {
			run(v, words("ZREVRANGE z 0 0"))
			run(v, words(fmt.Sprint("ZREM z ", length-1-i)))
		},
		"ZREMRANGEBYRANK": func(v *graveyard, _ int) {
			run(v, words("ZRANGE z -1 -1"))
			run(v, words("ZREMRANGEBYRANK z -1 -1"))
		},
		"XADD": func(v *graveyard, i int) { run(v, words(fmt.Sprintf("XADD s MAXLEN %d %d-1 f v", length, length+i))) },
		"XDEL": func(v *graveyard, i int) {
			run(v, words("XREAD COUNT 1 STREAMS s 0"))
			run(v, words(fmt.Sprintf("XDEL s %d-1", i)))
		},
	} {
		v := &graveyard{View: &memview.View{Rules: format.Oldest}}
		for i := range length {
			run(v, words(fmt.Sprintf("ZADD z %d %d", i, i)))
			run(v, words(fmt.Sprintf("XADD s %d-1 f v", i)))
		}
		for i := range taken {
			take(v, i)
		}
		if len(v.deleted) < taken {
			t.Errorf("%s: %d elements were deleted, the test checks nothing", name, len(v.deleted))
		}
		if v.passed > 4*taken {
			t.Errorf("%s: %d commands passed over %d deleted elements", name, taken, v.passed)
		}
	}
}
