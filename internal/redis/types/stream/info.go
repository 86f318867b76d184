package stream

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// streamFullCount is how many entries XINFO STREAM FULL returns if there is no COUNT.
const streamFullCount = 10

func evalXInfoStream(v eval.View, args [][]byte, out []byte) []byte {
	x, problem := openExisting(v, args[2])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	count, full := int64(streamFullCount), len(args) > 3
	switch {
	case !full:
	case !eval.EqualFold(args[3], "full"), len(args) != 4 && (len(args) != 6 || !eval.EqualFold(args[4], "count")):
		return resp.AppendError(out, fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s'. Try XINFO HELP.", args[1]))
	case len(args) == 6:
		var ok bool
		if count, ok = resp.ParseInt(args[5]); !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
		if count < 0 {
			count = streamFullCount
		}
	}
	r := infoReply{Collector: eval.Collect(v, out)}
	r.SharesBound = v.Format().Has(format.CountedMemory)
	r.number("length", int64(x.Length))
	// Quord has no radix tree. These are the numbers of a tree that holds each entry in a node of its own.
	r.number("radix-tree-keys", int64(x.Length))
	r.number("radix-tree-nodes", int64(x.Length)+1)
	r.id("last-generated-id", x.Last)
	r.id("max-deleted-entry-id", x.MaxDeleted)
	r.number("entries-added", int64(x.Added))
	first, _ := x.First()
	r.id("recorded-first-entry-id", first)
	r.producers(&x.Producers)
	if full {
		r.entries(&x, count)
		r.groups(&x, count)
		return r.EndPairs()
	}
	groups := int64(0)
	x.Groups(func(collection.Group) { groups++ })
	r.number("groups", groups)
	r.edge("first-entry", x.Range)
	r.edge("last-entry", x.RangeDown)
	return r.EndPairs()
}

// infoReply builds the replies to XINFO: maps of names and values.
type infoReply struct{ eval.Collector }

func (r *infoReply) name(name string) {
	r.Out = resp.AppendBulk(r.Out, name)
	r.N += 2
}

func (r *infoReply) number(name string, n int64) {
	r.name(name)
	r.Out = resp.AppendInt(r.Out, n)
}

// count adds a number, which is null if it is unknown.
func (r *infoReply) count(name string, n int64, known bool) {
	if known {
		r.number(name, n)
		return
	}
	r.name(name)
	r.Out = resp.AppendNull(r.Out)
}

func (r *infoReply) id(name string, id collection.StreamID) {
	r.name(name)
	r.Out = appendID(r.Out, id)
}

// producers adds the state of the idempotent producers, but only if the stream has used them: older clients refuse a reply with a
// field that they do not know.
func (r *infoReply) producers(p *collection.Producers) {
	if !p.Used() {
		return
	}
	seconds, each := p.Settings()
	r.number("idmp-duration", int64(seconds))
	r.number("idmp-maxsize", int64(each))
	r.number("pids-tracked", int64(p.Count))
	r.number("iids-tracked", int64(p.Messages))
	r.number("iids-added", int64(p.Added))
	r.number("iids-duplicates", int64(p.Duplicates))
}

// edge adds the first entry of a range.
func (r *infoReply) edge(name string, scan func(from, to collection.StreamID, fn func(collection.StreamID, collection.Fields) bool)) {
	r.name(name)
	found := false
	scan(collection.StreamID{}, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
		r.Out, found = appendEntry(r.Out, id, f), true
		return false
	})
	if !found {
		r.Out = resp.AppendNull(r.Out)
	}
}

// list adds an array. fill appends its elements.
func (r *infoReply) list(name string, fill func(c *eval.Collector)) {
	r.name(name)
	c := r.Inner()
	fill(&c)
	r.Full = r.Full || c.Full
	r.Out = c.End(resp.AppendArray)
}

// entries adds the oldest entries: up to count, or all if it is 0.
func (r *infoReply) entries(x *collection.Stream, count int64) {
	r.list("entries", func(c *eval.Collector) {
		x.Range(collection.StreamID{}, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
			return addEntry(c, id, f) && int64(c.N) != count
		})
	})
}

