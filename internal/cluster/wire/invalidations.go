package wire

import (
	"encoding/binary"
)

// Invalidations precedes a Response. It names the sender's latest message about changed keys (pubsub.Mark), which may arrive later.
type Invalidations struct{ Origin, Number uint64 }

func (*Invalidations) kind() Kind { return KindInvalidations }

func (m *Invalidations) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, m.Origin), m.Number)
}
