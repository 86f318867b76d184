package recorder

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// asSent records the write itself. A record has no protocol and no user, so the write must have the same effect for every client.
func (c *call) asSent() {
	size := len(c.commands)
	for _, arg := range c.args { // a script may pass one long string many times
		size += len(arg)
	}
	c.view.Memory().Need(size)
	s := c.spec
	if s.Container != nil {
		s = s.Container
	}
	c.add(s.Name, c.args[1:]...)
}

// expiry records the expiry that the key has now.
func (c *call) expiry() {
	switch k := &c.changes[len(c.changes)-1]; {
	case k.deleted:
		c.add("DEL", k.key)
	case k.record.ExpireAt == 0:
		c.add("PERSIST", k.key)
	default:
		c.add("PEXPIREAT", k.key, number(k.record.ExpireAt))
	}
}

// maxRenamed is the size of the largest value that is recorded anew under its new name.
const maxRenamed = 1 << 20

// renamed records RENAME as DEL and the new value, because a reader with a pattern may not have the old key. It stays a RENAME if the
// value is large, which takes no time to get another key, or if the commands might exceed their bound. The payload of a sketch may be
// much larger than what is stored.
func (c *call) renamed() {
	small, isStream := false, false
	c.inspect(c.database, func(v eval.View) {
		r, found := v.Get(c.args[2])
		isStream = r.Kind == record.Stream
		small = !found || sizeOf(&r) <= maxRenamed && sketch.Named(r.Kind.String()) == nil
	})
	switch {
	case !small || len(c.commands) >= (c.start+c.most)/2:
		c.add("RENAME", c.args[1], c.args[2])
	case isStream && c.view.Format().Has(format.CountedMemory):
		c.streamRenamed()
	default:
		c.newValues()
	}
}

// streamRenamed records RENAME of a stream with few entries. Only its payload tells how large its groups are.
func (c *call) streamRenamed() {
	before, most := c.Mark(), c.most
	c.most = min(most, len(c.commands)+2*maxRenamed)
	c.newValues()
	c.most = most
	if c.lost {
		c.Rollback(before)
		c.add("RENAME", c.args[1], c.args[2])
	}
}

// parsedReply returns the reply of the write. Only some levels of aggregates have their elements, because the fields of a stream
// would take ten times their size.
func (c *call) parsedReply(levels int) resp.Value {
	v, _ := outline(c.reply, levels)
	return v
}

func outline(b []byte, levels int) (v resp.Value, rest []byte) {
	t, err := resp.Next(b)
	if err == nil && t.N > 0 && levels == 0 {
		t.N = 0
		t.Size, err = resp.Len(b)
	}
	if err != nil {
		panic(err) // the evaluation has built it
	}
	v, rest = resp.Value{Kind: t.Kind, Text: t.Text, Elems: make([]resp.Value, max(t.N, 0))}, b[t.Size:]
	for i := range v.Elems {
		v.Elems[i], rest = outline(rest, levels-1)
	}
	return v, rest
}

// poppedOne returns the form of a write that takes an element from the first of its keys that has one.
func poppedOne(name string) form {
	return form{after: func(c *call) { c.add(name, c.changes[0].key) }}
}

// poppedSeveral returns the form of LMPOP or ZMPOP, whose arguments end with the end of the collection and perhaps with a count. near is
// the word for the end at which atNear pops.
func poppedSeveral(near, atNear, atFar string) form {
	return form{after: func(c *call) {
		end, name := len(c.args)-1, atFar
		if _, counted := resp.ParseInt(c.args[end]); counted {
			end -= 2
		}
		if eval.EqualFold(c.args[end], near) {
			name = atNear
		}
		c.add(name, c.changes[0].key, number(int64(len(c.parsedReply(2).Elems[1].Elems))))
	}}
}

// ends returns the commands for the two ends in the arguments of LMOVE or LMOVEM.
func (c *call) ends() (pop, push string) {
	pop, push = "RPOP", "RPUSH"
	if eval.EqualFold(c.args[3], "left") {
		pop = "LPOP"
	}
	if eval.EqualFold(c.args[4], "left") {
		push = "LPUSH"
	}
	return pop, push
}

