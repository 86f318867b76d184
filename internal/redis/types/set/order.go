package set

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Redis keeps a small set of integers as a sorted array, and programs have come to rely on this order of its replies.

// members calls fn for some members until fn returns false. They are valid during the call.
type members func(fn func(member []byte) bool)

// inOrder passes the members on to fn: in ascending order if they are at most compactSet integers, and otherwise as they come.
func inOrder(v eval.View, each members, fn func(member []byte) bool) {
	if !v.Format().Has(format.SortedIntegers) {
		each(fn)
		return
	}
	var held []int64
	release := func() bool {
		var text []byte
		return !slices.ContainsFunc(held, func(n int64) bool {
			start := len(text)
			text = strconv.AppendInt(text, n, 10)
			return !fn(text[start:len(text):len(text)])
		})
	}
	holding := true
	each(func(member []byte) bool {
		if !holding {
			return fn(member)
		}
		if n, ok := resp.ParseInt(member); ok && len(held) < compactSet {
			held = append(held, n)
			return true
		}
		holding = false
		return release() && fn(member)
	})
	if holding {
		slices.Sort(held)
		release()
	}
}

// Each calls fn for the members of a set, in the order of SMEMBERS, until fn returns false.
func Each(v eval.View, s *collection.Map, fn func(member []byte) bool) {
	inOrder(v, func(fn func(member []byte) bool) { s.Each(func(member, _ []byte) bool { return fn(member) }) }, fn)
}

// isCompact reports whether Redis would keep the set as an array of integers.
func isCompact(s *collection.Map) bool {
	compact := s.Len() <= compactSet
	if compact {
		s.Each(func(member, _ []byte) bool {
			_, compact = resp.ParseInt(member)
			return compact
		})
	}
	return compact
}
