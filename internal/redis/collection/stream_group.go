package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
)

// Group is a consumer group of a stream. An entry that was delivered to a consumer is pending until it is acknowledged.
//
// A group has a number, which no other group of the stream ever has. Its elements, with numbers as uvarint:
//
//	'g'  name                                number, Last (16 bytes), Read (varint), Pending, [Released, turns, indexed (16)]
//	'c'  number  name of a consumer          Consumer.SeenAt, Consumer.ActiveAt (8 bytes each), Consumer.Pending
//	'p'  number  ID (16)                     a pending entry: PendingEntry.DeliveredAt (8), [turn], Deliveries, name of the consumer
//	'o'  number  name of a consumer (length, bytes)  ID (16)   the same by consumer, unless it is released; no value
//	't'  number  0 if released, else 1  DeliveredAt (8)  Turn (8)  ID (16)   the same by time, see Group.Index; no value
//
// The parts in brackets exist from format.Streams3 on. A turn is 0x80 0x00, which is no uvarint of an older format, and a uvarint:
// twice PendingEntry.Turn, and 1 more if the entry is released.
type Group struct {
	stream *Stream
	Name   []byte
	// Last is the ID of the last delivered entry.
	Last StreamID
	// Read is the number of entries up to Last, or -1 if it is unknown.
	Read int64
	// Pending is the number of pending entries.
	Pending uint64
	// Released is the number of pending entries that have no consumer.
	Released uint64

	number uint64
	turns  uint64 // the latest PendingEntry.Turn
	// indexed is the ID up to which the pending entries are also stored by time. It is zero if none is.
	indexed StreamID
}

const (
	groupElement    = 'g'
	consumerElement = 'c'
	pendingElement  = 'p'
	ownerElement    = 'o'
	timeElement     = 't'

	turnMark = "\x80\x00"
)

// Consumer is a consumer of a group.
type Consumer struct {
	Name []byte
	// SeenAt is when the consumer was last used, in milliseconds since 1970.
	SeenAt int64
	// ActiveAt is when an entry became pending for the consumer, or -1 if none ever did.
	ActiveAt int64
	// Pending is the number of its pending entries.
	Pending uint64
}

// PendingEntry is an entry that was delivered and not acknowledged.
type PendingEntry struct {
	ID       StreamID
	Consumer []byte
	// DeliveredAt is the time of the last delivery, in milliseconds since 1970.
	DeliveredAt int64
	Deliveries  uint64
	// Released is set if the consumer has given the entry back. It has no Consumer then, and DeliveredAt is 0.
	Released bool
	// Turn orders the deliveries and releases of a group within a millisecond. It is 0 if an older format has stored the entry.
	Turn uint64
}

// OwnedBy reports whether the entry is pending for a consumer. The name of a consumer may be empty.
func (p *PendingEntry) OwnedBy(consumer []byte) bool {
	return !p.Released && bytes.Equal(p.Consumer, consumer)
}

// IdleFor reports whether some milliseconds have passed at the time now since the last delivery. A released entry is idle for any time.
func (p *PendingEntry) IdleFor(millis, now int64) bool {
	return p.Released || now-p.DeliveredAt >= millis
}

// Group returns a group of the stream.
func (x *Stream) Group(name []byte) (g Group, ok bool) {
	if x.large == nil {
		return Group{}, false
	}
	b, ok := x.large.Get(append([]byte{groupElement}, name...))
	if !ok {
		return Group{}, false
	}
	return x.decodeGroup(name, b), true
}

func (x *Stream) decodeGroup(name, b []byte) Group {
	r := codec.NewReader(b)
	g := Group{stream: x, Name: bytes.Clone(name), number: r.Uvarint()}
	g.Last, g.Read, g.Pending = decodeStreamID(r.Bytes(16)), r.Varint(), r.Uvarint()
	if g.Read < -1 && x.Format().Has(format.GroupLags) { // it has overflowed in an earlier format, or in Redis
		g.Read = -1
	}
	if len(r.Rest()) > 0 {
		g.Released, g.turns, g.indexed = r.Uvarint(), r.Uvarint(), decodeStreamID(r.Bytes(16))
	}
	return g
}

// Groups calls fn for each group, in the order of their names.
func (x *Stream) Groups(fn func(g Group)) {
	if x.large != nil {
		x.large.Scan([]byte{groupElement}, []byte{groupElement + 1}, func(k, v []byte) bool { fn(x.decodeGroup(k[1:], v)); return true })
	}
}

// CreateGroup creates a group, which must not exist, in a stream that exists.
func (x *Stream) CreateGroup(name []byte, last StreamID, read int64) {
	x.groups++
	x.changed = true
	g := Group{stream: x, Name: name, Last: last, Read: read, number: x.groups}
	g.Save()
}

