package pubsub

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
)

// frameKind is the first byte of a frame.
type frameKind byte

const (
	kindWhole frameKind = 0x80 + iota
	kindChange
	kindKnown
	kindMessage
	kindReceived
	kindQuestion
	kindAnswer
	kindDelayed
	kindLoss
)

// greetingTicket marks the answer that is a greeting. No question has that ticket, so older versions ignore the frame.
const greetingTicket = math.MaxUint64

// withStamp is added to the kind of a message with a Stamp, and withMaster to that of one with a Master.
const withStamp, withMaster Kind = 0x80, 0x40

// IsFrame reports whether a frame between nodes belongs to this package.
func IsFrame(frame []byte) bool { return len(frame) > 0 && frame[0] >= byte(kindWhole) }

// Frame is a decoded frame of another node, for Hub.Receive.
type Frame any

type (
	whole struct {
		number   uint64
		patterns map[string]struct{}
		channels map[uint64]struct{}
	}
	changes struct {
		from, to uint64
		list     []change
	}
	known struct {
		number uint64
		again  bool
		mark   Mark
	}
	message struct {
		number uint64
		size   int // of the frame
		Message
		loss          bool
		delayed, more bool // more is set if another delayed message follows
		wall          time.Duration
	}
	// greeting tells a node which of its messages have arrived on earlier connections; see exchange.
	greeting struct {
		met      bool
		accepted uint64
	}
	received struct {
		first   uint64
		clients []uint64
	}
	question struct {
		ticket uint64
		text   []byte
	}
	answer question
)

// ErrDamaged is returned by Decode for malformed frames.
var ErrDamaged = errors.New("pubsub: damaged frame")

// Decode decodes a frame. The result refers to it. Decoding needs no Hub, and takes a while for a node with many
// subscriptions.
func Decode(frame []byte) (Frame, error) {
	if len(frame) == 0 {
		return nil, ErrDamaged
	}
	if isRelayed(frame) {
		return decodeRelayed(frame)
	}
	r := codec.NewReader(frame[1:])
	var f Frame
	switch frameKind(frame[0]) {
	case kindWhole:
		w := &whole{number: r.Uvarint(), patterns: map[string]struct{}{}}
		for range r.Count(1) {
			w.patterns[string(r.Blob())] = struct{}{}
		}
		hashes := r.Rest()
		if len(hashes)%8 != 0 {
			r.Fail()
		}
		w.channels = make(map[uint64]struct{}, len(hashes)/8)
		for ; len(hashes) >= 8; hashes = hashes[8:] {
			w.channels[binary.BigEndian.Uint64(hashes)] = struct{}{}
		}
		f = w
	case kindChange:
		c := &changes{from: r.Uvarint(), to: r.Uvarint()}
		for len(r.Rest()) > 0 {
			flags := r.Byte()
			x := change{added: flags&1 != 0, isPattern: flags&2 != 0}
			if x.isPattern {
				x.pattern = string(r.Blob())
			} else {
				x.hash = r.Uint64()
			}
			c.list = append(c.list, x)
		}
		f = c
	case kindKnown:
		k := &known{number: r.Uvarint(), again: r.Byte() == 1}
		if len(r.Rest()) > 0 {
			k.mark = Mark{r.Uvarint(), r.Uvarint()}
		}
		f = k
	case kindMessage:
		f = &message{number: r.Uvarint(), size: len(frame), Message: decodeBody(&r)}
	case kindDelayed:
		number, age := r.Uvarint(), time.Duration(r.Uvarint())
		m := &message{number: number, size: len(frame), delayed: true, wall: time.Duration(r.Uvarint()), more: r.Byte() == 1, Message: decodeBody(&r)}
		m.Age = age
		f = m
	case kindLoss:
		f = &message{number: r.Uvarint(), size: len(frame), loss: true, Message: Message{Age: time.Duration(r.Uvarint())}}
	case kindReceived:
		a := &received{first: r.Uvarint()}
		for len(r.Rest()) > 0 {
			a.clients = append(a.clients, r.Uvarint())
		}
		f = a
	case kindQuestion:
		f = &question{ticket: r.Uvarint(), text: r.Rest()}
	case kindAnswer:
		ticket := r.Uvarint()
		if ticket == greetingTicket {
			f = &greeting{met: r.Byte() == 1, accepted: r.Uvarint()}
		} else {
			f = &answer{ticket: ticket, text: r.Rest()}
		}
	default:
		return nil, ErrDamaged
	}
	if r.Failed() {
		return nil, ErrDamaged
	}
	return f, nil
}

