package wire

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// FrameSize is the size at which an outbox begins another frame for the same node. A frame exceeds it by at most one
// message.
const FrameSize = 4 << 20

// Outbox collects the messages of the worker for each node. Early messages may be sent at once. Late
// messages, such as votes and acknowledgements, rely on the writes so far, and must wait until these are on disk.
type Outbox struct {
	// SyncedWrites is the number of synced writes on this node's disk. Each frame begins with its value at the time of
	// sending.
	SyncedWrites uint64
	// Closed drops all frames: this process must not send any more.
	Closed bool
	// Long carries the messages that do not fit into a frame.
	Long LongMessages
	// Links and IsAppend, which looks at a Raft message, keep the appends of a tablet in order. Both may be nil.
	Links    *links.Table
	IsAppend func(encoded []byte) bool

	boxes map[ident.NodeID]*box
	order []*box // the boxes that hold messages
	ended bool   // EndSync is running
}

// The parts of a box.
const (
	earlyPart = iota // the parts of early messages have the numbers of their lanes
	longPart
	copyPart
	syncingPart // the late messages from before BeginSync
	latePart
	partsOfBox
)

type box struct {
	to    ident.NodeID
	parts [partsOfBox]part
	used  bool
	// longAppends holds the tablets whose appends may wait in the lane links.Long, each with links.Link.Queued after its last long one.
	longAppends map[uint32]uint64
}

type part struct {
	full [][]byte
	open []byte
}

func (p *part) empty() bool { return len(p.open)+len(p.full) == 0 }

// NewOutbox returns an empty outbox.
func NewOutbox() *Outbox {
	o := &Outbox{boxes: map[ident.NodeID]*box{}}
	o.Long.out = o
	return o
}

// Add appends a message for a node.
func (o *Outbox) Add(to ident.NodeID, late bool, m Message) {
	p := o.part(o.box(to), late, laneFor(m))
	start := len(p.open)
	p.open = append(p.open, byte(m.kind()))
	// The length of the body is not known yet, so it gets a fixed width and is filled in below.
	p.open = append(p.open, 0, 0, 0, 0, 0)
	p.open = m.append(p.open)
	putLength(p.open[start+1:], len(p.open)-start-messageHead)
	if encoded := p.open[start:]; len(encoded) > maxWhole && o.Long.Allowed {
		p.open = slices.Clone(p.open[:start])
		o.Long.send(to, late, encoded)
	}
}

// messageHead is the size of the kind and the length that Add writes.
const messageHead = 6

// Raft appends an encoded Raft message of a tablet.
func (o *Outbox) Raft(to ident.NodeID, tablet uint32, late bool, encoded []byte) {
	b := o.box(to)
	p := o.part(b, late, o.raftLane(b, tablet, encoded))
	p.open = append(codec.GrowBuffer(p.open, 1+2*binary.MaxVarintLen64+len(encoded)), byte(KindRaft))
	p.open = binary.AppendUvarint(p.open, uint64(len(encoded)+uvarintLen(uint64(tablet))))
	p.open = binary.AppendUvarint(p.open, uint64(tablet))
	p.open = append(p.open, encoded...)
}

func (o *Outbox) box(to ident.NodeID) *box {
	b := o.boxes[to]
	if b == nil {
		b = &box{to: to}
		o.boxes[to] = b
	}
	if !b.used {
		b.used = true
		o.order = append(o.order, b)
	}
	return b
}

// part returns the part for the next message. Late messages are all in the lane links.Short.
func (o *Outbox) part(b *box, late bool, lane links.Lane) *part {
	p := &b.parts[lane]
	if late && o.ended {
		p = &b.parts[syncingPart]
	} else if late {
		p = &b.parts[latePart]
	}
	if len(p.open) >= FrameSize {
		p.full = append(p.full, p.open)
		p.open = nil
	}
	if len(p.open) == 0 {
		p.open = append(p.open, byte(KindSyncedWrites), 8, 0, 0, 0, 0, 0, 0, 0, 0) // flush fills in the number
		if !late && lane != links.Short {
			p.open = append(p.open, byte(KindLane), 1, byte(lane))
		}
	}
	return p
}

// Pending reports whether the outbox holds any message.
func (o *Outbox) Pending() bool { return len(o.order) > 0 }

// BeforeSync calls send with each early frame and removes these frames. send must not keep the frame.
func (o *Outbox) BeforeSync(send func(to ident.NodeID, frame []byte)) {
	for which := earlyPart; which <= copyPart; which++ {
		o.flush(which, send)
	}
}

// BeginSync reports that an fsync of all writes so far begins. Later messages wait for the next one. EndSync must follow before the next call.
func (o *Outbox) BeginSync() {
	for _, b := range o.order {
		b.parts[syncingPart], b.parts[latePart] = b.parts[latePart], b.parts[syncingPart]
	}
}

// AfterSync is BeginSync and EndSync, for a caller that has synced all its writes.
func (o *Outbox) AfterSync(send func(to ident.NodeID, frame []byte)) {
	o.BeginSync()
	o.EndSync(func() {}, send)
}

// EndSync calls send with each late frame from before BeginSync, and removes these frames. First it calls add, whose late messages must rely
// on no later write. send must not keep the frame.
func (o *Outbox) EndSync(add func(), send func(to ident.NodeID, frame []byte)) {
	o.ended = true
	add()
	o.ended = false
	o.flush(syncingPart, send)
	for _, b := range o.order {
		b.used = slices.ContainsFunc(b.parts[:], func(p part) bool { return !p.empty() })
	}
	kept := o.order[:0]
	for _, b := range o.order {
		if b.used {
			kept = append(kept, b)
		}
	}
	clear(o.order[len(kept):])
	o.order = kept
}

func (o *Outbox) flush(which int, send func(to ident.NodeID, frame []byte)) {
	if o.Closed {
		send = func(ident.NodeID, []byte) {}
	}
	for _, b := range o.order {
		p := &b.parts[which]
		if p.empty() {
			continue
		}
		for _, f := range p.full {
			binary.BigEndian.PutUint64(f[2:], o.SyncedWrites)
			send(b.to, f)
			codec.ReuseBuffer(f)
		}
		p.full = nil
		if len(p.open) > 0 {
			binary.BigEndian.PutUint64(p.open[2:], o.SyncedWrites)
			send(b.to, p.open)
		}
		p.open = codec.ReuseBuffer(p.open)
		if which == longPart {
			o.placeAppends(b)
		}
	}
}

// Retain drops the empty buffers of all nodes for which keep returns false. It returns the number of nodes that still
// have buffers.
func (o *Outbox) Retain(keep func(ident.NodeID) bool) int {
	for node, b := range o.boxes {
		if !b.used && !keep(node) {
			delete(o.boxes, node)
		}
	}
	return len(o.boxes)
}

// putLength writes n as a uvarint of exactly five bytes, which any uvarint decoder accepts.
func putLength(b []byte, n int) {
	for i := range 4 {
		b[i] = byte(n>>(7*i)) | 0x80
	}
	b[4] = byte(n >> 28)
}

func uvarintLen(v uint64) int {
	n := 1
	for v >= 0x80 {
		v >>= 7
		n++
	}
	return n
}
