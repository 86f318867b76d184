package tablet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// Role is the role of a replica in its group.
type Role uint8

// The roles. Their numbers are part of the disk format.
//
// A removed voter becomes Outgoing, then Former, and is deleted once the descriptor no longer names it. The remaining
// voters need its vote until they know that the joint configuration has ended.
const (
	// Learner receives the log and has no vote.
	Learner Role = iota + 1
	// Voter has a vote.
	Voter
	// Incoming is a voter of only the new half of a joint configuration.
	Incoming
	// Outgoing is a voter of only the old half of a joint configuration. It becomes Former afterwards.
	Outgoing
	// Former is a removed voter whose vote no longer counts. It still answers replicas that do not know of its
	// removal, until a majority of the voters has the removal on disk.
	Former
)

// String returns the name of the role.
func (r Role) String() string {
	switch r {
	case Learner:
		return "learner"
	case Voter:
		return "voter"
	case Incoming:
		return "incoming"
	case Outgoing:
		return "outgoing"
	case Former:
		return "former"
	}
	return "unknown"
}

// Votes reports whether a replica with this role votes in at least one half of a joint configuration.
func (r Role) Votes() bool { return r == Voter || r == Incoming || r == Outgoing }

// Stays reports whether a replica with this role remains a member after the transition.
func (r Role) Stays() bool { return r != Outgoing && r != Former }

// Replica is one copy of a tablet. Ids are never reused within a tablet, so a removed replica cannot be mistaken for
// a later one on the same node.
type Replica struct {
	ID   uint64
	Node ident.NodeID
	Role Role
}

// Descriptor lists the replicas of a tablet. It is part of the replicated state: only entries of the tablet's own log
// change it, and each change raises the epoch.
type Descriptor struct {
	Epoch    uint64
	Replicas []Replica // ordered by ID
	NextID   uint64    // the id of the next new replica
	// Joint is set in a joint configuration: decisions need a majority of both halves.
	Joint bool
}

// Find returns the replica on a node.
func (d *Descriptor) Find(node ident.NodeID) (Replica, bool) {
	for _, r := range d.Replicas {
		if r.Node == node {
			return r, true
		}
	}
	return Replica{}, false
}

// Replica returns the replica with an id.
func (d *Descriptor) Replica(id uint64) (Replica, bool) {
	for _, r := range d.Replicas {
		if r.ID == id {
			return r, true
		}
	}
	return Replica{}, false
}

// Nodes returns the nodes of the replicas in the order of the replica ids.
func (d *Descriptor) Nodes() []ident.NodeID {
	nodes := make([]ident.NodeID, len(d.Replicas))
	for i, r := range d.Replicas {
		nodes[i] = r.Node
	}
	return nodes
}

// Voters returns the voters; of a joint configuration, those of the new half.
func (d *Descriptor) Voters() []Replica {
	var out []Replica
	for _, r := range d.Replicas {
		if r.Role == Voter || r.Role == Incoming {
			out = append(out, r)
		}
	}
	return out
}

// CountVoters returns the length of Voters without allocating.
func (d *Descriptor) CountVoters() (n int) {
	for i := range d.Replicas {
		if role := d.Replicas[i].Role; role == Voter || role == Incoming {
			n++
		}
	}
	return n
}

// LeastMajority returns the number of replicas that have every committed entry, at least. In a joint configuration, entries may still come from
// the smaller half.
func (d *Descriptor) LeastMajority() int {
	var in, out int
	for i := range d.Replicas {
		switch d.Replicas[i].Role {
		case Voter:
			in, out = in+1, out+1
		case Incoming:
			in++
		case Outgoing:
			out++
		}
	}
	return min(in, out)/2 + 1
}