// decodeBody decodes the output of Message.appendBody.
func decodeBody(r *codec.Reader) (m Message) {
	m.Kind = Kind(r.Byte())
	if m.Kind&withStamp != 0 {
		m.Kind, m.Stamp = m.Kind&^withStamp, DecodeStamp(r)
	}
	if m.Kind&withMaster != 0 {
		m.Kind &^= withMaster
		r.Fill(m.Master[:])
	}
	if m.Kind != Channel && m.Kind != Shard {
		r.Fail()
	}
	m.Channel = r.Blob()
	for range r.Count(1) {
		m.Patterns = append(m.Patterns, string(r.Blob()))
	}
	m.Payload = r.Rest()
	return m
}

func (g greeting) append(b []byte) []byte {
	return binary.AppendUvarint(appendFlag(appendTicket(b, kindAnswer, greetingTicket, nil), g.met), g.accepted)
}

func (a *announced) appendWhole(b []byte) []byte {
	b = binary.AppendUvarint(append(b, byte(kindWhole)), a.number)
	b = appendStrings(b, a.patterns.list)
	for _, h := range a.channels.list {
		b = binary.BigEndian.AppendUint64(b, h)
	}
	return b
}

func appendChanges(b []byte, from uint64, list []change) []byte {
	b = binary.AppendUvarint(append(b, byte(kindChange)), from)
	b = binary.AppendUvarint(b, from+uint64(len(list)))
	for _, c := range list {
		var flags byte
		if c.added {
			flags |= 1
		}
		if c.isPattern {
			b = codec.AppendBlob(append(b, flags|2), []byte(c.pattern))
		} else {
			b = binary.BigEndian.AppendUint64(append(b, flags), c.hash)
		}
	}
	return b
}

func appendKnown(b []byte, number uint64, again bool) []byte {
	return appendFlag(binary.AppendUvarint(append(b, byte(kindKnown)), number), again)
}

func appendFlag(b []byte, set bool) []byte {
	if set {
		return append(b, 1)
	}
	return append(b, 0)
}

// appendNumber appends the beginning of a message frame, and appendBody the rest.
func appendNumber(b []byte, number uint64) []byte {
	return binary.AppendUvarint(append(b, byte(kindMessage)), number)
}

// appendDelayed is appendNumber for a delayed message.
func appendDelayed(b []byte, number uint64, age, wall time.Duration, more bool) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(append(b, byte(kindDelayed)), number), uint64(age))
	return appendFlag(binary.AppendUvarint(b, uint64(wall)), more)
}

func appendLoss(b []byte, number uint64, age time.Duration) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(b, byte(kindLoss)), number), uint64(age))
}

// body returns the output of appendBody, mostly with one allocation.
func (m *Message) body() []byte {
	const framing, stampBytes = 4, 32
	size := framing + len(m.Channel) + len(m.Payload)
	if m.Stamp != nil || !m.Master.IsZero() {
		size += stampBytes
	}
	for _, t := range m.Patterns {
		size += 2 + len(t)
	}
	return m.appendBody(make([]byte, 0, size))
}

func (m *Message) appendBody(b []byte) []byte {
	kind := len(b)
	b = append(b, byte(m.Kind))
	if m.Stamp != nil {
		b[kind] |= byte(withStamp)
		b = m.Stamp.Append(b)
	}
	if !m.Master.IsZero() {
		b[kind] |= byte(withMaster)
		b = append(b, m.Master[:]...)
	}
	b = codec.AppendBlob(b, m.Channel)
	b = appendStrings(b, m.Patterns)
	return append(b, m.Payload...)
}

// appendReceived appends the beginning of the answer to messages. The numbers of clients follow as uvarints.
func appendReceived(b []byte, first uint64) []byte {
	return binary.AppendUvarint(append(b, byte(kindReceived)), first)
}

func appendTicket(b []byte, k frameKind, ticket uint64, text []byte) []byte {
	b = binary.AppendUvarint(append(b, byte(k)), ticket)
	return append(b, text...)
}

func appendStrings(b []byte, list []string) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, s := range list {
		b = binary.AppendUvarint(b, uint64(len(s)))
		b = append(b, s...)
	}
	return b
}
