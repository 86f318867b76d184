package wire

import (
	"math"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// Long messages get frames of their own, which short frames may pass (links.Lane). Nodes tolerate any order of messages, but a follower
// rejects an append that passes an earlier one, and the leader would send both again. So the appends of a tablet keep their order.

// frameStart is the length of the message SyncedWrites, with which each frame begins. The message Lane may follow.
const frameStart = 10

// LaneOf returns the lane of a frame from an Outbox.
func LaneOf(frame []byte) links.Lane {
	if len(frame) < frameStart+3 || Kind(frame[0]) != KindSyncedWrites || Kind(frame[frameStart]) != KindLane {
		return links.Short
	}
	return links.Lane(frame[frameStart+2])
}

// laneFor returns the lane of a message. A HintCopy is always in links.Short, because its receiver refuses one that passes another.
func laneFor(m Message) links.Lane {
	size := 0
	switch m := m.(type) {
	case *Request:
		size = len(m.Commands)
	case *Response:
		size = len(m.Replies)
	case *ReplicaReply:
		size = len(m.Replies)
	case *PreviewRequest:
		size = len(m.Commands)
	case *PreviewReply:
		size = len(m.Reply)
	case *KeysRequest:
		size = len(m.Shares)
	case *KeysReply:
		size = len(m.Shares)
	case *Part:
		size = len(m.Data)
	case *SnapshotChunk, *BackupPage:
		return links.Copy
	}
	if size >= links.LongMessage {
		return links.Long
	}
	return links.Short
}

const (
	// unsent is the position in the lane links.Long of an append that is still in the outbox.
	unsent = math.MaxUint64
	// followFor is the number of bytes in that lane, after a tablet's long append, for which its short appends follow it. If other
	// messages keep the lane busy for longer, the next append passes those that still wait, and the leader sends these short ones again.
	followFor = 1 << 20
)

// raftLane returns the lane of a Raft message.
func (o *Outbox) raftLane(b *box, tablet uint32, encoded []byte) links.Lane {
	if len(encoded) >= links.LongMessage {
		if b.longAppends == nil {
			b.longAppends = map[uint32]uint64{}
		}
		b.longAppends[tablet] = unsent
		return links.Long
	}
	if b.longAppends[tablet] == 0 || o.IsAppend == nil || !o.IsAppend(encoded) {
		return links.Short
	}
	if o.appendWithin(b, tablet, followFor) {
		return links.Long
	}
	delete(b.longAppends, tablet)
	return links.Short
}

// LongAppendWaits reports whether the last long append of a tablet for a node has yet to be written to the connection.
func (o *Outbox) LongAppendWaits(to ident.NodeID, tablet uint32) bool {
	b := o.boxes[to]
	return b != nil && b.longAppends[tablet] > 0 && o.appendWithin(b, tablet, 0)
}

// appendWithin reports whether the lane links.Long is busy, and has not yet written a tablet's last long append and further bytes.
func (o *Outbox) appendWithin(b *box, tablet uint32, further uint64) bool {
	end, waiting := b.longAppends[tablet], !b.parts[longPart].empty()
	if end == unsent {
		return waiting
	}
	l := o.Links.To(b.to)
	return (waiting || l.Sending()) && end <= l.Queued && l.Written < end+further // a new connection counts from 0
}

// placeAppends notes the position of the long appends that have just been sent, and forgets old ones.
func (o *Outbox) placeAppends(b *box) {
	if len(b.longAppends) == 0 {
		return
	}
	l := o.Links.To(b.to)
	for tablet, end := range b.longAppends {
		if end == unsent {
			b.longAppends[tablet] = l.Queued
		} else if l.Written >= end+followFor {
			delete(b.longAppends, tablet)
		}
	}
}
