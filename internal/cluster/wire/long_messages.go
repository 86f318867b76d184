package wire

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// Part is a part of a message that does not fit into a frame. Size is that of the whole message, with its kind and its length.
type Part struct {
	Transfer, Size, Offset uint64
	Data                   []byte
}

// PartRequest asks for the Part that begins at an offset. After the last one, the offset is the size.
type PartRequest struct{ Transfer, Offset uint64 }

func (*Part) kind() Kind        { return KindPart }
func (*PartRequest) kind() Kind { return KindPartRequest }

func (m *Part) append(b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, m.Transfer), m.Size), m.Offset), m.Data...)
}

func (m *PartRequest) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, m.Transfer), m.Offset)
}

const (
	// MaxReplies is the size of the replies that a message in one frame carries at most. maxWhole has room for its other fields.
	MaxReplies = 60 << 20
	maxWhole   = MaxReplies + 1<<10
	// maxLong bounds the size of a long message, and maxTransfers the number of those that a node sends, and of those that it receives.
	maxLong      = 5 << 28
	maxTransfers = 4
	// A transfer that has not moved for stalledAfter gives way to another one. After abandonedAfter it ends.
	stalledAfter   = time.Second
	abandonedAfter = 10 * time.Second
)

// LongMessages sends and receives the messages of an Outbox that do not fit into a frame. The receiver asks for one part after the other,
// so other messages pass between them. Like any message, a long one may be lost: the sender of a request repeats it.
type LongMessages struct {
	// Allowed is set once all members know parts. Until then, no message is divided.
	Allowed bool

	out                *Outbox
	serial             uint64
	sending, receiving []*transfer
}

// transfer is a long message under way.
type transfer struct {
	node    ident.NodeID
	number  uint64
	encoded []byte // at the receiver, its capacity is the size
	// moved is set when a part passes. The next Tick notes its time in movedAt.
	moved   bool
	movedAt time.Duration
	// waitsUntil is when the next part has passed at the latest, even behind the longest frame. Otherwise it is lost.
	waitsUntil time.Duration
	stalled    bool
}

// send begins to send an encoded message, and keeps it. A request that is repeated meanwhile has the same answer, which is dropped.
func (l *LongMessages) send(to ident.NodeID, late bool, encoded []byte) {
	l.sending = withoutStalled(l.sending)
	if len(l.sending) == maxTransfers || slices.ContainsFunc(l.sending, func(t *transfer) bool { return t.node == to && sameSubject(t.encoded, encoded) }) {
		return
	}
	l.serial++
	t := &transfer{node: to, number: l.serial, encoded: encoded}
	l.sending = append(l.sending, t)
	l.sendPart(t, late, 0)
}

// sameSubject reports whether two encoded messages have the same kind and the same first number, which names their request.
func sameSubject(a, b []byte) bool {
	x, _ := binary.Uvarint(a[messageHead:])
	y, _ := binary.Uvarint(b[messageHead:])
	return a[0] == b[0] && x == y
}

func (l *LongMessages) sendPart(t *transfer, late bool, offset uint64) {
	size := uint64(len(t.encoded))
	t.moved, t.stalled = true, false
	l.out.Add(t.node, late, &Part{Transfer: t.number, Size: size, Offset: offset, Data: t.encoded[offset:min(offset+FrameSize, size)]})
}

// HandleRequest sends the part that a node asks for.
func (l *LongMessages) HandleRequest(from ident.NodeID, m *PartRequest) {
	switch i := find(l.sending, from, m.Transfer); {
	case i < 0:
	case m.Offset < uint64(len(l.sending[i].encoded)):
		l.sendPart(l.sending[i], false, m.Offset)
	default:
		l.sending = slices.Delete(l.sending, i, i+1)
	}
}

// HandlePart takes a part and asks for the next one. After the last one it returns the message, for Each; otherwise nil.
func (l *LongMessages) HandlePart(from ident.NodeID, m *Part) (encoded []byte) {
	if m.Offset == 0 {
		// The number may be that of an earlier process of the node.
		l.receiving = slices.DeleteFunc(withoutStalled(l.receiving), func(t *transfer) bool { return t.node == from && t.number == m.Transfer })
		if len(l.receiving) == maxTransfers || m.Size > maxLong {
			return nil
		}
		l.receiving = append(l.receiving, &transfer{node: from, number: m.Transfer, encoded: make([]byte, 0, m.Size)})
	}
	i := find(l.receiving, from, m.Transfer)
	if i < 0 {
		return nil
	}
	t := l.receiving[i]
	if m.Size != uint64(cap(t.encoded)) || m.Offset != uint64(len(t.encoded)) || len(m.Data) > cap(t.encoded)-len(t.encoded) {
		return nil
	}
	t.encoded, t.moved, t.stalled = append(t.encoded, m.Data...), true, false
	l.out.Add(from, false, &PartRequest{Transfer: t.number, Offset: uint64(len(t.encoded))})
	if len(t.encoded) < cap(t.encoded) {
		return nil
	}
	l.receiving = slices.Delete(l.receiving, i, i+1)
	return t.encoded
}

// Tick ends the transfers that do not move any more.
func (l *LongMessages) Tick(now time.Duration) {
	abandoned := func(t *transfer) bool {
		if t.moved {
			t.moved, t.movedAt, t.waitsUntil = false, now, now+links.Crossing(maxWhole+FrameSize)
		}
		if now < t.waitsUntil && l.out.Links.To(t.node).Occupied {
			t.movedAt = now
		}
		t.stalled = now >= t.movedAt+l.out.Links.Wait(stalledAfter, 2)
		return now >= t.movedAt+abandonedAfter
	}
	l.sending, l.receiving = slices.DeleteFunc(l.sending, abandoned), slices.DeleteFunc(l.receiving, abandoned)
}

func withoutStalled(list []*transfer) []*transfer {
	return slices.DeleteFunc(list, func(t *transfer) bool { return t.stalled })
}

func find(list []*transfer, node ident.NodeID, number uint64) int {
	return slices.IndexFunc(list, func(t *transfer) bool { return t.node == node && t.number == number })
}
