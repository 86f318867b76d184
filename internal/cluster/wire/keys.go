package wire

import "encoding/binary"

// KeysRequest asks a node for keys of the tablets that it leads.
type KeysRequest struct {
	Ticket uint64
	Shares []byte // package spread
}

func (*KeysRequest) kind() Kind { return KindKeysRequest }

func (m *KeysRequest) append(b []byte) []byte {
	return append(binary.AppendUvarint(b, m.Ticket), m.Shares...)
}

// KeysReply answers a KeysRequest, or a part of it.
type KeysReply KeysRequest

func (*KeysReply) kind() Kind { return KindKeysReply }

func (m *KeysReply) append(b []byte) []byte { return (*KeysRequest)(m).append(b) }