// Majority reports whether the replicas that satisfy ok form a majority; in a joint configuration, of both halves.
func (d *Descriptor) Majority(ok func(Replica) bool) bool {
	var in, inOK, out, outOK int
	for _, r := range d.Replicas {
		good := ok(r)
		if r.Role == Voter || r.Role == Incoming {
			in++
			if good {
				inOK++
			}
		}
		if r.Role == Voter || r.Role == Outgoing {
			out++
			if good {
				outOK++
			}
		}
	}
	return inOK > in/2 && outOK > out/2
}

// Clone returns a deep copy.
func (d *Descriptor) Clone() Descriptor {
	c := *d
	c.Replicas = slices.Clone(d.Replicas)
	return c
}

// leaveJoint returns the descriptor after a joint configuration: incoming replicas become voters, outgoing ones former.
func (d *Descriptor) leaveJoint() Descriptor {
	c := d.Clone()
	c.Epoch, c.Joint = d.Epoch+1, false
	for i := range c.Replicas {
		switch r := &c.Replicas[i]; r.Role {
		case Outgoing:
			r.Role = Former
		case Incoming:
			r.Role = Voter
		}
	}
	return c
}

// dropFormer returns the descriptor without its former replicas.
func (d *Descriptor) dropFormer() Descriptor {
	c := d.Clone()
	c.Epoch = d.Epoch + 1
	c.Replicas = slices.DeleteFunc(c.Replicas, func(r Replica) bool { return r.Role == Former })
	return c
}

// HasFormer reports whether there are former replicas, which the leader is about to dismiss.
func (d *Descriptor) HasFormer() bool {
	return slices.ContainsFunc(d.Replicas, func(r Replica) bool { return r.Role == Former })
}

// Changing reports whether a change of the voters is in progress: a joint configuration, or former replicas after it.
func (d *Descriptor) Changing() bool { return d.Joint || d.HasFormer() }

// String returns the descriptor in readable form: "epoch 3: 1@aabbccdd voter, 2@... learner".
func (d *Descriptor) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "epoch %d:", d.Epoch)
	for i, r := range d.Replicas {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, " %d@%s %s", r.ID, r.Node.Short(), r.Role)
	}
	return b.String()
}

const maxReplicas = 32

var errDescriptor = errors.New("tablet: damaged descriptor")

// Append appends the encoded descriptor: epoch and next id (uvarint), joint (1 byte, 0 or 1), number of replicas
// (uvarint), then for each id (uvarint), node (16 bytes), role (1 byte).
func (d *Descriptor) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, d.Epoch)
	dst = binary.AppendUvarint(dst, d.NextID)
	dst = append(dst, b2u(d.Joint))
	dst = binary.AppendUvarint(dst, uint64(len(d.Replicas)))
	for _, r := range d.Replicas {
		dst = binary.AppendUvarint(dst, r.ID)
		dst = append(dst, r.Node[:]...)
		dst = append(dst, byte(r.Role))
	}
	return dst
}

// DecodeDescriptor decodes a descriptor at the start of b and returns the remaining bytes.
func DecodeDescriptor(b []byte) (Descriptor, []byte, error) {
	r := codec.NewReader(b)
	d, err := decodeDescriptor(&r)
	return d, r.Rest(), err
}

func decodeDescriptor(r *codec.Reader) (Descriptor, error) {
	d := Descriptor{Epoch: r.Uvarint(), NextID: r.Uvarint()}
	joint, n := r.Byte(), r.Uvarint()
	if joint > 1 || n > maxReplicas {
		return Descriptor{}, errDescriptor
	}
	d.Joint = joint == 1
	last := uint64(0)
	for range n {
		var rep Replica
		rep.ID = r.Uvarint()
		r.Fill(rep.Node[:])
		rep.Role = Role(r.Byte())
		if rep.Role < Learner || rep.Role > Former || rep.ID <= last || rep.ID >= d.NextID {
			return Descriptor{}, errDescriptor
		}
		last = rep.ID
		d.Replicas = append(d.Replicas, rep)
	}
	if r.Failed() {
		return Descriptor{}, errDescriptor
	}
	return d, nil
}

func b2u(b bool) byte {
	if b {
		return 1
	}
	return 0
}
