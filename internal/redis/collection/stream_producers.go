package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Producers describes the idempotent producers of a stream. A producer gives each message a name. The stream remembers for a while which
// entry a message became, so that a producer can send it again after a lost reply. It exists from format.Streams3 on.
//
// The value of the stream's record has the fields as uvarint, unless all are 0. The elements, in which a producer has its length before it:
//
//	'm'  producer  name       ID of the entry (16 bytes)
//	'q'  producer  ID  name   the same by producer; no value
//	'x'  ID  producer  name   the same by age; no value
//	'r'  producer             number of its messages (uvarint)
type Producers struct {
	// Seconds is how long a message is remembered, from the time in its ID. Each is how many are remembered of each producer. 0 means the
	// default.
	Seconds, Each uint64
	// Added counts the messages that were ever remembered, and Duplicates those that came again.
	Added, Duplicates uint64
	// Count is the number of producers with messages, and Messages that of their messages. Both include expired ones until ForgetExpired
	// removes them.
	Count, Messages uint64
}

// The defaults and the bounds of Producers.Seconds and Producers.Each, which are those of Redis.
const (
	DefaultSeconds, MaxSeconds = 100, 86_400
	DefaultEach, MaxEach       = 100, 10_000
)

const (
	messageElement    = 'm'
	byProducerElement = 'q'
	byAgeElement      = 'x'
	producerElement   = 'r'
)

// Message is a remembered message of a producer.
type Message struct {
	Producer, Name []byte
	ID             StreamID
}

// Used reports whether the stream has ever remembered a message, or has other settings than the defaults.
func (p *Producers) Used() bool { return *p != Producers{} }

// Settings returns Seconds and Each, with the defaults for 0.
func (p *Producers) Settings() (seconds, each uint64) {
	return cmp.Or(p.Seconds, DefaultSeconds), cmp.Or(p.Each, DefaultEach)
}