// Save stores the fields of the group.
func (g *Group) Save() {
	b := g.Last.append(binary.AppendUvarint(nil, g.number))
	b = binary.AppendUvarint(binary.AppendVarint(b, g.Read), g.Pending)
	if g.turns > 0 || !g.indexed.IsZero() {
		b = g.indexed.append(binary.AppendUvarint(binary.AppendUvarint(b, g.Released), g.turns))
	}
	g.stream.large.Put(append([]byte{groupElement}, g.Name...), b)
	g.stream.changed = true
}

// Destroy deletes the group.
func (g *Group) Destroy() {
	g.stream.large.Delete(append([]byte{groupElement}, g.Name...))
	kinds := []byte{consumerElement, pendingElement, ownerElement}
	if !g.indexed.IsZero() {
		kinds = append(kinds, timeElement)
	}
	for _, kind := range kinds {
		lower := g.key(kind)
		g.stream.large.DeleteRange(lower, after(lower))
	}
	g.stream.changed = true
}

// key returns the beginning of the keys of the group's elements of a kind.
func (g *Group) key(kind byte) []byte { return binary.AppendUvarint([]byte{kind}, g.number) }

// after returns the end of the keys with a prefix, which does not consist of 0xff only.
func after(prefix []byte) []byte {
	end := bytes.Clone(prefix)
	for i := len(end) - 1; ; i-- {
		end[i]++
		if end[i] != 0 {
			return end[:i+1]
		}
	}
}

// Consumer returns a consumer. If there is none, ok is false, and SaveConsumer creates it.
func (g *Group) Consumer(name []byte) (c Consumer, ok bool) {
	b, ok := g.stream.large.Get(append(g.key(consumerElement), name...))
	if !ok {
		return Consumer{Name: name, ActiveAt: -1}, false
	}
	return decodeConsumer(name, b), true
}

func decodeConsumer(name, b []byte) Consumer {
	r := codec.NewReader(b)
	return Consumer{Name: bytes.Clone(name), SeenAt: int64(r.Uint64()), ActiveAt: int64(r.Uint64()), Pending: r.Uvarint()}
}

// Consumers calls fn for each consumer, in the order of their names.
func (g *Group) Consumers(fn func(c Consumer)) {
	lower := g.key(consumerElement)
	g.stream.large.Scan(lower, after(lower), func(k, v []byte) bool { fn(decodeConsumer(k[len(lower):], v)); return true })
}

// SaveConsumer stores a consumer.
func (g *Group) SaveConsumer(c *Consumer) {
	b := binary.BigEndian.AppendUint64(nil, uint64(c.SeenAt))
	b = binary.BigEndian.AppendUint64(b, uint64(c.ActiveAt))
	g.stream.large.Put(append(g.key(consumerElement), c.Name...), binary.AppendUvarint(b, c.Pending))
	g.stream.changed = true
}

// DeleteConsumer deletes a consumer with its pending entries, and returns their number. The caller saves the group.
func (g *Group) DeleteConsumer(c *Consumer) uint64 {
	var owned []PendingEntry
	g.ConsumerEntries(c.Name, StreamID{}, LastStreamID, func(p PendingEntry) bool {
		p.Consumer = c.Name // instead of a copy for each
		owned = append(owned, p)
		return true
	})
	for i := range owned {
		g.drop(&owned[i])
	}
	g.Pending -= uint64(len(owned))
	g.stream.large.Delete(append(g.key(consumerElement), c.Name...))
	g.stream.changed = true
	return uint64(len(owned))
}

func (g *Group) pendingKey(id StreamID) []byte { return id.append(g.key(pendingElement)) }

func (g *Group) ownerKey(consumer []byte, id StreamID) []byte {
	return id.append(codec.AppendBlob(g.key(ownerElement), consumer))
}

// Entry returns a pending entry.
func (g *Group) Entry(id StreamID) (p PendingEntry, ok bool) {
	b, ok := g.stream.large.Get(g.pendingKey(id))
	return decodePending(id, b), ok
}

func decodePending(id StreamID, b []byte) PendingEntry {
	r := codec.NewReader(b)
	p := PendingEntry{ID: id, DeliveredAt: int64(r.Uint64())}
	if bytes.HasPrefix(r.Rest(), []byte(turnMark)) {
		r.Bytes(uint64(len(turnMark)))
		n := r.Uvarint()
		p.Turn, p.Released = n>>1, n&1 == 1
	}
	p.Deliveries = r.Uvarint()
	p.Consumer = bytes.Clone(r.Rest())
	return p
}

