package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// RootRequest asks a node to sign the root of a ledger, if its replica has the same one (package witness).
type RootRequest struct {
	Ticket uint64
	Size   uint64
	// Signed is what the node is to sign. Key is any key of the ledger.
	Signed, Key []byte
}

// RootSignature answers a RootRequest. Its fields are empty if the node does not sign.
type RootSignature struct {
	Ticket         uint64
	Key, Signature []byte
}

func (*RootRequest) kind() Kind   { return KindRootRequest }
func (*RootSignature) kind() Kind { return KindRootSignature }

func (m *RootRequest) append(b []byte) []byte {
	return append(codec.AppendBlob(binary.AppendUvarint(binary.AppendUvarint(b, m.Ticket), m.Size), m.Signed), m.Key...)
}

func (m *RootSignature) append(b []byte) []byte {
	return append(codec.AppendBlob(binary.AppendUvarint(b, m.Ticket), m.Key), m.Signature...)
}
