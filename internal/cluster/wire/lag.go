package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// LogFloor tells a follower the index up to which the voters of a tablet have the log.
type LogFloor struct {
	Tablet uint32
	Index  uint64
}

func (*LogFloor) kind() Kind { return KindLogFloor }

func (m *LogFloor) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Tablet)), m.Index)
}

// Lag tells how far the replicas on a node are behind those of the sender.
type Lag struct {
	Node ident.NodeID
	// Tablets is the number of these replicas, and Copies the number of those that receive a snapshot. Tablet lacks the most.
	Tablets, Copies, Tablet uint32
	// Bytes is what they lack together. Rate is by how many bytes that shrinks in a second.
	Bytes, Rate uint64
}

func (*Lag) kind() Kind { return KindLag }

func (m *Lag) append(b []byte) []byte {
	b = append(b, m.Node[:]...)
	for _, v := range [...]uint64{uint64(m.Tablets), uint64(m.Copies), uint64(m.Tablet), m.Bytes, m.Rate} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

func decodeLag(r *codec.Reader) *Lag {
	return &Lag{Node: decodeNode(r), Tablets: r.Uvarint32(), Copies: r.Uvarint32(), Tablet: r.Uvarint32(), Bytes: r.Uvarint(), Rate: r.Uvarint()}
}
