package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/ident"
)

// ProcessReport carries the sender's account of the processes of a node; see package core, account.go.
type ProcessReport struct {
	Node    ident.NodeID
	Account []byte
}

func (*ProcessReport) kind() Kind { return KindProcessReport }

func (m *ProcessReport) append(b []byte) []byte { return append(append(b, m.Node[:]...), m.Account...) }

// syncedSize is the length of the message that begins every frame.
const syncedSize = 10

// SyncedWrites returns the number of synced writes that the sender of a frame had on its disk when it sent the frame; 0
// if the frame does not begin with it.
func SyncedWrites(frame []byte) uint64 {
	if len(frame) < syncedSize || frame[0] != byte(KindSyncedWrites) || frame[1] != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(frame[2:])
}
