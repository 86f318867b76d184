package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/redis/request"
)

// ReplicaRead asks one replica of a tablet for its position, and for the replies to reads, whether it leads or not (package quorum).
type ReplicaRead struct {
	ID     uint64
	Tablet uint32
	Known  request.Known
	// Applied is the last log entry that the sender's replica has applied. A replica that has applied less does not evaluate the
	// reads.
	Applied uint64
	// Index, if not 0, makes the replica wait until it has applied the log up to there, and evaluate the reads then.
	Index    uint64
	Commands []byte
}

// ReplicaReply answers a ReplicaRead. With request.Done, it has a tablet.Position, and Replies unless the replica has not evaluated the
// reads.
type ReplicaReply struct {
	ID                               uint64
	Outcome                          request.Outcome
	Replica, Epoch, Applied, Pending uint64
	Replies                          []byte
}

func (*ReplicaRead) kind() Kind  { return KindReplicaRead }
func (*ReplicaReply) kind() Kind { return KindReplicaReply }

func (m *ReplicaRead) append(b []byte) []byte {
	for _, v := range [...]uint64{m.ID, uint64(m.Tablet), uint64(m.Known.End), m.Known.Layout + 1, m.Applied, m.Index} {
		b = binary.AppendUvarint(b, v)
	}
	return append(b, m.Commands...)
}

func (m *ReplicaReply) append(b []byte) []byte {
	b = append(binary.AppendUvarint(b, m.ID), byte(m.Outcome))
	for _, v := range [...]uint64{m.Replica, m.Epoch, m.Applied, m.Pending} {
		b = binary.AppendUvarint(b, v)
	}
	return append(b, m.Replies...)
}