func (p *Producers) append(dst []byte) []byte {
	if !p.Used() {
		return dst
	}
	for _, n := range [...]uint64{p.Seconds, p.Each, p.Added, p.Duplicates, p.Count, p.Messages} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func decodeProducers(b []byte) Producers {
	if len(b) == 0 {
		return Producers{}
	}
	r := codec.NewReader(b)
	return Producers{r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()}
}

// Configure sets Seconds and Each of a stream that exists, within their bounds. If one of them changes, the stream forgets all messages.
func (x *Stream) Configure(seconds, each uint64) {
	p := &x.Producers
	seconds, each = min(max(seconds, 1), MaxSeconds), min(max(each, 1), MaxEach)
	if s, e := p.Settings(); s == seconds && e == each {
		return
	}
	if p.Messages > 0 {
		for _, kind := range []byte{messageElement, byProducerElement, byAgeElement, producerElement} {
			x.large.DeleteRange([]byte{kind}, []byte{kind + 1})
		}
	}
	p.Seconds, p.Each, p.Count, p.Messages, x.changed = seconds, each, 0, 0, true
}

// CountMessages adds to Added and Duplicates.
func (x *Stream) CountMessages(added, duplicates uint64) {
	x.Producers.Added += added
	x.Producers.Duplicates += duplicates
	x.changed = true
}

// Recall returns the entry that a message became, unless the stream has forgotten the message or it has expired.
func (x *Stream) Recall(producer, name []byte) (id StreamID, ok bool) {
	id, ok = x.stored(producer, name)
	return id, ok && !x.expired(id, x.store.Now())
}

func (x *Stream) stored(producer, name []byte) (id StreamID, ok bool) {
	if x.Producers.Messages == 0 {
		return id, false
	}
	b, ok := x.large.Get(messageKey(producer, name))
	return decodeStreamID(b), ok
}

func (x *Stream) expired(id StreamID, now int64) bool {
	seconds, _ := x.Producers.Settings()
	oldest := now - int64(seconds)*1000
	return oldest >= 0 && id.Time <= uint64(oldest)
}

// Remember stores a message in a stream that exists. It replaces one with the same name. If the producer then has too many, the stream
// forgets the one with the lowest ID.
func (x *Stream) Remember(m Message) {
	if id, ok := x.stored(m.Producer, m.Name); ok {
		x.forgetMessage(Message{m.Producer, m.Name, id})
	}
	x.large.Put(messageKey(m.Producer, m.Name), m.ID.append(nil))
	x.large.Put(m.byProducerKey(), nil)
	x.large.Put(m.byAgeKey(), nil)
	if _, each := x.Producers.Settings(); x.countOf(m.Producer, 1) <= each {
		return
	}
	var oldest Message
	prefix := codec.AppendBlob([]byte{byProducerElement}, m.Producer)
	x.large.Scan(prefix, after(prefix), func(k, _ []byte) bool {
		oldest = decodeByProducer(bytes.Clone(k))
		return false
	})
	x.forgetMessage(oldest)
}

// forgetStep bounds the messages that one call of ForgetExpired removes. It is more than the one that a command adds.
const forgetStep = 8

// ForgetExpired removes some of the expired messages.
func (x *Stream) ForgetExpired() { x.ForgetExpiredAt(x.store.Now()) }

// ForgetExpiredAt is like ForgetExpired for another time than that of the store, in milliseconds since 1970.
func (x *Stream) ForgetExpiredAt(now int64) {
	if x.Producers.Messages == 0 {
		return
	}
	var expired []Message
	x.MessagesByAge(StreamID{}, func(m Message) bool {
		if !x.expired(m.ID, now) {
			return false
		}
		expired = append(expired, Message{bytes.Clone(m.Producer), bytes.Clone(m.Name), m.ID})
		return len(expired) < forgetStep
	})
	for _, m := range expired {
		x.forgetMessage(m)
	}
}

func (x *Stream) forgetMessage(m Message) {
	x.large.Delete(messageKey(m.Producer, m.Name))
	x.large.Delete(m.byProducerKey())
	x.large.Delete(m.byAgeKey())
	x.countOf(m.Producer, -1)
}

// countOf adds 1 or -1 to the number of a producer's messages, and returns the sum.
func (x *Stream) countOf(producer []byte, change int64) uint64 {
	key := codec.AppendBlob([]byte{producerElement}, producer)
	b, known := x.large.Get(key)
	n, _ := binary.Uvarint(b)
	n += uint64(change)
	x.Producers.Messages += uint64(change)
	x.changed = true
	if n == 0 {
		x.large.Delete(key)
		x.Producers.Count--
		return 0
	}
	x.large.Put(key, binary.AppendUvarint(nil, n))
	if !known {
		x.Producers.Count++
	}
	return n
}

// MessagesByAge calls fn for the messages from an ID on, in the order of their IDs, until fn returns false. A message is valid during the
// call. fn must not change the stream.
func (x *Stream) MessagesByAge(from StreamID, fn func(m Message) bool) {
	if x.Producers.Messages == 0 {
		return
	}
	x.large.Scan(from.append([]byte{byAgeElement}), []byte{byAgeElement + 1}, func(k, _ []byte) bool {
		r := codec.NewReader(k[1:])
		return fn(Message{ID: decodeStreamID(r.Bytes(16)), Producer: r.Blob(), Name: r.Rest()})
	})
}

// MessagesByProducer is like MessagesByAge, but calls fn for all messages of one producer after the other.
func (x *Stream) MessagesByProducer(fn func(m Message)) {
	if x.Producers.Messages == 0 {
		return
	}
	x.large.Scan([]byte{byProducerElement}, []byte{byProducerElement + 1}, func(k, _ []byte) bool {
		fn(decodeByProducer(k))
		return true
	})
}

func messageKey(producer, name []byte) []byte {
	return append(codec.AppendBlob([]byte{messageElement}, producer), name...)
}

func (m *Message) byProducerKey() []byte {
	return append(m.ID.append(codec.AppendBlob([]byte{byProducerElement}, m.Producer)), m.Name...)
}

func decodeByProducer(key []byte) Message {
	r := codec.NewReader(key[1:])
	return Message{Producer: r.Blob(), ID: decodeStreamID(r.Bytes(16)), Name: r.Rest()}
}

func (m *Message) byAgeKey() []byte {
	return append(codec.AppendBlob(m.ID.append([]byte{byAgeElement}), m.Producer), m.Name...)
}