// groups adds the consumer groups with their consumers and up to count pending entries of each.
func (r *infoReply) groups(x *collection.Stream, count int64) {
	r.list("groups", func(c *eval.Collector) {
		x.Groups(func(g collection.Group) {
			m := infoReply{Collector: c.Inner()}
			m.name("name")
			m.Out = resp.AppendBulk(m.Out, g.Name)
			m.position(x, &g)
			m.number("pel-count", int64(g.Pending))
			if g.Released > 0 { // see infoReply.producers
				m.number("nacked-count", int64(g.Released))
			}
			m.pending("pending", count, true, func(fn func(collection.PendingEntry) bool) {
				g.Entries(collection.StreamID{}, collection.LastStreamID, fn)
			})
			m.consumers(&g, count)
			addMap(c, &m)
		})
	})
}

// addMap adds a map to an array.
func addMap(c *eval.Collector, m *infoReply) {
	c.Out = m.Out
	m.Full = m.Full || c.TooLong()
	c.Full = c.Full || m.Full
	c.Out = m.EndPairs()
	if c.Full { // the reply is an error, but the caller cannot end its scan
		c.Out = c.Out[:c.Start]
	}
	c.N++
}

// position adds how far a group has read.
func (r *infoReply) position(x *collection.Stream, g *collection.Group) {
	r.id("last-delivered-id", g.Last)
	r.count("entries-read", g.Read, g.Read >= 0)
	unread, known := lag(x, g)
	r.count("lag", unread, known)
}

// pending adds pending entries: up to count, or all if it is 0.
func (r *infoReply) pending(name string, count int64, withConsumer bool, scan func(fn func(collection.PendingEntry) bool)) {
	r.list(name, func(c *eval.Collector) {
		scan(func(p collection.PendingEntry) bool {
			if withConsumer {
				c.Out = resp.AppendBulk(appendID(resp.AppendArray(c.Out, 4), p.ID), p.Consumer)
			} else {
				c.Out = appendID(resp.AppendArray(c.Out, 3), p.ID)
			}
			c.Out = resp.AppendInt(resp.AppendInt(c.Out, p.DeliveredAt), int64(p.Deliveries))
			c.N++
			c.Full = c.TooLong()
			return int64(c.N) != count && !c.Full
		})
	})
}

func (r *infoReply) consumers(g *collection.Group, count int64) {
	r.list("consumers", func(c *eval.Collector) {
		g.Consumers(func(consumer collection.Consumer) {
			m := infoReply{Collector: c.Inner()}
			m.name("name")
			m.Out = resp.AppendBulk(m.Out, consumer.Name)
			m.number("seen-time", consumer.SeenAt)
			m.number("active-time", consumer.ActiveAt)
			m.number("pel-count", int64(consumer.Pending))
			m.pending("pending", count, false, func(fn func(collection.PendingEntry) bool) {
				g.ConsumerEntries(consumer.Name, collection.StreamID{}, collection.LastStreamID, fn)
			})
			addMap(c, &m)
		})
	})
}

func evalXInfoGroups(v eval.View, args [][]byte, out []byte) []byte {
	x, problem := openExisting(v, args[2])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	c := eval.Collect(v, out)
	x.Groups(func(g collection.Group) {
		consumers := int64(0)
		g.Consumers(func(collection.Consumer) { consumers++ })
		m := infoReply{Collector: c.Inner()}
		m.name("name")
		m.Out = resp.AppendBulk(m.Out, g.Name)
		m.number("consumers", consumers)
		m.number("pending", int64(g.Pending))
		m.position(&x, &g)
		addMap(&c, &m)
	})
	return eval.EndArray(&c)
}

func evalXInfoConsumers(v eval.View, args [][]byte, out []byte) []byte {
	x, problem := openExisting(v, args[2])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	g, found := x.Group(args[3])
	if !found {
		return resp.AppendError(out, errNoGroup(args[2], args[3]))
	}
	c := eval.Collect(v, out)
	g.Consumers(func(consumer collection.Consumer) {
		m := infoReply{Collector: c.Inner()}
		m.name("name")
		m.Out = resp.AppendBulk(m.Out, consumer.Name)
		m.number("pending", int64(consumer.Pending))
		m.number("idle", max(v.Now()-consumer.SeenAt, 0))
		inactive := int64(-1)
		if consumer.ActiveAt >= 0 {
			inactive = max(v.Now()-consumer.ActiveAt, 0)
		}
		m.number("inactive", inactive)
		addMap(&c, &m)
	})
	return eval.EndArray(&c)
}
