package stream

import (
	"math"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// buildStreamPart is the NextPart of streams. within holds the number of the group from 1 on, or 0 for the entries; the number of its
// consumers in earlier parts; and the ID of the next entry or pending entry. After the groups it holds inProducers; see addProducers.
func buildStreamPart(v eval.View, key []byte, _ *record.Record, b *parts.Builder, within *[4]uint64) (last bool) {
	x, _, _ := collection.OpenStream(v, key)
	last = true
	if within[0] == 0 {
		x.Range(collection.StreamID{Time: within[2], Seq: within[3]}, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
			within[2], within[3] = id.Time, id.Seq
			if last = b.Fits(len(f)); last {
				b.Entry(id, f)
			}
			return last
		})
	}
	number := uint64(0)
	x.Groups(func(g collection.Group) {
		number++
		if !last || number < within[0] {
			return
		}
		if number > within[0] {
			*within = [4]uint64{number}
		}
		last = b.Fits(len(g.Name)) && addGroup(b, &g, within)
	})
	if last && x.Producers.Used() {
		last = addProducers(b, &x, within)
	}
	if last {
		b.Counters(parts.Counters{Last: x.Last, MaxDeleted: x.MaxDeleted, Added: x.Added})
	}
	return last
}

const inProducers = math.MaxUint64

// addProducers adds the idempotent producers from the cursor on, and reports whether all have fitted. The cursor has the ID of the next
// message, and the number of messages with this ID in earlier parts.
func addProducers(b *parts.Builder, x *collection.Stream, within *[4]uint64) (whole bool) {
	if within[0] != inProducers {
		*within = [4]uint64{inProducers}
		b.Producers(&x.Producers)
	}
	from, skip := collection.StreamID{Time: within[2], Seq: within[3]}, within[1]
	whole = true
	x.MessagesByAge(from, func(m collection.Message) bool {
		switch {
		case m.ID != from:
			from, *within = m.ID, [4]uint64{inProducers, 0, m.ID.Time, m.ID.Seq}
			skip = 0
		case skip > 0:
			skip--
			return true
		}
		if whole = b.Fits(len(m.Producer) + len(m.Name)); whole {
			b.Message(m)
			within[1]++
		}
		return whole
	})
	return whole
}

// addGroup adds a group from the cursor on, and reports whether all of it has fitted. Its first consumer or pending entry always does.
func addGroup(b *parts.Builder, g *collection.Group, within *[4]uint64) (whole bool) {
	b.Group(g)
	whole = true
	begun := b.Weight()
	takes := func(size int) bool {
		whole = whole && (b.Weight() == begun || b.Fits(size))
		return whole
	}
	number := uint64(0)
	g.Consumers(func(c collection.Consumer) {
		number++
		if number > within[1] && takes(len(c.Name)) {
			b.Consumer(&c)
			within[1]++
		}
	})
	if !whole {
		return false
	}
	g.Entries(collection.StreamID{Time: within[2], Seq: within[3]}, collection.LastStreamID, func(e collection.PendingEntry) bool {
		within[2], within[3] = e.ID.Time, e.ID.Seq
		if takes(len(e.Consumer)) {
			b.Pending(&e)
		}
		return whole
	})
	return whole
}

const errStreamOrder = "ERR the entries or the counters of the stream are out of order"

func addToStream(v eval.View, key []byte, p *parts.Part) (problem string) {
	x, _, ok := collection.OpenStream(v, key)
	if !ok {
		return eval.ErrWrongType
	}
	x.Create()
	for _, e := range p.Entries {
		if e.ID.Compare(x.Last) <= 0 {
			return errStreamOrder
		}
		x.Add(e.ID, e.Fields)
	}
	for i := range p.Groups {
		if !addToGroup(&x, &p.Groups[i]) {
			return errStreamOrder
		}
	}
	if d := p.Producers; d != nil {
		x.Configure(d.Settings())
		x.CountMessages(d.Added, d.Duplicates)
	}
	for _, m := range p.Messages {
		x.Remember(m)
	}
	if c := p.Counters; c != nil {
		if c.Last.Compare(x.Last) < 0 {
			return errStreamOrder
		}
		x.SetLast(c.Last, &c.Added, &c.MaxDeleted)
	}
	x.Save()
	return ""
}

// addToGroup adds consumers and pending entries to a group, which it creates if necessary. It returns false if an entry is pending
// already.
func addToGroup(x *collection.Stream, d *parts.Group) bool {
	g, exists := x.Group(d.Name)
	if !exists {
		x.CreateGroup(d.Name, d.Last, d.Read)
		g, _ = x.Group(d.Name) // it exists now
	}
	for _, given := range d.Consumers {
		c, _ := g.Consumer(given.Name)
		c.SeenAt, c.ActiveAt = given.SeenAt, given.ActiveAt
		g.SaveConsumer(&c)
	}
	for i := range d.Pending {
		e := &d.Pending[i]
		if _, pending := g.Entry(e.ID); pending {
			return false
		}
		if e.Released {
			g.AddReleased(e.ID, e.Deliveries, e.Turn)
			continue
		}
		c, _ := g.Consumer(e.Consumer)
		c.Pending++
		g.SaveConsumer(&c)
		g.SavePending(e, nil)
		g.Pending++
	}
	g.Save()
	return true
}