// Entries calls fn for the pending entries from an ID up to and including another one, until fn returns false.
func (g *Group) Entries(from, to StreamID, fn func(p PendingEntry) bool) {
	if from.Compare(to) > 0 {
		return
	}
	prefix := len(g.key(pendingElement))
	g.stream.large.Scan(g.pendingKey(from), append(g.pendingKey(to), 0), func(k, v []byte) bool {
		return fn(decodePending(decodeStreamID(k[prefix:]), v))
	})
}

// ConsumerEntries is like Entries for one consumer.
func (g *Group) ConsumerEntries(consumer []byte, from, to StreamID, fn func(p PendingEntry) bool) {
	if from.Compare(to) > 0 {
		return
	}
	g.stream.large.Scan(g.ownerKey(consumer, from), append(g.ownerKey(consumer, to), 0), func(k, _ []byte) bool {
		p, _ := g.Entry(decodeStreamID(k[len(k)-16:]))
		return fn(p)
	})
}

// SavePending stores a pending entry, and gives it the next Turn. before is the entry with the same ID that it replaces, or nil; it may
// be p. The caller updates Group.Pending and Consumer.Pending, and saves the group.
func (g *Group) SavePending(p *PendingEntry, before *PendingEntry) {
	if before != nil {
		g.unindex(before)
	}
	if g.stream.store.Format().Has(format.Streams3) {
		p.Turn = g.turns + 1
	}
	g.putPending(p, before)
}

// AddReleased stores a released entry from a copy of the group, with the Turn that it has there. It must not be pending yet. The caller
// saves the group.
func (g *Group) AddReleased(id StreamID, deliveries, turn uint64) {
	g.putPending(&PendingEntry{ID: id, Deliveries: deliveries, Released: true, Turn: min(max(turn, 1), maxTurn)}, nil)
	g.Pending++
}

// maxTurn bounds a Turn from outside, so that the later ones can be stored.
const maxTurn = 1 << 62

func (g *Group) putPending(p, before *PendingEntry) {
	b := binary.BigEndian.AppendUint64(nil, uint64(p.DeliveredAt))
	if p.Turn > 0 {
		n := p.Turn << 1
		if p.Released {
			n++
		}
		b, g.turns = binary.AppendUvarint(append(b, turnMark...), n), max(g.turns, p.Turn)
	}
	g.stream.large.Put(g.pendingKey(p.ID), append(binary.AppendUvarint(b, p.Deliveries), p.Consumer...))
	if before == nil || p.Released || !before.OwnedBy(p.Consumer) {
		if before != nil {
			g.disown(before)
		}
		g.own(p)
	}
	if g.isIndexed(p.ID) {
		g.stream.large.Put(g.timeKey(p), nil)
	}
	g.stream.changed = true
}

// own adds an entry to those of its consumer, or to the released ones.
func (g *Group) own(p *PendingEntry) {
	if p.Released {
		g.Released++
		return
	}
	g.stream.large.Put(g.ownerKey(p.Consumer, p.ID), nil)
}

// disown undoes own.
func (g *Group) disown(p *PendingEntry) {
	if p.Released {
		g.Released--
		return
	}
	g.stream.large.Delete(g.ownerKey(p.Consumer, p.ID))
}

// drop deletes a pending entry.
func (g *Group) drop(p *PendingEntry) {
	g.stream.large.Delete(g.pendingKey(p.ID))
	g.disown(p)
	g.unindex(p)
	g.stream.changed = true
}

// Acknowledge deletes a pending entry, and reports whether there was one. The caller saves the group.
func (g *Group) Acknowledge(id StreamID) bool {
	p, found := g.Entry(id)
	if !found {
		return false
	}
	g.drop(&p)
	g.Pending--
	g.uncount(&p)
	return true
}

// Release takes an entry from its consumer, so that any other can claim it at once. before is the pending entry, or nil if there is none.
// The caller saves the group.
func (g *Group) Release(id StreamID, deliveries uint64, before *PendingEntry) {
	g.SavePending(&PendingEntry{ID: id, Deliveries: deliveries, Released: true}, before)
	if before == nil {
		g.Pending++
		return
	}
	g.uncount(before)
}

// uncount subtracts an entry from the number of those that are pending for its consumer.
func (g *Group) uncount(p *PendingEntry) {
	if p.Released {
		return
	}
	c, _ := g.Consumer(p.Consumer)
	c.Pending--
	g.SaveConsumer(&c)
}

// LastEntry calls fn for the pending entry with the highest ID, if there is one.
func (g *Group) LastEntry(fn func(p PendingEntry)) {
	prefix := g.key(pendingElement)
	g.stream.large.Descend(prefix, after(prefix), func(k, v []byte) bool {
		fn(decodePending(decodeStreamID(k[len(prefix):]), v))
		return false
	})
}
