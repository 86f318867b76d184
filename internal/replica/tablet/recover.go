package tablet

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Copy describes a replica in the store of a stopped node. After the permanent loss of a majority, recovery compares
// the copies of a tablet and continues with the one that has the longest log (package recovery).
type Copy struct {
	// Last is the last readable entry of the log. Applied is the last entry that the state includes.
	Last, Applied kv.Position
	// Committed is the last entry after Applied that is known to be committed, if there is one.
	Committed kv.Position
	// Term is the highest term that the replica knows.
	Term uint64
	// Time is the latest tablet time in the log, in milliseconds since 1970.
	Time int64
	// Descriptor and Slots are those in the state. Entries after Applied may change them.
	Descriptor Descriptor
	Slots      slot.Range
	// Layout is the newest one in the state or the log. That of the state does not count if its families cannot be read.
	Layout *slot.Layout
	// Role is that in the state.
	Role role.Role
	// CorruptTail is set if entries after Last are damaged.
	CorruptTail bool
	// staged is set if the store has a complete snapshot that is not installed yet. The other fields describe the
	// replica after its installation.
	staged bool
}

// Inspect reads a replica from the store of a stopped node without changing it. It returns false if the replica never
// received any state. If the head is unreadable, the error wraps kv.ErrCorrupt.
func Inspect(store kv.Store, log kv.Group) (Copy, bool, error) {
	h, whole, staged, err := inspectHead(store, log.ID)
	if h == nil || err != nil {
		return Copy{}, false, err
	}
	c := Copy{
		Last: h.applied, Applied: h.applied, Term: max(log.Hard.Term, h.applied.Term), Time: h.state.Time,
		Descriptor: h.descriptor, Slots: h.state.Slots(), Role: h.state.Role(), staged: staged,
	}
	if h.state.LoadFamilies(store) == nil {
		c.Layout = h.state.Layout()
	}
	if !whole {
		return c, true, nil
	}
	err = c.unapplied(store, log.ID, log.Last, func(e *kv.Entry) error {
		c.Last, c.Term = kv.Position{Index: e.Index, Term: e.Term}, max(c.Term, e.Term)
		if e.Index <= log.Hard.Commit {
			c.Committed = c.Last
		}
		if pb.EntryType(e.Type) != pb.EntryNormal || len(e.Data) == 0 {
			return nil
		}
		if d, err := statemachine.DecodeEntry(e.Data, new(statemachine.CommandBuffer)); err == nil {
			c.Time = max(c.Time, d.Time)
			switch d.Kind {
			case statemachine.SetTime:
				c.Time = d.Time
			case statemachine.SetLayout: // a registry has recorded it, even if this entry is not committed
				if l, err := statemachine.LayoutOf(d.Commands); err == nil && l.Number() > c.Layout.Number() {
					c.Layout = l
				}
			}
		}
		return nil
	})
	if errors.Is(err, kv.ErrCorrupt) {
		c.CorruptTail, err = true, nil
	}
	return c, true, err
}

// inspectHead returns the head of the replica, or nil if there is none. If a complete snapshot is staged, it returns
// the head after its installation. whole reports that the log continues from there.
func inspectHead(store kv.Reader, tablet uint32) (h *head, whole, staged bool, err error) {
	b, err := store.Get(stageKey(tablet, nil))
	switch {
	case err == nil && len(b) > 0 && b[0] <= 1:
		h, err = decodeHead(b[1:])
		return h, b[0] == 1, true, err
	case err == nil:
		return nil, false, false, fmt.Errorf("tablet %d: a staged snapshot: %w", tablet, errHead)
	case !errors.Is(err, kv.ErrNotFound):
		return nil, false, false, fmt.Errorf("tablet %d: look for a staged snapshot: %w", tablet, err)
	}
	b, err = store.Get(headKey(tablet))
	if errors.Is(err, kv.ErrNotFound) {
		return nil, false, false, nil
	}
	if err != nil {
		return nil, false, false, fmt.Errorf("tablet %d: read head: %w", tablet, err)
	}
	if h, err = decodeHead(b); err != nil {
		err = fmt.Errorf("tablet %d: %w", tablet, err)
	}
	return h, true, false, err
}

// unapplied calls fn for each entry after Applied up to last. It reads them one by one, so that a damaged entry does
// not hide those before it.
func (c *Copy) unapplied(store kv.Store, group uint32, last uint64, fn func(*kv.Entry) error) error {
	for i := c.Applied.Index + 1; i <= last; i++ {
		found, err := store.Entries(group, i, i+1, 0)
		if err != nil {
			return fmt.Errorf("tablet %d: read entry %d: %w", group, i, err)
		}
		if err := fn(&found[0]); err != nil {
			return err
		}
	}
	return nil
}

// Unapplied calls fn for the commands and the tablet time of each write after Applied.
func (c *Copy) Unapplied(store kv.Store, group uint32, fn func(time int64, commands []request.Command)) error {
	return c.unapplied(store, group, c.Last.Index, func(e *kv.Entry) error {
		if pb.EntryType(e.Type) != pb.EntryNormal || len(e.Data) == 0 {
			return nil
		}
		d, err := statemachine.DecodeEntry(e.Data, new(statemachine.CommandBuffer))
		if err != nil {
			return fmt.Errorf("tablet %d: entry %d: %w", group, e.Index, err)
		}
		if d.Kind == statemachine.Write {
			fn(d.Time, d.Commands)
		}
		return nil
	})
}

