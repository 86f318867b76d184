package tablet

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
)

// outgoing and incoming are the sender and the receiver of a snapshot transfer. One chunk is in flight at a time.
type outgoing struct {
	id      uint64
	group   *Group
	to      int
	replica uint64
	source  *OutgoingSnapshot
	chunk   Chunk // the chunk in flight
	seq     uint64
	from    Cursor        // the position at which the chunk begins
	at      time.Duration // when the chunk was last sent
	began   time.Duration
}

type incoming struct {
	from, transfer uint64
	sink           *IncomingSnapshot
	stored         uint64
	next           []byte
	installing     bool
	log            kv.Group
}

func (n *node) startTransfers() {
	for _, r := range n.group.Lagging() {
		if !n.live(r.Node) || n.sending(r.ID) {
			continue
		}
		src, err := n.group.Snapshot()
		n.must(err)
		n.w.transfers++
		n.w.snapshots++
		o := &outgoing{id: n.w.transfers, group: n.group, replica: r.ID, source: src, began: n.w.now}
		for _, other := range n.w.nodes {
			if other.id == r.Node {
				o.to = other.at
			}
		}
		n.w.logf("node %d sends a snapshot at %d to node %d", n.at, src.Position.Index, o.to)
		n.out[o.id] = o
		n.nextChunk(o)
	}
}

func (n *node) sending(replica uint64) bool {
	for _, o := range n.out {
		if o.group == n.group && o.replica == replica {
			return true
		}
	}
	return false
}

func (n *node) nextChunk(o *outgoing) {
	o.from = o.chunk.End
	o.seq++
	n.sendChunk(o)
}

func (n *node) sendChunk(o *outgoing) {
	var err error
	o.chunk, err = o.source.Read(o.from, n.w.chunk) // again, if the chunk was lost
	if errors.Is(err, kv.ErrCorrupt) {
		o.group.NoteCorruption(err)
		n.endOut(o)
		return
	}
	n.must(err)
	o.at = n.w.now
	id, replica, head, seq, chunk := o.id, o.replica, o.source.Head, o.seq, o.chunk.Data
	n.w.send(n.at, o.to, func() { n.w.nodes[o.to].chunkIn(n.at, id, replica, head, seq, chunk) })
}

func (n *node) tickOut() {
	for _, id := range slices.Sorted(maps.Keys(n.out)) {
		o := n.out[id]
		if o.group != n.group || !o.group.Leading() || n.w.now > o.began+20*time.Second {
			n.endOut(o)
			continue
		}
		if n.w.now > o.at+200*time.Millisecond {
			n.sendChunk(o)
		}
	}
}

func (n *node) endOut(o *outgoing) {
	delete(n.out, o.id)
	n.must(o.source.Close())
	for _, other := range n.out {
		if other.group == o.group {
			return
		}
	}
	o.group.ReleaseLog()
}

// States of a transfer at the receiver.
const (
	receiving = iota
	installed
	declined
)

func (n *node) verdict(from int, transfer, seq uint64, state int) {
	n.w.send(n.at, from, func() { n.w.nodes[from].verdictIn(transfer, seq, state) })
}

func (n *node) verdictIn(transfer, seq uint64, state int) {
	o, ok := n.out[transfer]
	switch {
	case !ok:
	case state == receiving:
		if seq == o.seq && !o.chunk.Last {
			n.nextChunk(o)
		}
	case state == installed:
		if n.group == o.group {
			n.must(n.group.Acknowledge(o.replica, o.source.Position.Index))
		}
		n.endOut(o)
	default:
		n.endOut(o)
	}
}

func (n *node) chunkIn(from int, transfer, replica uint64, head []byte, seq uint64, chunk []byte) {
	if n.w.stall != nil && n.w.stall(n) {
		return
	}
	in := n.in
	if in == nil || in.transfer != transfer {
		if in != nil && in.installing {
			return
		}
		if seq != 1 || n.group == nil || n.group.Replica() != replica {
			n.verdict(from, transfer, seq, declined)
			return
		}
		sink, err := NewIncomingSnapshot(n.w.tablet, n.id, n.w.machine(), n.store, head)
		n.must(err)
		if n.group.Contains(sink.Position()) {
			n.verdict(from, transfer, seq, installed)
			return
		}
		if n.overlaps(sink) || !n.group.NeedsSnapshot(sink.Position()) {
			n.verdict(from, transfer, seq, declined)
			return
		}
		sink.moveSize = n.w.move
		n.group.AwaitRepair(sink.Position())
		in = &incoming{from: uint64(from), transfer: transfer, sink: sink}
		n.in = in
	}
	switch {
	case in.installing:
	case seq == in.stored:
		n.verdict(from, transfer, seq, receiving)
	case seq == in.stored+1:
		in.next = chunk
	}
}

// stepIncoming adds the received chunk to the Write of the next turn.
func (n *node) stepIncoming() {
	in := n.in
	if in == nil {
		return
	}
	if in.installing {
		n.stepInstall(in)
		return
	}
	if in.next == nil {
		return
	}
	chunk := in.next
	in.next = nil
	if n.group == nil || n.overlaps(in.sink) || !n.group.NeedsSnapshot(in.sink.Position()) {
		state := declined
		if n.group != nil && n.group.Contains(in.sink.Position()) {
			state = installed
		}
		n.in = nil
		n.after = append(n.after, func() { n.verdict(int(in.from), in.transfer, in.stored, state) })
		return
	}
	log := n.group.Log()
	w, whole, err := in.sink.Receive(chunk, n.group)
	n.must(err)
	in.stored++
	n.addExtra(w)
	if !in.sink.Complete() {
		n.after = append(n.after, func() { n.verdict(int(in.from), in.transfer, in.stored, receiving) })
		return
	}
	in.installing, in.log = true, log
	n.group.Abandon()
	n.group = nil
	n.after = append(n.after, func() {})
	if whole {
		n.after = append(n.after, func() { n.installed(in, w) })
	}
}

func (n *node) stepInstall(in *incoming) {
	w, last, err := in.sink.Move(in.log)
	n.must(err)
	n.addExtra(w)
	n.w.moved++
	if last {
		n.after = append(n.after, func() { n.installed(in, w) })
	}
}

func (n *node) addExtra(w *kv.Write) {
	n.extra.Log, n.extra.State = append(n.extra.Log, w.Log...), append(n.extra.State, w.State...)
}

func (n *node) installed(in *incoming, w *kv.Write) {
	stored, err := LogAfter(w, in.log)
	n.must(err)
	g, err := Open(n.config(), stored, n.mono())
	n.must(err)
	n.in = nil
	n.adopt(g)
	n.w.installed++
	n.w.logf("node %d installed a snapshot at %d", n.at, in.sink.Position().Index)
	n.verdict(int(in.from), in.transfer, in.stored, installed)
}
