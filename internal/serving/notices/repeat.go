package notices

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// From format.RepeatedMessages on, a follower keeps the messages of the writes that may have no reply yet. If it becomes the leader, it
// publishes them before its own. Their stamps let each node drop those that it has seen (pubsub.Seen).
//
// A reply follows the delivery, and each write tells which earlier ones of its node have ended (statemachine.RequestID.Low). So a follower
// keeps only a few. The coordinator delivers the messages of one batch before it begins the next.

const (
	// keepFor is the age up to which a message is repeated.
	keepFor = 30 * time.Second
	// maxKept bounds the kept messages of all tablets, and maxBatch those in the commit of a batch. Each counts messageBytes more.
	maxKept, maxBatch, messageBytes = 8 << 20, 1 << 20, 64
	// maxKeptWrites bounds the kept writes of one tablet.
	maxKeptWrites = 1024
)

// kept holds the messages that this node would repeat.
type kept struct {
	writes  map[uint32][]keptWrite // by tablet, in the order of its log
	bytes   int
	sweepAt time.Duration // when old writes are next removed
}

type keptWrite struct {
	id       writeID // zero for a batch
	slots    slot.Range
	stamp    *pubsub.Stamp
	at       time.Duration
	messages statemachine.Events
	bytes    int
	omitted  int // the number of messages for which there was no room
}

// stampOf returns the stamp before the first message of an entry, or nil.
func stampOf(e *tablet.EntryEvents) *pubsub.Stamp {
	switch {
	case !e.Repeatable:
		return nil
	case e.Batch != nil:
		r := codec.NewReader(e.Batch)
		return pubsub.DecodeStamp(&r)
	}
	return &pubsub.Stamp{Place: pubsub.Place{Slots: e.Slots, Index: e.Index}, Term: e.Term, Time: e.Time, Unlocked: e.Unlocked}
}

// add keeps the messages of an entry that another replica has proposed.
func (k *kept) add(now time.Duration, e *tablet.EntryEvents, stamp *pubsub.Stamp) {
	if now >= k.sweepAt {
		k.sweepAt = now + time.Second
		for t := range k.writes {
			k.remove(t, func(old *keptWrite) bool { return now-old.at > keepFor })
		}
	}
	t, w := e.Slots.Tablet(), keptWrite{id: writeOf(e.ID), slots: e.Slots, stamp: stamp, at: now, messages: e.Events}
	if e.Batch != nil {
		w.id = writeID{}
		w.messages, w.omitted = decodeBatch(e.Batch)
	}
	k.remove(t, func(old *keptWrite) bool {
		return old.id == w.id || old.id.node == w.id.node && old.id.boot == w.id.boot && old.id.number < e.ID.Low
	})
	list := k.writes[t]
	if len(list) == maxKeptWrites {
		k.bytes -= list[0].bytes
		list[1].omitted += list[0].omitted + len(list[0].messages)
		list = slices.Delete(list, 0, 1)
	}
	for i := range w.messages {
		w.bytes += len(w.messages[i].Key) + messageBytes
	}
	if k.bytes+w.bytes > maxKept {
		w.messages, w.bytes, w.omitted = nil, 0, w.omitted+len(w.messages)
	}
	if k.writes == nil {
		k.writes = map[uint32][]keptWrite{}
	}
	k.writes[t] = append(list, w)
	k.bytes += w.bytes
}

// remove removes some writes of a tablet.
func (k *kept) remove(t uint32, over func(*keptWrite) bool) {
	all := k.writes[t]
	rest := all[:0]
	for i := range all {
		if over(&all[i]) {
			k.bytes -= all[i].bytes
		} else {
			rest = append(rest, all[i])
		}
	}
	clear(all[len(rest):])
	if len(rest) == 0 {
		delete(k.writes, t)
	} else {
		k.writes[t] = rest
	}
}

// repeat publishes the kept messages of a tablet that this node has come to lead.
func (n *Notices) repeat(now time.Duration, g *tablet.Group) {
	for _, w := range n.kept.writes[g.Tablet()] {
		n.kept.bytes -= w.bytes
		w.stamp.Again, w.stamp.Age = true, max(now-w.at, time.Duration(g.Time(now)-w.stamp.Time)*time.Millisecond)
		if w.stamp.Age <= keepFor {
			n.dropped.Add(uint64(w.omitted))
			n.publish(w.messages, w.slots, w.id, w.stamp, nil)
		}
	}
	delete(n.kept.writes, g.Tablet())
}

// EncodeBatch returns statemachine.Publishing.Messages for the events of a batch, or nil if it has no messages. That is the stamp and the number
// of messages (uvarint). Then follow as many as fit into maxBatch: the name of the command, the channel and the payload, each after its length.
func EncodeBatch(stamp *pubsub.Stamp, events statemachine.Events) []byte {
	var text []byte
	count, size := uint64(0), 0
	for _, e := range events {
		if !e.IsMessage {
			continue
		}
		count, size = count+1, size+len(e.Key)+messageBytes
		if size <= maxBatch {
			channel, payload := e.Message()
			text = codec.AppendBlob(codec.AppendBlob(codec.AppendBlob(text, []byte(e.Name)), channel), payload)
		}
	}
	if count == 0 {
		return nil
	}
	return append(binary.AppendUvarint(stamp.Append(nil), count), text...)
}

// decodeBatch returns the messages in the output of EncodeBatch, and the number of those that are missing or damaged.
func decodeBatch(b []byte) (messages statemachine.Events, omitted int) {
	r := codec.NewReader(b)
	pubsub.DecodeStamp(&r)
	for omitted = int(r.Uvarint32()); omitted > 0; omitted-- {
		m := eval.NewMessage(string(r.Blob()), r.Blob(), r.Blob())
		if r.Failed() {
			break
		}
		messages = append(messages, m)
	}
	return messages, omitted
}
