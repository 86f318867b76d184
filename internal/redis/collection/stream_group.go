package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Group is a consumer group of a stream. An entry that was delivered to a consumer is pending until it is acknowledged.
//
// A group has a number, which no other group of the stream ever has. Its elements, with numbers as uvarint:
//
//	'g'  name                                number, Last (16 bytes), Read (varint), Pending
//	'c'  number  name of a consumer          Consumer.SeenAt, Consumer.ActiveAt (8 bytes each), Consumer.Pending
//	'p'  number  ID (16)                     a pending entry: PendingEntry.DeliveredAt (8), Deliveries, name of the consumer
//	'o'  number  name of a consumer (length, bytes)  ID (16)   the same by consumer; no value
type Group struct {
	stream *Stream
	Name   []byte
	// Last is the ID of the last delivered entry.
	Last StreamID
	// Read is the number of entries up to Last, or -1 if it is unknown.
	Read int64
	// Pending is the number of pending entries.
	Pending uint64

	number uint64
}

const (
	groupElement    = 'g'
	consumerElement = 'c'
	pendingElement  = 'p'
	ownerElement    = 'o'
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
	g.stream.large.Put(append([]byte{groupElement}, g.Name...), b)
	g.stream.changed = true
}

// Destroy deletes the group.
func (g *Group) Destroy() {
	g.stream.large.Delete(append([]byte{groupElement}, g.Name...))
	for _, kind := range []byte{consumerElement, pendingElement, ownerElement} {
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
	var ids []StreamID
	g.ConsumerEntries(c.Name, StreamID{}, LastStreamID, func(p PendingEntry) bool { ids = append(ids, p.ID); return true })
	for _, id := range ids {
		g.drop(id, c.Name)
	}
	g.Pending -= uint64(len(ids))
	g.stream.large.Delete(append(g.key(consumerElement), c.Name...))
	g.stream.changed = true
	return uint64(len(ids))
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
	p := PendingEntry{ID: id, DeliveredAt: int64(r.Uint64()), Deliveries: r.Uvarint()}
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

// SavePending stores a pending entry. before is the entry with the same ID that it replaces, or nil. The caller updates the
// numbers of pending entries.
func (g *Group) SavePending(p *PendingEntry, before *PendingEntry) {
	b := binary.BigEndian.AppendUint64(nil, uint64(p.DeliveredAt))
	g.stream.large.Put(g.pendingKey(p.ID), append(binary.AppendUvarint(b, p.Deliveries), p.Consumer...))
	if before == nil || !bytes.Equal(before.Consumer, p.Consumer) {
		if before != nil {
			g.stream.large.Delete(g.ownerKey(before.Consumer, p.ID))
		}
		g.stream.large.Put(g.ownerKey(p.Consumer, p.ID), nil)
	}
	g.stream.changed = true
}

// drop deletes a pending entry.
func (g *Group) drop(id StreamID, consumer []byte) {
	g.stream.large.Delete(g.pendingKey(id))
	g.stream.large.Delete(g.ownerKey(consumer, id))
	g.stream.changed = true
}

// Acknowledge deletes a pending entry, and reports whether there was one. The caller saves the group.
func (g *Group) Acknowledge(id StreamID) bool {
	p, found := g.Entry(id)
	if !found {
		return false
	}
	g.drop(id, p.Consumer)
	g.Pending--
	c, _ := g.Consumer(p.Consumer)
	c.Pending--
	g.SaveConsumer(&c)
	return true
}

// LastEntry calls fn for the pending entry with the highest ID, if there is one.
func (g *Group) LastEntry(fn func(p PendingEntry)) {
	prefix := g.key(pendingElement)
	g.stream.large.Descend(prefix, after(prefix), func(k, v []byte) bool {
		fn(decodePending(decodeStreamID(k[len(prefix):]), v))
		return false
	})
}