// Settle applies the entries of a copy that are not applied yet. They all count as committed, because acknowledged writes
// may be among them, and this replica as the only one. It returns the logs of the replicas that splits have created.
func (c *Copy) Settle(cfg Config, log kv.Group, write func(*kv.Write) error) (created []kv.Group, err error) {
	if c.Applied.Index >= c.Last.Index {
		return nil, nil
	}
	b, err := cfg.Store.Get(headKey(log.ID))
	if err != nil {
		return nil, fmt.Errorf("tablet %d: read head: %w", log.ID, err)
	}
	h, err := decodeHead(b)
	if err != nil {
		return nil, fmt.Errorf("tablet %d: %w", log.ID, err)
	}
	replica := h.descriptor.NextID // of a replica that was removed
	if self, ok := h.descriptor.Find(cfg.Node); ok {
		replica = self.ID
	}
	log.Last, log.Hard.Commit = c.Last.Index, c.Last.Index
	g, err := open(cfg, log, h, replica, 0)
	if err != nil {
		return nil, err
	}
	g.settling = true
	for t := (Turn{}); g.head.applied.Index < c.Last.Index; {
		if len(g.work.applying) == 0 {
			if g.work.applying, err = g.log.Entries(g.head.applied.Index+1, c.Last.Index+1, maxUnapplied); err != nil {
				return nil, fmt.Errorf("tablet %d: %w", log.ID, err)
			}
		}
		t.Reset(0)
		t.Groups = append(t.Groups, g)
		for more := true; more; {
			if more, err = t.Apply(); err == nil && more {
				err = write(&t.State)
			}
			if err == nil && g.corruption.stuck {
				err = g.corruption.err
			}
			if err != nil {
				return nil, err
			}
		}
		for _, s := range t.Splits {
			if s.head != nil {
				created = append(created, s.log)
			}
		}
	}
	return created, nil
}

// Restart describes the replica that continues a tablet alone after a majority was lost. Its numbers are higher than
// any that a lost replica can know.
type Restart struct {
	Tablet  uint32
	Slots   slot.Range // empty for the system group
	Node    ident.NodeID
	Replica uint64 // the replica's new id
	Epoch   uint64 // the epoch of the new descriptor
	Term    uint64
	// Skip is the number of log indexes that the replica leaves out.
	Skip uint64
	// Role is the lowest role that the replica gets.
	Role role.Role
}

// create returns the Write that creates the replica with a state that includes its log up to index.
func (r *Restart) create(index uint64, state *statemachine.State) *kv.Write {
	h := head{applied: kv.Position{Index: index, Term: r.Term}, state: *state}
	h.descriptor = Descriptor{Epoch: r.Epoch, NextID: r.Replica + 1, Replicas: []Replica{{ID: r.Replica, Node: r.Node, Role: Voter}}}
	return &kv.Write{
		Log:   []kv.LogOp{{Group: r.Tablet, Reset: &h.applied, Hard: &kv.HardState{Term: r.Term, Commit: index}}},
		State: []kv.Op{{Kind: kv.Set, Key: headKey(r.Tablet), Value: h.append(nil)}},
	}
}

// Restart returns the Write that makes a settled copy the only replica of its tablet. With several parts, or with other
// slots than those of the copy, it becomes that of several tablets, each with a part of the slots. The log is dropped. The
// new one begins in the new term, so that it is more up to date than that of any other copy.
func (c *Copy) Restart(store kv.Store, tablet uint32, parts ...Restart) (*kv.Write, error) {
	b, err := store.Get(headKey(tablet))
	if err != nil {
		return nil, fmt.Errorf("tablet %d: read head: %w", tablet, err)
	}
	h, err := decodeHead(b)
	if err != nil {
		return nil, fmt.Errorf("tablet %d: %w", tablet, err)
	}
	w := &kv.Write{State: h.state.EndHistory()}
	for i := range parts {
		r := &parts[i]
		state, results, err := h.state.Part(store, tablet, r.Tablet, r.Slots)
		if err != nil {
			return nil, err
		}
		results = append(results, state.RecoverRole(r.Role)...)
		index := c.Last.Index + 1 + r.Skip
		part := r.create(index, state)
		w.Log = append(w.Log, part.Log...)
		w.State = append(append(w.State, part.State...), results...)
		w.State = append(w.State, state.ForgetDeletions(index)...)
	}
	return w, nil
}

// Staged reports whether a staged snapshot (see StagedSnapshot) must be installed before Settle.
func (c *Copy) Staged() bool { return c.staged }

// CreateEmpty returns the Write that creates an empty replica for a tablet of which all copies are lost. Without a role it has
// format 1, until its leader raises that.
func (r Restart) CreateEmpty(time int64) *kv.Write {
	state := statemachine.NewState(r.Slots, time)
	ops := state.RecoverRole(r.Role)
	w := r.create(1, &state)
	w.State = append(w.State, ops...)
	return w
}

// Discard returns the Write that deletes the head, the log and the results of a stored replica. The rest of its state may
// belong to another tablet by now.
func Discard(tablet uint32) *kv.Write {
	return erase(tablet, [][2][]byte{statemachine.Results(tablet)}, 0)
}

// ForgetReplicas returns the changes that delete all staged snapshots, and the records of replicas that were removed from
// this node. No message for one of them can reach the new cluster.
func ForgetReplicas() []kv.Op {
	ops := make([]kv.Op, 0, 2)
	for _, prefix := range []byte{prefixStaging, prefixRetired} {
		lower, upper := kv.PrefixRange([]byte{prefix})
		ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
	}
	return ops
}
