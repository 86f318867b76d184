package wire

import (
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

// laneFor returns the lane of a message.
func laneFor(m Message) links.Lane {
	size := 0
	switch m := m.(type) {
	case *Request:
		size = len(m.Commands)
	case *Response:
		size = len(m.Replies)
	case *ReplicaReply:
		size = len(m.Replies)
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

// raftLane returns the lane of a Raft message.
func (o *Outbox) raftLane(b *box, tablet uint32, encoded []byte) links.Lane {
	if len(encoded) >= links.LongMessage {
		if b.longAppends == nil {
			b.longAppends = map[uint32]bool{}
		}
		b.longAppends[tablet] = true
		return links.Long
	}
	if len(b.longAppends) == 0 || !b.longAppends[tablet] || o.IsAppend == nil || !o.IsAppend(encoded) {
		return links.Short
	}
	if b.parts[longPart].empty() && !o.Links.To(b.to).Sending {
		clear(b.longAppends)
		return links.Short
	}
	return links.Long
}
