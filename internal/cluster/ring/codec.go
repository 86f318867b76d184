package ring

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// ErrMessage is returned when bytes are not a message within the bounds of the format.
var ErrMessage = errors.New("malformed ring message")

// Optional fields of a message after its header, in the order of the format.
const (
	hasEpoch = 1 << iota
	hasTo
	hasFrom
	hasTarget
	hasOrigin
	hasPred
	hasList
	hasHops
	hasFloor
)

// parts lists the fields of each kind of message.
var parts = [lastKind + 1]uint16{
	Query:   hasTo | hasFrom | hasEpoch,
	State:   hasTo | hasFrom | hasEpoch | hasFloor | hasPred | hasList,
	Busy:    hasTo | hasFrom,
	Gone:    hasTo | hasFrom,
	Ping:    hasTo | hasFrom,
	Pong:    hasTo | hasFrom,
	Notify:  hasTo | hasFrom | hasEpoch,
	Leave:   hasTo | hasFrom | hasEpoch | hasFloor | hasList,
	Find:    hasTo | hasTarget,
	Route:   hasFrom | hasTarget | hasPred | hasList,
	Forward: hasTo | hasTarget | hasOrigin | hasHops,
	Nudge:   hasTo | hasFrom,
	Found:   hasFrom | hasTarget | hasList | hasHops,
}

const (
	flagClaim = 1 << iota
	flagJoining
	flagCeded
	flagsKnown = flagClaim | flagJoining | flagCeded

	headSize  = 2 // kind, flags and verdict
	tokenSize = len(ID{}) + ident.Size
)

// Append appends the encoded message to dst and returns the extended slice.
func (m *Message) Append(dst []byte) []byte {
	var flags byte
	if m.Claim {
		flags |= flagClaim
	}
	if m.Joining {
		flags |= flagJoining
	}
	if m.Ceded {
		flags |= flagCeded
	}
	dst = append(dst, byte(m.Kind), flags|byte(m.Verdict)<<4)
	dst = binary.AppendUvarint(dst, m.Seq)
	has := parts[m.Kind]
	if has&hasEpoch != 0 {
		dst = binary.BigEndian.AppendUint64(dst, m.Epoch)
	}
	if has&hasTo != 0 {
		dst = append(dst, m.To[:]...)
	}
	if has&hasFrom != 0 {
		dst = append(dst, m.From[:]...)
	}
	if has&hasTarget != 0 {
		dst = append(dst, m.Target[:]...)
	}
	if has&hasFloor != 0 {
		dst = append(dst, m.Floor[:]...)
	}
	if has&hasOrigin != 0 {
		dst = append(dst, m.Origin[:]...)
	}
	if has&hasPred != 0 {
		dst = appendToken(dst, m.Pred)
	}
	if has&hasHops != 0 {
		dst = append(dst, m.Hops, m.Limit)
	}
	if has&hasList != 0 {
		dst = append(dst, byte(len(m.List)))
		for _, t := range m.List {
			dst = appendToken(dst, t)
		}
	}
	return dst
}

func appendToken(dst []byte, t Token) []byte {
	dst = append(dst, t.ID[:]...)
	return append(dst, t.Node[:]...)
}

// DecodeMessage decodes one message, which must fill b. The message shares no memory with b. Errors wrap ErrMessage and
// give the reason.
func DecodeMessage(b []byte) (Message, error) {
	var m Message
	if len(b) < headSize {
		return m, fmt.Errorf("%w: %d bytes", ErrMessage, len(b))
	}
	m.Kind, m.Verdict = Kind(b[0]), Verdict(b[1]>>4)
	answers := m.Kind == Route || m.Kind == Found
	switch flags := b[1] & 0xf; {
	case m.Kind == 0 || m.Kind > lastKind:
		return m, fmt.Errorf("%w: unknown %v", ErrMessage, m.Kind)
	case flags&^flagsKnown != 0:
		return m, fmt.Errorf("%w: unknown flags %#x", ErrMessage, flags)
	case answers != (m.Verdict != 0) || m.Verdict > lastVerd:
		return m, fmt.Errorf("%w: %v with verdict %d", ErrMessage, m.Kind, m.Verdict)
	default:
		m.Claim, m.Joining, m.Ceded = flags&flagClaim != 0, flags&flagJoining != 0, flags&flagCeded != 0
	}
	r := codec.NewReader(b[headSize:])
	m.Seq = r.Uvarint()
	has := parts[m.Kind]
	if has&hasEpoch != 0 {
		m.Epoch = r.Uint64()
	}
	if has&hasTo != 0 {
		r.Fill(m.To[:])
	}
	if has&hasFrom != 0 {
		r.Fill(m.From[:])
	}
	if has&hasTarget != 0 {
		r.Fill(m.Target[:])
	}
	if has&hasFloor != 0 {
		r.Fill(m.Floor[:])
	}
	if has&hasOrigin != 0 {
		r.Fill(m.Origin[:])
	}
	if has&hasPred != 0 {
		m.Pred = decodeToken(&r)
	}
	if has&hasHops != 0 {
		m.Hops, m.Limit = r.Byte(), r.Byte()
	}
	if has&hasList != 0 {
		n := int(r.Byte())
		// Check the length against the remaining bytes before allocating.
		if n > MaxList || len(r.Rest()) != n*tokenSize {
			return Message{}, fmt.Errorf("%w: %v lists %d tokens in %d bytes", ErrMessage, m.Kind, n, len(r.Rest()))
		}
		if n > 0 {
			m.List = make([]Token, n)
		}
		for i := range m.List {
			m.List[i] = decodeToken(&r)
			if m.List[i].IsZero() {
				return Message{}, fmt.Errorf("%w: %v lists a token of no node", ErrMessage, m.Kind)
			}
		}
	}
	if !r.Done() {
		return Message{}, fmt.Errorf("%w: %v of %d bytes is cut or too long", ErrMessage, m.Kind, len(b))
	}
	return m, nil
}

func decodeToken(r *codec.Reader) (t Token) {
	r.Fill(t.ID[:])
	r.Fill(t.Node[:])
	return t
}
