package sim

import (
	"fmt"
	"strconv"

	"github.com/anishathalye/porcupine"

	"github.com/quorddb/quord/internal/base/format"
)

// Clients use hashes with some fields and sets with some members if Options.Collections is set; also sorted sets, lists and streams,
// which have files of their own. Their commands name the field or the member in op.part. A judge compares each reply with a sequential
// model, as for other keys.

// parts is the number of fields of a hash, and of members that a set may have.
const parts = 4

func (c *client) drawCollection(k *keyHistory, value func() string) op {
	n, part := c.chance.IntN(100), c.chance.IntN(parts)
	switch k.kind {
	case listed:
		return c.drawList(n, value)
	case sorted:
		return c.drawSortedSet(n, part)
	case document, filter, guarded:
		return c.drawOfFormat3(k.kind, n, part, value)
	case cuckoo, countMin, topK:
		return drawSketch(k.kind, n, part)
	case hashed:
		switch {
		case n < 35:
			return op{verb: hmget}
		case n < 75:
			return op{verb: hset, part: part, arg: value()}
		}
		return op{verb: hdel, part: part}
	case members:
		switch {
		case n < 30:
			return op{verb: smismember}
		case n < 65:
			return op{verb: sadd, part: part}
		}
		return op{verb: srem, part: part}
	}
	if n < 35 {
		return op{verb: xrange}
	}
	c.l.values++
	if !c.l.w.settings().Has(format.Streams3) {
		part = 0
	}
	return op{verb: xadd, part: part, arg: strconv.Itoa(c.l.values)}
}

// collectionCommand returns the command of an operation on a collection.
func (o *op) collectionCommand(key string) []string {
	part := strconv.Itoa(o.part)
	switch o.verb {
	case hmget:
		return allParts("HMGET", key)
	case hset:
		return []string{"HSET", key, part, o.arg}
	case hdel:
		return []string{"HDEL", key, part}
	case smismember:
		return allParts("SMISMEMBER", key)
	case sadd:
		return []string{"SADD", key, part}
	case srem:
		return []string{"SREM", key, part}
	case xadd:
		if o.part > 0 { // it is the producer
			return []string{"XADD", key, "IDMP", part, o.arg, "*", "v", o.arg}
		}
		return []string{"XADD", key, "*", "v", o.arg}
	}
	return []string{"XRANGE", key, "-", "+"}
}

func allParts(command, key string) []string {
	words := []string{command, key}
	for i := range parts {
		words = append(words, strconv.Itoa(i))
	}
	return words
}

// partState is the model's state of a hash: its values; or of a set, whose members have the value "".
type partState [parts]state

var collectionModel = porcupine.Model{
	Init: func() any { return partState{} },
	Step: func(before, input, _ any) (bool, any) {
		return steps(before.(partState), input.([]*op), stepCollection)
	},
}

func stepCollection(s partState, o *op) (bool, partState) {
	was := s[o.part].there
	number := func(changed bool) bool { // the reply counts the parts that were added or removed
		return !o.known || o.reply == ":1\r\n" && changed || o.reply == ":0\r\n" && !changed
	}
	switch o.verb {
	case hmget:
		want := fmt.Sprintf("*%d\r\n", parts)
		for _, f := range s {
			if f.there {
				want += fmt.Sprintf("$%d\r\n%s\r\n", len(f.value), f.value)
			} else {
				want += "_\r\n"
			}
		}
		return o.reply == want, s
	case smismember:
		want := fmt.Sprintf("*%d\r\n", parts)
		for _, m := range s {
			want += map[bool]string{true: ":1\r\n", false: ":0\r\n"}[m.there]
		}
		return o.reply == want, s
	case hset, sadd:
		s[o.part] = state{value: o.arg, there: true}
		return number(!was), s
	}
	s[o.part] = state{}
	return number(was), s
}
