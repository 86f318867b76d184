package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Hints is the part of a NodeStatus that counts the hints on the node's disk: those of its own clients, and copies from other nodes.
type Hints struct{ Own, Copies uint64 }

// HintCopy asks a node to store hints as their second holder (package hints).
type HintCopy struct {
	Ticket uint64
	Hints  []byte
}

// HintAck answers a HintCopy. Stored is set if the hints are on disk.
type HintAck struct {
	Ticket uint64
	Stored bool
}

// HintNotice tells a holder of a stream of hints about the other one.
type HintNotice struct {
	News   HintNews
	Number uint64
	Stream []byte
}

// HintNews is the meaning of a HintNotice. The numbers are on the wire.
type HintNews uint8

// The meanings.
const (
	// HintsTimely: the origin has waited for the copies up to Number before it replied to their clients.
	HintsTimely HintNews = iota + 1
	// HintsMissing: the sender has lost hints of the stream, and asks the receiver to merge its own.
	HintsMissing
	// HintsMerged answers HintsMissing, when the sender has nothing of the stream to merge.
	HintsMerged
)

// PreviewRequest asks a node to evaluate a read on its replica of the tablet with a slot, however old that is.
type PreviewRequest struct {
	Ticket   uint64
	Slot     uint32
	Commands []byte
}

// PreviewReply answers a PreviewRequest. Reply is empty if the node has no such replica.
type PreviewReply struct {
	Ticket uint64
	Reply  []byte
}

func (*HintCopy) kind() Kind       { return KindHintCopy }
func (*HintAck) kind() Kind        { return KindHintAck }
func (*HintNotice) kind() Kind     { return KindHintNotice }
func (*PreviewRequest) kind() Kind { return KindPreviewRequest }
func (*PreviewReply) kind() Kind   { return KindPreviewReply }

func (h Hints) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, h.Own), h.Copies)
}

func (m *HintCopy) append(b []byte) []byte {
	return append(binary.AppendUvarint(b, m.Ticket), m.Hints...)
}

func (m *HintAck) append(b []byte) []byte {
	b = binary.AppendUvarint(b, m.Ticket)
	if m.Stored {
		return append(b, 1)
	}
	return append(b, 0)
}

func (m *HintNotice) append(b []byte) []byte {
	return append(append(binary.AppendUvarint(b, m.Number), byte(m.News)), m.Stream...)
}

func (m *PreviewRequest) append(b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(b, m.Ticket), uint64(m.Slot)), m.Commands...)
}

func (m *PreviewReply) append(b []byte) []byte {
	return append(binary.AppendUvarint(b, m.Ticket), m.Reply...)
}

func decodeHintMessage(kind Kind, r *codec.Reader) Message {
	ticket := r.Uvarint()
	switch kind {
	case KindHintCopy:
		return &HintCopy{Ticket: ticket, Hints: r.Rest()}
	case KindHintAck:
		return &HintAck{Ticket: ticket, Stored: r.Byte() == 1}
	case KindHintNotice:
		return &HintNotice{Number: ticket, News: HintNews(r.Byte()), Stream: r.Rest()}
	case KindPreviewRequest:
		return &PreviewRequest{Ticket: ticket, Slot: r.Uvarint32(), Commands: r.Rest()}
	}
	return &PreviewReply{Ticket: ticket, Reply: r.Rest()}
}
