package recorder

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/stream"
)

// withStream calls fn with the stream at a key of the write's database, if there is one.
func (c *call) withStream(key []byte, fn func(x *collection.Stream)) {
	c.inspect(c.database, func(v eval.View) {
		if x, found, ok := collection.OpenStream(v, key); found && ok {
			fn(&x)
		}
	})
}

// countDuplicates notes how many duplicates the stream of XADD has ever got.
func (c *call) countDuplicates() {
	c.withStream(c.args[1], func(x *collection.Stream) { c.count = int64(x.Producers.Duplicates) })
}

// entryAdded records XADD with the ID of the entry, and with the length that trimming has left. A duplicate of a message leaves nothing.
func (c *call) entryAdded() {
	key, a := c.args[1], stream.AdditionOf(c.args)
	c.withStream(key, func(x *collection.Stream) {
		if int64(x.Producers.Duplicates) != c.count {
			return
		}
		words, id := [][]byte{key}, x.Last.AppendText(nil)
		if a.Trims {
			words = append(append(words, a.Policy...), word("MAXLEN"), number(int64(x.Length)))
		}
		c.emitList(c.database, "XADD", append(words, id), a.Fields)
		if a.Message.Producer == nil {
			return
		}
		if _, kept := x.Get(x.Last); kept {
			c.add("XIDMPRECORD", key, a.Message.Producer, a.Message.Name, id)
		}
	})
}

// trimmed records XTRIM with the length that it has left, because servers differ in what ~ leaves.
func (c *call) trimmed() {
	c.withStream(c.args[1], func(x *collection.Stream) {
		c.emitList(c.database, "XTRIM", [][]byte{c.args[1], word("MAXLEN"), number(int64(x.Length))}, stream.TrimPolicy(c.args))
	})
}

// groupBefore is the state of a consumer and its group before a write.
type groupBefore struct {
	key, group, consumer []byte
	last                 collection.StreamID
	read                 int64
	hadConsumer          bool
}

func (c *call) beforeRead() {
	group, consumer, keys := stream.ReadersOf(c.args)
	for _, key := range keys {
		c.noteGroup(key, group, consumer)
	}
}

func (c *call) beforeClaim() { c.noteGroup(c.args[1], c.args[2], c.args[3]) }

func (c *call) noteGroup(key, group, consumer []byte) {
	c.withStream(key, func(x *collection.Stream) {
		if g, found := x.Group(group); found {
			_, had := g.Consumer(consumer)
			c.groups = append(c.groups, groupBefore{key, group, consumer, g.Last, g.Read, had})
		}
	})
}

// entriesRead records XREADGROUP. Its reply has the entries of each key, as a map or as pairs.
func (c *call) entriesRead() {
	levels := 4
	if c.reply[0] == '%' {
		levels = 3
	}
	reply, delivered := c.parsedReply(levels), map[string][]resp.Value{}
	pairs := reply.Elems
	if reply.Kind != '%' {
		pairs = nil
		for _, pair := range reply.Elems {
			pairs = append(pairs, pair.Elems...)
		}
	}
	for pair := range slices.Chunk(pairs, 2) {
		key := string(pair[0].Text)
		delivered[key] = append(delivered[key], pair[1].Elems...)
	}
	for i := range c.groups {
		b := &c.groups[i]
		c.groupChanged(b, delivered[string(b.key)], nil)
		delete(delivered, string(b.key)) // a key may be named twice
	}
}

// claimed records XCLAIM, which drops those of its pending entries that the stream no longer has.
func (c *call) claimed() {
	named := c.args[5:]
	if end := slices.IndexFunc(named, func(w []byte) bool { _, _, ok := collection.ParseStreamID(w, 0); return !ok }); end >= 0 {
		named = named[:end]
	}
	c.groupChanged(&c.groups[0], c.parsedReply(2).Elems, named)
}

// autoClaimed records XAUTOCLAIM. Its reply has a cursor, the entries, and the IDs that it has dropped.
func (c *call) autoClaimed() {
	reply := c.parsedReply(3)
	var dropped [][]byte
	for _, id := range reply.Elems[2].Elems {
		dropped = append(dropped, id.Text)
	}
	c.groupChanged(&c.groups[0], reply.Elems[1].Elems, dropped)
}

// groupChanged records what a write has done to a group. delivered has the entries or IDs of its reply. It may have dropped the pending
// entries with the IDs in dropped. The time at which the consumer was seen is left out, so a poll that finds nothing leaves nothing.
func (c *call) groupChanged(b *groupBefore, delivered []resp.Value, dropped [][]byte) {
	c.withStream(b.key, func(x *collection.Stream) {
		g, _ := x.Group(b.group)
		if _, has := g.Consumer(b.consumer); has && !b.hadConsumer {
			c.add("XGROUP", word("CREATECONSUMER"), b.key, b.group, b.consumer)
		}
		var pending []collection.PendingEntry
		for _, e := range delivered {
			if len(e.Elems) > 0 {
				e = e.Elems[0]
			}
			id, _, _ := collection.ParseStreamID(e.Text, 0)
			_, exists := x.Get(id) // otherwise the write has not changed it, and XCLAIM would drop it
			if p, found := g.Entry(id); found && exists && p.OwnedBy(b.consumer) {
				pending = append(pending, p)
			}
		}
		c.setPending(b, pending)
		dropped = slices.DeleteFunc(slices.Clone(dropped), func(text []byte) bool {
			id, _, _ := collection.ParseStreamID(text, 0)
			_, exists := x.Get(id)
			return exists
		})
		for ids := range slices.Chunk(dropped, maxListed) {
			c.emitList(c.database, "XACK", [][]byte{b.key, b.group}, ids)
		}
		if g.Last != b.last || g.Read != b.read {
			c.add("XGROUP", word("SETID"), b.key, b.group, g.Last.AppendText(nil), word("ENTRIESREAD"), number(g.Read))
		}
	})
}

// setPending records pending entries of a consumer, with one command for each run that has the same time and count of deliveries.
func (c *call) setPending(b *groupBefore, pending []collection.PendingEntry) {
	for len(pending) > 0 {
		first, words := pending[0], [][]byte(nil)
		for ; len(pending) > 0 && len(words) < maxListed && pending[0].DeliveredAt == first.DeliveredAt && pending[0].Deliveries == first.Deliveries; pending = pending[1:] {
			words = append(words, pending[0].ID.AppendText(nil))
		}
		words = append(words, word("TIME"), number(first.DeliveredAt), word("RETRYCOUNT"), strconv.AppendUint(nil, first.Deliveries, 10), word("FORCE"), word("JUSTID"))
		c.emitList(c.database, "XCLAIM", [][]byte{b.key, b.group, b.consumer, word("0")}, words)
	}
}