// elementMoved records LMOVE.
func (c *call) elementMoved() { c.moveElement(c.ends()) }

// elementsMoved records LMOVEM like moveElement. But at one end of one list, the pop has to come first. It may delete the list, so the
// expiry follows.
func (c *call) elementsMoved() {
	pop, push := c.ends()
	n, rest, _ := resp.Elements(c.reply) // the evaluation has built it
	values := make([][]byte, n)
	for i := range values {
		values[i], rest, _ = resp.BulkAt(rest) // as above
	}
	if push == "LPUSH" {
		slices.Reverse(values)
	}
	inPlace := bytes.Equal(c.args[1], c.args[2]) && bytes.EqualFold(c.args[3], c.args[4])
	if inPlace {
		c.add(pop, c.args[1], number(int64(n)))
	}
	for some := range slices.Chunk(values, maxListed) {
		c.emitList(c.database, push, c.args[2:3], some)
	}
	if inPlace {
		c.expiry()
	} else {
		c.add(pop, c.args[1], number(int64(n)))
	}
}

// moveElement records the push first, so that a list which rotates its only element keeps its expiry.
func (c *call) moveElement(pop, push string) {
	c.add(push, c.args[2], c.parsedReply(0).Text)
	c.add(pop, c.args[1])
}

// membersPopped records SPOP.
func (c *call) membersPopped() {
	reply := c.parsedReply(1)
	if len(c.args) == 2 {
		c.add("SREM", c.args[1], reply.Text)
	}
	for some := range slices.Chunk(reply.Elems, maxListed) {
		members := make([][]byte, len(some))
		for i := range some {
			members[i] = some[i].Text
		}
		c.emitList(c.database, "SREM", c.args[1:2], members)
	}
}

// maxListed bounds the elements in one rewritten command, because a server bounds the arguments of a request.
const maxListed = 4096

// memberMoved records SMOVE.
func (c *call) memberMoved() {
	if !bytes.Equal(c.args[1], c.args[2]) {
		c.add("SREM", c.args[1], c.args[3])
		c.add("SADD", c.args[2], c.args[3])
	}
}

// documentsSet records JSON.MSET.
func (c *call) documentsSet() {
	for triple := range slices.Chunk(c.args[1:], 3) {
		c.add("JSON.SET", triple...)
	}
}

// arrayPopped records JSON.ARRPOP without FORMAT, which only shapes the reply, and is an error in RESP2.
func (c *call) arrayPopped() {
	hasFormat := func(words [][]byte) bool { return len(words) > 1 && eval.EqualFold(words[0], "format") }
	words := c.args[2:]
	if hasFormat(words) {
		words = slices.Clone(words[2:])
	}
	if hasFormat(words) { // a legacy path, which its dot keeps from being taken for the option
		words[0] = slices.Concat(word("."), words[0])
	}
	c.add("JSON.ARRPOP", slices.Concat(c.args[1:2], words)...)
}

// countLeaves notes the size of the ledger with the key of the write.
func (c *call) countLeaves() {
	c.inspect(c.database, func(eval.View) {
		if l, _ := c.view.(command.LedgerKeeper).Ledger(c.args[1]); l != nil { //nolint:forcetypeassert // the views of tablets are
			c.count = l.Size()
		}
	})
}

// leavesAdded records the new leaves of a ledger as a restore stores them, because they have the time of the write.
func (c *call) leavesAdded() {
	c.inspect(c.database, func(eval.View) {
		l, _ := c.view.(command.LedgerKeeper).Ledger(c.args[1]) //nolint:forcetypeassert // as in countLeaves
		for n := c.count; n < l.Size(); n++ {
			leaf := l.Leaf(n)
			if leaf == nil { // it is damaged
				c.lost = true
				return
			}
			if n == 0 {
				c.add("QUORD.LEDGER", word("ADD"), word(l.Prefix), word(l.ID.String()))
			}
			c.add("QUORD.LEAF", word(l.Prefix), leaf.Encode(), l.Value(n))
		}
	})
}
