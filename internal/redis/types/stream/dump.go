package stream

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The least sizes of the parts of a payload in bytes, without their names.
const groupBytes, consumerBytes, pendingBytes, messageBytes = 5, 9, 41, 2

// namedBytes is the memory of a group, a consumer or a message without its name. It is part of the format.
const namedBytes = 96

// appendStreamPayload appends the payload of a stream with its consumer groups.
func appendStreamPayload(v eval.View, key []byte, _ *record.Record, out []byte) []byte {
	x, _, _ := collection.OpenStream(v, key)
	info, room := dumpedState(v, &x)
	var fields [][]byte
	return rdb.AppendStreamUpTo(int(room), out, &info, func(yield func(rdb.StreamEntry) bool) {
		x.Range(collection.StreamID{}, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
			n := f.Len()
			v.Memory().Need(n * eval.ElementCost)
			fields = slices.Grow(fields[:0], n)
			f.Each(func(b []byte) { fields = append(fields, b) })
			return yield(rdb.StreamEntry{ID: dumpedID(id), Fields: fields})
		})
	})
}

// DumpState is like DUMP for a stream, but leaves out the entries. Only the private server of the command line has it.
func DumpState(v eval.View, args [][]byte, out []byte) []byte {
	x, found, ok := collection.OpenStream(v, args[1])
	if !found || !ok {
		return resp.AppendNull(out)
	}
	info, room := dumpedState(v, &x)
	if room < 0 {
		return resp.AppendError(out, "ERR the groups and the producers of the stream are too large for one reply")
	}
	return resp.AppendBulk(out, rdb.AppendStream(nil, &info, func(func(rdb.StreamEntry) bool) {}))
}

// dumpedState returns all of a stream but its entries, and the room that is left for them. It is incomplete if that is negative.
func dumpedState(v eval.View, x *collection.Stream) (rdb.StreamInfo, eval.PayloadRoom) {
	room := eval.RoomForPayload(v)
	info := rdb.StreamInfo{Last: dumpedID(x.Last), Deleted: dumpedID(x.MaxDeleted), Added: x.Added, Producers: dumpedProducers(v, x, &room)}
	x.Groups(func(g collection.Group) {
		if room >= 0 {
			info.Groups = append(info.Groups, dumpedGroup(v, &g, &room))
		}
	})
	return info, room
}

func dumpedID(id collection.StreamID) rdb.StreamID {
	return rdb.StreamID{Time: id.Time, Number: id.Seq}
}

func restoredID(id rdb.StreamID) collection.StreamID {
	return collection.StreamID{Time: id.Time, Seq: id.Number}
}

func dumpedGroup(v eval.View, g *collection.Group, room *eval.PayloadRoom) rdb.Group {
	v.Hold(namedBytes)
	room.Take(groupBytes, g.Name)
	d := rdb.Group{Name: g.Name, Last: dumpedID(g.Last), Read: g.Read}
	index := map[string]int{}
	g.Consumers(func(c collection.Consumer) {
		if *room < 0 {
			return
		}
		v.Hold(namedBytes)
		room.Take(consumerBytes, c.Name)
		index[string(c.Name)] = len(d.Consumers)
		d.Consumers = append(d.Consumers, rdb.Consumer{Name: c.Name, Seen: c.SeenAt, Active: max(c.ActiveAt, 0)})
	})
	if *room < 0 {
		return d
	}
	g.Entries(collection.StreamID{}, collection.LastStreamID, func(p collection.PendingEntry) bool {
		dumped := rdb.Pending{ID: dumpedID(p.ID), Consumer: index[string(p.Consumer)], Delivered: p.DeliveredAt, Deliveries: p.Deliveries}
		if p.Released {
			dumped.Consumer, dumped.Turn = -1, p.Turn
		}
		d.Pending = append(d.Pending, dumped)
		return room.Take(pendingBytes)
	})
	return d
}

func dumpedProducers(v eval.View, x *collection.Stream, room *eval.PayloadRoom) *rdb.Producers {
	if !x.Producers.Used() {
		return nil
	}
	d := &rdb.Producers{Added: x.Producers.Added, Duplicates: x.Producers.Duplicates}
	d.Seconds, d.Each = x.Producers.Settings()
	var messages []rdb.Message
	var producer []byte
	x.MessagesByProducer(func(m collection.Message) {
		if *room < 0 {
			return
		}
		if !bytes.Equal(m.Producer, producer) {
			producer = bytes.Clone(m.Producer)
			room.Take(0, producer)
		}
		v.Hold(namedBytes)
		room.Take(messageBytes, m.Name)
		messages = append(messages, rdb.Message{Producer: producer, Name: bytes.Clone(m.Name), ID: dumpedID(m.ID)})
	})
	d.Messages = slices.Values(messages)
	return d
}

// storeStream stores a stream under a key that does not exist.
func storeStream(v eval.View, key []byte, value *rdb.Value) {
	x, _, _ := collection.OpenStream(v, key)
	x.Fill(func(yield func(collection.StreamID, [][]byte) bool) {
		value.Entries()(func(e rdb.StreamEntry) bool { return yield(restoredID(e.ID), e.Fields) })
	})
	info := value.Stream()
	added, deleted := info.Added, restoredID(info.Deleted)
	x.SetLast(restoredID(info.Last), &added, &deleted)
	for i := range info.Groups {
		restoreGroup(v.Format(), &x, &info.Groups[i])
	}
	if p := info.Producers; p != nil && v.Format().Has(format.Streams3) {
		x.Configure(p.Seconds, p.Each)
		x.CountMessages(p.Added, p.Duplicates)
		for m := range p.Messages {
			x.Remember(collection.Message{Producer: m.Producer, Name: m.Name, ID: restoredID(m.ID)})
		}
	}
	x.Save()
}

// restoreGroup stores a consumer group. In a format without released entries, these get a consumer with an empty name, so
// that XCLAIM finds them.
func restoreGroup(f format.Number, x *collection.Stream, d *rdb.Group) {
	x.CreateGroup(d.Name, restoredID(d.Last), d.Read)
	g, _ := x.Group(d.Name)
	for _, c := range d.Consumers {
		active := c.Active
		if active == 0 {
			active = -1
		}
		g.SaveConsumer(&collection.Consumer{Name: c.Name, SeenAt: c.Seen, ActiveAt: active})
	}
	for _, p := range d.Pending {
		if p.Consumer < 0 && f.Has(format.Streams3) {
			g.AddReleased(restoredID(p.ID), p.Deliveries, p.Turn)
			continue
		}
		var name []byte
		if p.Consumer >= 0 {
			name = d.Consumers[p.Consumer].Name
		}
		c, _ := g.Consumer(name)
		c.Pending++
		g.SaveConsumer(&c)
		g.SavePending(&collection.PendingEntry{
			ID: restoredID(p.ID), Consumer: name, DeliveredAt: p.Delivered, Deliveries: p.Deliveries,
		}, nil)
		g.Pending++
	}
	g.Save()
}
