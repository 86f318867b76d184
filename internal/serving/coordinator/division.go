package coordinator

import (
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
	commands []byte // for txn.Share.Commands
	count    int
	outputs  codec.Reader
}

// inner returns the commands of a transaction. ok is false for another command.
func inner(c *request.Command) (commands []request.Command, ok bool) {
	if c.Spec.Flags&eval.Nested == 0 {
		return nil, false
	}
	t, _ := c.Transaction() // a damaged one is not divisible
	return t.Commands, true
}

// cut adds the command of an item to the shares. writer is that of txn.Origin.
func (d *division) cut(it *item, writer uint64) {
	c, first, slots := it.command, len(d.order), d.data.slots
	origin := txn.Origin{RESP3: c.RESP3, Writer: writer}
	c.EachKey(func(database uint8, key []byte) bool {
		t := slots.TabletOf(database, key)
		at, _ := slots.Index(t)
		if d.byPosition[at] == nil {
			d.byPosition[at] = d.data.part(t)
		}
		d.order = append(d.order, d.byPosition[at])
		origin.Spans = origin.Spans || d.byPosition[at] != d.order[first]
		return true
	})
	it.parts, d.writes = d.order[first:], d.writes || c.Spec.IsWrite()
	if origin.Spans {
		d.spanning++
	}
	parts := it.parts
	c.Each(func(s *eval.Spec, database uint8, args [][]byte) {
		words := wordsOfKey(s, args)
		for rest := args[1:]; len(rest) > 0; rest, parts = rest[words:], parts[1:] {
			to := &parts[0].share
			to.commands = txn.AppendShared(to.commands, origin, database, args[0], rest[:words])
			to.count++
		}
	})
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
	commands, nested := inner(c)
	if !nested {
		return d.joinKeys(c, out)
	}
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
