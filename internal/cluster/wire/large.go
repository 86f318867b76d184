package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// RegistryChanges answers a RegistryRequest with the changes since its revision (registry.History).
type RegistryChanges struct{ Encoded []byte }

// Suspicion says that a node has not answered the sender's pings for half of the time after which a connection ends.
type Suspicion struct{ Node ident.NodeID }

func (*RegistryChanges) kind() Kind { return KindRegistryChanges }
func (*Suspicion) kind() Kind       { return KindSuspicion }

func (m *RegistryChanges) append(b []byte) []byte { return append(b, m.Encoded...) }
func (m *Suspicion) append(b []byte) []byte       { return append(b, m.Node[:]...) }

func (m RegistryRequest) append(b []byte) []byte {
	if m.Have == 0 {
		return b
	}
	return binary.BigEndian.AppendUint64(b, m.Have)
}

func decodeRegistryRequest(r *codec.Reader) (m RegistryRequest) {
	if rest := r.Rest(); len(rest) >= 8 {
		m.Have = binary.BigEndian.Uint64(rest)
	}
	return m
}

// IsBackground reports whether a frame holds only messages whose senders have timeouts of their own, or expect no answer. Such a
// frame is no reason to ping its receiver.
func IsBackground(frame []byte) bool {
	for kind := range Kinds(frame) {
		switch kind {
		case KindSyncedWrites, KindNodeStatus, KindProcessReport, KindSuspicion, KindRing,
			KindRegistryRequest, KindRegistry, KindRegistryChanges, KindSurvey, KindReport:
		default:
			return false
		}
	}
	return true
}
