package membership

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/bootstrap"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Store keys of the membership, apart from the registry's.
var (
	memberKey   = []byte("nmember")   // a saved, as a sealed JSON object
	sequenceKey = []byte("nsequence") // number of synced Writes (8 bytes)
)

const accountPrefix = "np" // "np" node (16): account of the node's processes

// saved is what a node has to remember about its membership, whatever its registry says.
type saved struct {
	// Owner is the node that owns the store. It reveals a wrong or damaged key file. With another key, this node would
	// seem to be removed from every tablet, and would delete its replicas.
	Owner ident.NodeID `json:"owner"`
	// Admitted: the registry has listed this node. If a later registry does not, the node was removed, and its data must
	// not be used again. The registry's own record of removed nodes is incomplete, because it drops old entries.
	Admitted bool `json:"admitted"`
	// Leaving: the node is leaving. The registry may not tell, because marking the node as down replaces that state.
	Leaving bool `json:"leaving"`
	// OutdatedIn is the cluster in which the data directory was found outdated, or zero.
	OutdatedIn ident.ClusterID `json:"outdated_in"`
	// Vote is the vote for a node that wants to create the cluster.
	Vote bootstrap.Vote `json:"vote"`
}

// state is the persisted state of this node, apart from the registry and the accounts, and the changes to persist.
type state struct {
	saved
	syncedAtStart uint64 // number of synced Writes when this process started
	sequence      uint64 // number of the newest synced Write

	next        write    // not in a Write of the node yet
	written     []func() // the functions of the Writes since BeginSync
	syncing     []func() // those of the Writes before it
	syncingUpTo uint64   // sequence at BeginSync
}

// write is the membership's part of a Write of the node.
type write struct {
	ops  []kv.Op
	sync bool     // it needs an fsync
	then []func() // called once it is on disk
}

// loadState reads the persisted state of a node. It returns an error if the store belongs to another node. It
// goes on with a damaged record, because the registry and the other members know most of it.
func loadState(r kv.Reader, self ident.NodeID) (s state, err error) {
	b, err := r.Get(sequenceKey)
	if err == nil && len(b) != 8 {
		err = kv.ErrCorrupt
	}
	if err == nil {
		s.sequence = binary.BigEndian.Uint64(b)
		s.syncedAtStart = s.sequence
	} else if !errors.Is(err, kv.ErrNotFound) {
		return s, fmt.Errorf("read the count of writes: %w", err)
	}
	if b, err = r.Get(memberKey); err == nil {
		b, err = kv.Unseal(memberKey, b)
	}
	if err == nil {
		err = json.Unmarshal(b, &s.saved)
	}
	switch {
	case errors.Is(err, kv.ErrNotFound):
	case errors.Is(err, kv.ErrCorrupt):
		s.Admitted = true // so that a node that the registry does not list keeps its hands off the data
	case err != nil:
		return s, fmt.Errorf("read the membership: %w", err)
	case s.Owner != self:
		return s, fmt.Errorf("this is the store of node %s, but the key is that of node %s: it is damaged, or from another directory. Put the right key back; nothing was changed", s.Owner, self)
	}
	return s, nil
}

// op returns the change of the store that persists s.
func (s *saved) op() kv.Op {
	b, err := json.Marshal(s)
	if err != nil {
		panic(fmt.Sprintf("membership: encode: %v", err)) // all fields can be written as JSON
	}
	return kv.Op{Kind: kv.Set, Key: memberKey, Value: kv.Seal(memberKey, b)}
}

// save adds a change to the node's next Write.
func (m *Membership) save(op kv.Op) { m.state.next.ops = append(m.state.next.ops, op) }

// saveSynced persists m.state.saved soon. then is called when it is on disk; it may be nil.
func (m *Membership) saveSynced(then func()) {
	m.save(m.state.op())
	m.state.next.sync = true
	if then != nil {
		m.state.next.then = append(m.state.next.then, then)
	}
}

// HasWork reports whether there are events to handle or changes to write.
func (m *Membership) HasWork() bool {
	return len(m.events) > 0 || len(m.state.next.ops) > 0 || m.state.next.sync
}

// Write adds the changes since the last call to the node's next Write. sync says whether that one needs an fsync in any
// case; Write returns whether it does now. Every synced Write is counted.
func (m *Membership) Write(w *kv.Write, sync bool) bool {
	sync = sync || m.state.next.sync
	if sync && m.now >= m.guard.mergedAt+mergeReportsEvery {
		m.mergeReports()
	}
	w.State = append(w.State, m.state.next.ops...)
	m.state.written, m.state.next = append(m.state.written, m.state.next.then...), write{}
	if sync {
		m.state.sequence++
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: sequenceKey, Value: binary.BigEndian.AppendUint64(nil, m.state.sequence)})
	}
	return sync
}

// BeginSync reports that an fsync of all Writes so far begins. Persisted must follow before the next call.
func (m *Membership) BeginSync() {
	s := &m.state
	s.syncingUpTo, s.syncing, s.written = s.sequence, s.written, nil
}

// Persisted reports that the synced Writes before BeginSync are on disk.
func (m *Membership) Persisted() {
	m.out.SyncedWrites = m.state.syncingUpTo
	for _, fn := range m.state.syncing {
		fn()
	}
	m.state.syncing = nil
}

// recordAdmitted persists that the registry has listed this node.
func (m *Membership) recordAdmitted() {
	if !m.state.Admitted {
		m.state.Admitted = true
		m.save(m.state.op())
	}
}

// recordLeaving persists whether this node is leaving.
func (m *Membership) recordLeaving(leaves bool) {
	if m.state.Leaving != leaves {
		m.state.Leaving = leaves
		m.saveSynced(nil)
	}
}

// wasRemoved reports whether a registry shows that this node was removed: it records the removal, or no longer lists a
// node that it listed before.
func (m *Membership) wasRemoved(reg *registry.Registry) bool {
	if _, ok := reg.Member(m.self); ok {
		return false
	}
	_, gone := reg.Removed(m.self)
	return gone || m.state.Admitted
}

// Stored is the stored membership of a stopped node.
type Stored struct {
	SyncedWrites   uint64
	ReportedWrites map[ident.NodeID]uint64 // the highest number of synced Writes that each other node has reported
	Boots          map[ident.NodeID]uint64 // the last known boot of each other node
}

// ReadStored reads the store of a stopped node. It returns an error if the store belongs to another node.
func ReadStored(r kv.Reader, node ident.NodeID) (Stored, error) {
	out := Stored{ReportedWrites: map[ident.NodeID]uint64{}, Boots: map[ident.NodeID]uint64{}}
	s, err := loadState(r, node)
	if err != nil {
		return out, err
	}
	accounts, err := loadAccounts(r)
	out.SyncedWrites = s.sequence
	for id, a := range accounts {
		out.ReportedWrites[id], out.Boots[id] = a.reported(), max(a.latest.Boot, a.writer.Boot)
	}
	return out, err
}

// Recovered returns the changes that make a node a member of a recovered cluster. The counts that other nodes reported
// are void, since those nodes may have been restored from older copies too.
func Recovered(reg *registry.Registry, node ident.NodeID) []kv.Op {
	member := saved{Owner: node, Admitted: true}
	return []kv.Op{
		registry.Stored(registry.CopyKey, reg.Encode()), member.op(),
		{Kind: kv.DeleteRange, Key: []byte(accountPrefix), Value: []byte{accountPrefix[0], accountPrefix[1] + 1}},
	}
}
