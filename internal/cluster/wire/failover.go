package wire

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Role is a node's part in the choice of the master that Sentinels name (package failover).
type Role byte

// The roles.
const (
	RoleUnable    Role = iota // the node has no Sentinel, or cannot serve clients
	RoleSearching             // it can serve, and reaches no master
	RoleReplica               // it reaches a master
	RoleMaster
)

// Failover is the part of a NodeStatus that concerns Sentinels. It is zero if the node has none.
type Failover struct {
	// Sentinel is the address of the node's Sentinel, and Addr the address that Sentinels name for the node.
	Sentinel, Addr string
	Role           Role
	// Epoch is that of the node's master. Without a master, it is the highest one that the node knows.
	Epoch uint64
}

func (f *Failover) append(b []byte) []byte {
	b = codec.AppendBlob(codec.AppendBlob(b, []byte(f.Sentinel)), []byte(f.Addr))
	return binary.AppendUvarint(append(b, byte(f.Role)), f.Epoch)
}

func decodeFailover(r *codec.Reader) Failover {
	return Failover{Sentinel: string(r.Blob()), Addr: string(r.Blob()), Role: Role(r.Byte()), Epoch: r.Uvarint()}
}
