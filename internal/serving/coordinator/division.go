package coordinator

import (
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// division cuts divisible commands into commands on single keys, and joins their outputs again. It keeps their order, so the replies, the
// events and the history are those of a central batch.
type division struct {
	data *fetched
	// byPosition finds the parts faster than data does.
	byPosition []*part
	// order has the tablet of each command on a single key. Joining removes them from its front.
	order []*part

	writes   bool // a command may write
	spanning int  // commands with keys in several tablets

	events  statemachine.Events
	history []byte
}

// share is the state of a part in a divided batch.
type share struct {
	commands     []byte // for txn.Share.Commands
	count, bytes int    // of these commands
	outputs      codec.Reader
	tail         []byte // see txn.Finish.Tail
}

// cut divides the commands of items into shares, and returns about their size. If cached is set, they name their writers.
func (d *division) cut(items []item, cached bool) (bytes int) {
	d.byPosition, d.order = make([]*part, d.data.slots.Len()), make([]*part, 0, 2*len(items))
	for i := range items {
		bytes += d.place(&items[i])
	}
	memory := make([]byte, bytes)
	for _, p := range d.data.parts {
		p.share.commands, memory = memory[:0:p.share.bytes], memory[p.share.bytes:]
	}
	for i := range items {
		it := &items[i]
		parts, origin := it.parts, txn.Origin{RESP3: it.command.RESP3, Spans: len(it.parts) > 1 && txn.SpansKeys(it.command)}
		if slices.ContainsFunc(parts, func(p *part) bool { return p != parts[0] }) {
			d.spanning++
		}
		if cached {
			origin.Writer = it.request.id.Origin(0)
		}
		it.command.Each(func(s *eval.Spec, database uint8, args [][]byte) {
			for words := range slices.Chunk(args[1:], wordsOfKey(s, args)) {
				to := &parts[0].share
				to.commands, parts = txn.AppendShared(to.commands, origin, database, args[0], words), parts[1:]
			}
		})
	}
	return bytes
}

// place finds the tablet of each key of an item, and returns about the bytes that the item adds to their shares.
func (d *division) place(it *item) (bytes int) {
	const headBytes, lengthBytes = 12, 2
	first, slots := len(d.order), d.data.slots
	it.command.Each(func(s *eval.Spec, database uint8, args [][]byte) {
		key, _, _ := s.KeyRange(args)
		for words := range slices.Chunk(args[1:], wordsOfKey(s, args)) {
			t, size := slots.TabletOf(database, words[key-1]), headBytes+len(args[0])
			for _, w := range words {
				size += lengthBytes + len(w)
			}
			at, _ := slots.Index(t)
			if d.byPosition[at] == nil {
				d.byPosition[at] = d.data.part(t)
			}
			p := d.byPosition[at]
			p.share.count++
			p.share.bytes += size
			d.order, bytes = append(d.order, p), bytes+size
		}
	})
	it.parts, d.writes = d.order[first:], d.writes || it.command.Spec.IsWrite()
	return bytes
}

// wordsOfKey returns how many arguments of a command go with each of its keys.
func wordsOfKey(s *eval.Spec, args [][]byte) int {
	if s.Split == eval.None {
		return len(args) - 1
	}
	return s.Step
}

// join appends the reply to the next command that was cut. ok is false if only a central batch can tell the reply.
func (d *division) join(c *request.Command, out []byte) (_ []byte, ok bool) {
	if c.Spec.Flags&eval.Nested == 0 {
		return d.joinKeys(c, out)
	}
	t, _ := c.Transaction() // a damaged one is not divisible
	commands := t.Commands
	out = resp.AppendArray(out, len(commands))
	for i := range commands {
		start := len(out)
		if out, ok = d.joinKeys(&commands[i], out); !ok {
			return out, false
		}
		if c.RESP3 && resp.IsNullArray(out[start:]) {
			out = resp.AppendNull(out[:start])
		}
	}
	return out, true
}

// joinKeys is join for a command that is no transaction. An error for one of several keys would have to undo the others.
func (d *division) joinKeys(c *request.Command, out []byte) (_ []byte, ok bool) {
	keys := (len(c.Args) - 1) / wordsOfKey(c.Spec, c.Args)
	if keys == 1 {
		reply := d.next()
		return append(out, reply...), len(reply) > 0
	}
	switch c.Spec.Split {
	case eval.Sum:
		var sum int64
		for range keys {
			n, _, err := resp.IntAt(d.next())
			if err != nil {
				return out, false
			}
			sum += n
		}
		return resp.AppendInt(out, sum), true
	case eval.Gather:
		out = resp.AppendArray(out, keys)
		for range keys {
			n, element, err := resp.Elements(d.next())
			if err != nil || n != 1 {
				return out, false
			}
			out = append(out, element...)
		}
		return out, true
	}
	for range keys {
		if string(d.next()) != "+OK\r\n" {
			return out, false
		}
	}
	return resp.AppendOK(out), true
}

// next takes the output of the next command on a single key, and returns its reply. That is nil if the output is damaged.
func (d *division) next() []byte {
	r := &d.order[0].share.outputs
	o := txn.DecodeOutput(r)
	d.order, d.events, d.history = d.order[1:], append(d.events, o.Events...), append(d.history, o.History...)
	if r.Failed() {
		return nil
	}
	return o.Reply
}
