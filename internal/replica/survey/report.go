package survey

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Tablet is one node's report of a tablet of which it holds a replica.
type Tablet struct {
	Number uint32
	// End is the slot after the last one of the tablet; 0 for the system group.
	End uint16
	// Leads reports whether the node leads the tablet and is connected to a majority of its voters.
	Leads bool
	Term  uint64
	Epoch uint64 // of the descriptor that lists Replicas
	// Joint: a joint change of membership is under way, so decisions need a majority of the old and of the new voters.
	Joint    bool
	Replicas []Replica
	// Load is known only if Leads is set.
	Load Load
}

// Replica is one replica of a tablet.
type Replica struct {
	Node ident.NodeID
	Role tablet.Role
	// UpToDate: the replica is connected to the leader and lacks at most the last few log entries. Only the leader knows
	// this.
	UpToDate bool
}

// majority reports whether the replicas that ok accepts are a majority of the voters.
func (t *Tablet) majority(ok func(*Replica) bool) bool {
	var space [8]tablet.Replica
	d := tablet.Descriptor{Joint: t.Joint, Replicas: space[:0]}
	for i := range t.Replicas {
		// The id carries the index, so that ok receives the reported replica.
		d.Replicas = append(d.Replicas, tablet.Replica{ID: uint64(i), Role: t.Replicas[i].Role})
	}
	return d.Majority(func(r tablet.Replica) bool { return ok(&t.Replicas[r.ID]) })
}

func (t *Tablet) find(node ident.NodeID) *Replica {
	i := slices.IndexFunc(t.Replicas, func(r Replica) bool { return r.Node == node })
	if i < 0 {
		return nil
	}
	return &t.Replicas[i]
}

// hasFormer reports whether the descriptor still lists removed replicas. Their votes may be needed until a majority of
// the remaining voters has persisted the removal.
func (t *Tablet) hasFormer() bool {
	return slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Role == tablet.Former })
}

const (
	flagLeads = 1 << iota
	flagJoint

	flagUpToDate = 0x80
)

// Append appends the encoded report of a node. The tablets must ascend by number.
func Append(dst []byte, report []Tablet) []byte {
	index := map[ident.NodeID]int{}
	var nodes []ident.NodeID
	for i := range report {
		for _, r := range report[i].Replicas {
			if _, known := index[r.Node]; !known {
				index[r.Node] = len(nodes)
				nodes = append(nodes, r.Node)
			}
		}
	}
	dst = binary.AppendUvarint(dst, uint64(len(nodes)))
	for _, n := range nodes {
		dst = append(dst, n[:]...)
	}
	dst = binary.AppendUvarint(dst, uint64(len(report)))
	next := uint32(0)
	for i := range report {
		t := &report[i]
		dst = binary.AppendUvarint(dst, uint64(t.Number-next))
		next = t.Number + 1
		dst = binary.AppendUvarint(dst, uint64(t.End))
		var flags byte
		if t.Leads {
			flags |= flagLeads
		}
		if t.Joint {
			flags |= flagJoint
		}
		dst = append(dst, flags)
		dst = binary.AppendUvarint(dst, t.Term)
		dst = binary.AppendUvarint(dst, t.Epoch)
		dst = binary.AppendUvarint(dst, uint64(len(t.Replicas)))
		for _, r := range t.Replicas {
			role := byte(r.Role)
			if r.UpToDate {
				role |= flagUpToDate
			}
			dst = append(binary.AppendUvarint(dst, uint64(index[r.Node])), role)
		}
		if t.Leads {
			dst = t.Load.append(dst)
		}
	}
	return dst
}

var errReport = errors.New("survey: damaged report")

// maxReplicas bounds the replicas of one tablet in a report. Descriptors have the same bound.
const maxReplicas = 32

// Decode decodes the bytes of Append. It allocates no more memory than b can fill.
func Decode(b []byte) ([]Tablet, error) {
	r := codec.NewReader(b)
	nodes := make([]ident.NodeID, r.Count(ident.Size))
	for i := range nodes {
		r.Fill(nodes[i][:])
	}
	report := make([]Tablet, 0, r.Count(minTablet))
	next := uint64(0)
	for range cap(report) {
		t := Tablet{}
		number, end := next+r.Uvarint(), r.Uvarint()
		flags := r.Byte()
		t.Leads, t.Joint = flags&flagLeads != 0, flags&flagJoint != 0
		t.Term, t.Epoch = r.Uvarint(), r.Uvarint()
		replicas := r.Uvarint()
		if number >= 1<<32 || number < next || end > slot.Count || replicas > maxReplicas {
			return nil, errReport
		}
		t.Number, t.End, next = uint32(number), uint16(end), number+1
		t.Replicas = make([]Replica, 0, replicas)
		for range replicas {
			node, role := r.Uvarint(), r.Byte()
			if node >= uint64(len(nodes)) {
				return nil, errReport
			}
			t.Replicas = append(t.Replicas, Replica{nodes[node], tablet.Role(role &^ flagUpToDate), role&flagUpToDate != 0})
		}
		if t.Leads {
			t.Load.decode(&r)
		}
		report = append(report, t)
	}
	if !r.Done() {
		return nil, errReport
	}
	return report, nil
}

// minTablet is the smallest size of an encoded tablet, in bytes.
const minTablet = 6
