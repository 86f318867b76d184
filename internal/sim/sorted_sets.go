package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// Clients use sorted sets with few members, so that they compete for them. Two of the members are so long that together they
// exceed a record: then the members have keys of their own (package collection).

var memberNames = [parts]string{"a", "b", "c" + strings.Repeat(".", 2100), "d" + strings.Repeat(".", 2100)}

func (c *client) drawSortedSet(n, part int) op {
	o := op{part: part, arg: strconv.Itoa(c.chance.IntN(9) - 3)}
	switch {
	case n < 20:
		return op{verb: zrange}
	case n < 50:
		o.verb = zadd
	case n < 75:
		o.verb = zincrby
	case n < 80:
		o.verb = zrem
	case n < 88:
		return op{verb: zpopmin}
	case n < 94:
		return op{verb: zpopmax}
	default:
		return op{verb: bzpopmin}
	}
	return o
}

// sortedSetCommand returns the command of an operation on a sorted set.
func (o *op) sortedSetCommand(key string) []string {
	member := memberNames[o.part]
	switch o.verb {
	case zadd:
		return []string{"ZADD", key, o.arg, member}
	case zincrby:
		return []string{"ZINCRBY", key, o.arg, member}
	case zrem:
		return []string{"ZREM", key, member}
	case zpopmin:
		return []string{"ZPOPMIN", key}
	case zpopmax:
		return []string{"ZPOPMAX", key}
	case bzpopmin:
		return []string{"BZPOPMIN", key, "0"}
	}
	return []string{"ZRANGE", key, "0", "-1", "WITHSCORES"}
}

// sortedSetState is the model's state of a sorted set: whether each member is there, and its score.
type sortedSetState [parts]struct {
	there bool
	score int
}

var sortedSetModel = porcupine.Model{
	Init: func() any { return sortedSetState{} },
	Step: func(before, input, _ any) (bool, any) {
		return steps(before.(sortedSetState), input.([]*op), stepSortedSet)
	},
}

func stepSortedSet(s sortedSetState, o *op) (bool, sortedSetState) {
	m, by := &s[o.part], 0
	if o.arg != "" {
		by, _ = strconv.Atoi(o.arg)
	}
	want := ""
	switch o.verb {
	case zadd:
		want = map[bool]string{true: ":0\r\n", false: ":1\r\n"}[m.there]
		m.there, m.score = true, by
	case zincrby:
		m.there, m.score = true, m.score+by
		want = fmt.Sprintf(",%d\r\n", m.score)
	case zrem:
		want = map[bool]string{true: ":1\r\n", false: ":0\r\n"}[m.there]
		*m = sortedSetState{}[0]
	case zrange:
		members := s.inOrder()
		want = fmt.Sprintf("*%d\r\n", 2*len(members))
		for _, i := range members {
			want += s.member(i)
		}
	default:
		members := s.inOrder()
		if len(members) == 0 {
			want = map[bool]string{true: noData, false: "*0\r\n"}[o.verb == bzpopmin]
			break
		}
		i := members[0]
		if o.verb == zpopmax {
			i = members[len(members)-1]
		}
		want = s.member(i)
		s[i] = sortedSetState{}[0]
		return !o.known || strings.HasSuffix(o.reply, "\r\n"+want), s // BZPOPMIN also returns the key
	}
	return !o.known || o.reply == want, s
}

// inOrder returns the indexes of the members by score, then by name.
func (s *sortedSetState) inOrder() (members []int) {
	for i := range s {
		if s[i].there {
			members = append(members, i)
		}
	}
	slices.SortStableFunc(members, func(a, b int) int { return cmp.Compare(s[a].score, s[b].score) })
	return members
}

// member returns a member and its score as a reply contains them.
func (s *sortedSetState) member(i int) string {
	return bulk(memberNames[i]) + fmt.Sprintf(",%d\r\n", s[i].score)
}
