package core

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/recovery"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// recoveringKey exists while a recovery rewrites the directory. It holds the nodes of all directories in the recovery,
// 16 bytes each. A node does not start from such a directory.
var recoveringKey = []byte("nrecovering")

// errRecovering is returned by New if a recovery of the directory was interrupted.
var errRecovering = errors.New("the recovery of this directory was interrupted: run `quord recover` again, with the same directories")

// refuseRecovering returns an error if a recovery was interrupted.
func refuseRecovering(r kv.Reader) error {
	partners, err := partnersOf(r)
	if err == nil && len(partners) > 0 {
		err = errRecovering
	}
	return err
}

// partnersOf returns the nodes in an interrupted recovery of this directory, or none.
func partnersOf(r kv.Reader) (nodes []ident.NodeID, err error) {
	b, err := r.Get(recoveringKey)
	switch {
	case errors.Is(err, kv.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read whether a recovery was interrupted: %w", err)
	case len(b) == 0 || len(b)%ident.Size != 0:
		return nil, fmt.Errorf("the mark of an interrupted recovery: %w", kv.ErrCorrupt)
	}
	for ; len(b) > 0; b = b[ident.Size:] {
		nodes = append(nodes, ident.NodeID(b[:ident.Size]))
	}
	return nodes, nil
}

// ReadDirectory reads the store of a stopped node for package recovery. It changes nothing.
func ReadDirectory(name string, node ident.NodeID, store kv.Store) (recovery.Directory, error) {
	d := recovery.Directory{Name: name, Node: node, Copies: map[uint32]tablet.Copy{}, Corrupt: map[uint32]error{}, Retired: map[uint32]uint64{}}
	stored, err := membership.ReadStored(store, node)
	if err != nil {
		return d, err
	}
	d.SyncedWrites, d.ReportedWrites, d.Boots = stored.SyncedWrites, stored.ReportedWrites, stored.Boots
	d.Partners, err = partnersOf(store)
	if err != nil {
		return d, err
	}
	d.TermAt = func(t uint32, index uint64) (uint64, bool) {
		entries, err := store.Entries(t, index, index+1, 0)
		if err != nil || len(entries) == 0 {
			return 0, false
		}
		return entries[0].Term, true
	}
	d.Registry, err = registry.Load(store)
	if err != nil && !errors.Is(err, kv.ErrCorrupt) {
		return d, err
	}
	err = store.Groups(func(g kv.Group) error {
		c, ok, err := tablet.Inspect(store, g)
		switch {
		case errors.Is(err, kv.ErrCorrupt):
			d.Corrupt[g.ID] = err
		case err != nil:
			return err
		case ok:
			d.Copies[g.ID] = c
		}
		return nil
	})
	if err == nil {
		err = tablet.RetiredAll(store, func(t uint32, replica uint64) { d.Retired[t] = replica })
	}
	if err == nil {
		err = readSystemGroup(&d, store)
	}
	return d, err
}

// readSystemGroup applies the rest of the system group's log to the registry in d.
func readSystemGroup(d *recovery.Directory, store kv.Store) error {
	c, ok := d.Copies[System]
	if !ok || c.Staged() { // the state of a staged snapshot is not installed yet
		return nil
	}
	state, err := registry.Read(store, registry.GroupKey)
	if state == nil || err != nil {
		return nil //nolint:nilerr // the cached registry in d is used instead
	}
	err = c.Unapplied(store, System, func(time int64, commands []request.Command) {
		for _, cmd := range commands {
			if len(cmd.Args) != 2 {
				continue
			}
			if change, err := registry.DecodeCommand(cmd.Args[1]); err == nil {
				state.Apply(change, time)
			}
		}
	})
	if err != nil {
		return err
	}
	if d.Registry == nil || state.Revision() > d.Registry.Revision() {
		d.Registry = state
	}
	return nil
}

// BeginRecovery returns the Write that prevents a node from starting until its directory has been rewritten. It goes to
// all directories before the first one is changed.
func BeginRecovery(dirs []recovery.Directory) *kv.Write {
	var nodes []byte
	for _, n := range recovery.Nodes(dirs) {
		nodes = append(nodes, n[:]...)
	}
	return &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: recoveringKey, Value: nodes}}}
}

// maxRecoveryWrite is the approximate size limit of one Write of a recovery, in bytes.
const maxRecoveryWrite = 4 << 20

// Recover makes the new cluster of a plan. stores are those of the directories. It calls done after each directory, and
// stops if done returns false. If it is interrupted, a new plan continues from there. It returns the plan that it has
// carried out: the logs may contain splits that were not applied.
func Recover(p *recovery.Plan, dirs []recovery.Directory, stores []kv.Store, done func(i int) bool) (*recovery.Plan, error) {
	dirs = slices.Clone(dirs)
	for i, store := range stores {
		r, err := newRecoverer(p, dirs, i, store)
		if err == nil {
			err = r.settle()
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dirs[i].Name, err)
		}
	}
	for i, store := range stores {
		d, err := ReadDirectory(dirs[i].Name, dirs[i].Node, store)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Name, err)
		}
		d.Partners = nil
		dirs[i] = d
	}
	p, err := recovery.Make(dirs, System, p.Registry.Cluster())
	if err != nil {
		return nil, err
	}
	for i, store := range stores {
		r, err := newRecoverer(p, dirs, i, store)
		if err == nil {
			err = r.rewrite()
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dirs[i].Name, err)
		}
		if !done(i) {
			break
		}
	}
	return p, nil
}

// recoverer rewrites one directory.
type recoverer struct {
	plan   *recovery.Plan
	dir    *recovery.Directory
	index  int
	store  kv.Store
	groups map[uint32]kv.Group
	write  kv.Write
	size   int
}

func newRecoverer(p *recovery.Plan, dirs []recovery.Directory, i int, store kv.Store) (*recoverer, error) {
	r := &recoverer{plan: p, dir: &dirs[i], index: i, store: store, groups: map[uint32]kv.Group{}}
	if err := store.Groups(func(g kv.Group) error { r.groups[g.ID] = g; return nil }); err != nil {
		return nil, fmt.Errorf("list the stored groups: %w", err)
	}
	return r, nil
}

// settle brings the state of the best copies in this directory up to date with their logs.
func (r *recoverer) settle() error {
	c := Core{self: r.dir.Node, store: r.store}
	for i := range r.plan.Tablets {
		t := &r.plan.Tablets[i]
		if t.Dir != r.index || t.Loss == recovery.AllData {
			continue
		}
		log, m := r.groups[t.From], statemachine.NewData(t.Copy.Slots)
		if t.Copy.Staged() {
			var err error
			if log, err = c.installStored(t.From, m, log); err != nil {
				return err
			}
		}
		cfg := tablet.Config{Tablet: t.From, Node: c.self, Store: r.store, Machine: m, Random: rand.New(rand.NewPCG(0, 0))}
		if _, err := t.Copy.Settle(cfg, log, c.write); err != nil {
			return err
		}
	}
	return nil
}

// rewrite makes this node a member of the new cluster.
func (r *recoverer) rewrite() error {
	if err := r.tablets(); err != nil {
		return err
	}
	if err := r.system(); err != nil {
		return err
	}
	r.state(membership.Recovered(r.plan.Registry, r.dir.Node)...)
	r.state(tablet.ForgetReplicas()...)
	r.state(kv.Op{Kind: kv.Delete, Key: recoveringKey})
	return r.flush()
}

// tablets makes this node's replicas the only ones of their tablets, and deletes those of the other tablets. State is
// deleted last: until then, a new plan after an interruption finds all that this one has found.
func (r *recoverer) tablets() error {
	kept, parts, unowned := map[uint32]bool{}, map[uint32][]tablet.Restart{}, slot.All
	var stale []slot.Range
	for i := range r.plan.Tablets {
		t := &r.plan.Tablets[i]
		if t.Dir != r.index {
			continue
		}
		kept[t.Tablet] = true
		if t.Loss != recovery.AllData {
			parts[t.From] = append(parts[t.From], t.Restart)
			stale = append(stale, slot.Range{First: unowned.First, End: t.Slots.First})
			unowned.First = t.Slots.End
		}
	}
	stale = append(stale, unowned)
	for _, from := range slices.Sorted(maps.Keys(parts)) {
		c := r.dir.Copies[from]
		w, err := c.Restart(r.store, from, parts[from]...)
		if err == nil {
			err = r.add(w)
		}
		if err != nil {
			return err
		}
	}
	for _, t := range slices.Sorted(maps.Keys(r.groups)) {
		if t != System && !kept[t] {
			if err := r.add(tablet.Discard(t)); err != nil {
				return err
			}
		}
	}
	for _, slots := range stale {
		if slots.Empty() {
			continue
		}
		w := &kv.Write{}
		for _, k := range statemachine.NewData(slots).Ranges() {
			w.State = append(w.State, kv.Op{Kind: kv.DeleteRange, Key: k[0], Value: k[1]})
		}
		if err := r.add(w); err != nil {
			return err
		}
	}
	for i := range r.plan.Tablets {
		if t := &r.plan.Tablets[i]; t.Dir == r.index && t.Loss == recovery.AllData {
			r.state(tablet.Discard(t.Tablet).State...) // the remains of a damaged replica
			if err := r.add(t.Restart.CreateEmpty(r.plan.Time)); err != nil {
				return err
			}
		}
	}
	return nil
}

// system makes this node's replica of the system group the only one, or deletes it.
func (r *recoverer) system() error {
	t, m := &r.plan.System, &registryMachine{}
	log, stored := r.groups[System]
	c, whole := r.dir.Copies[System]
	switch {
	case t.Dir != r.index && !stored:
		return nil
	case t.Dir != r.index:
		return r.add(tablet.Erase(r.store, System, m, 0))
	case !whole:
		r.state(tablet.Discard(System).State...)
		if err := r.add(t.Restart.CreateEmpty(r.plan.Time)); err != nil {
			return err
		}
	default:
		if c.Staged() {
			if err := r.flush(); err != nil {
				return err
			}
			n := Core{self: r.dir.Node, store: r.store}
			if _, err := n.installStored(System, m, log); err != nil {
				return err
			}
		}
		w, err := c.Restart(r.store, System, t.Restart)
		if err == nil {
			err = r.add(w)
		}
		if err != nil {
			return err
		}
	}
	r.state(registry.Stored(registry.GroupKey, r.plan.Registry.Encode()))
	return nil
}

// installStored installs the complete snapshot that is staged for a replica. It returns the replica's new log.
func (c *Core) installStored(t uint32, m statemachine.Machine, log kv.Group) (kv.Group, error) {
	sink, err := tablet.StagedSnapshot(t, c.self, m, c.store)
	if err != nil || sink == nil {
		return log, err
	}
	return c.installStaged(sink, log)
}

func (r *recoverer) state(ops ...kv.Op) {
	r.write.State = append(r.write.State, ops...)
	for _, op := range ops {
		r.size += len(op.Key) + len(op.Value)
	}
}

// add adds w to the changes. It writes them if there are many.
func (r *recoverer) add(w *kv.Write) error {
	r.write.Log = append(r.write.Log, w.Log...)
	r.state(w.State...)
	if r.size > maxRecoveryWrite {
		return r.flush()
	}
	return nil
}

// flush writes the collected changes and waits for the fsync.
func (r *recoverer) flush() error {
	pending, err := r.store.Apply(&r.write, true)
	if err == nil {
		err = pending.Wait()
	}
	r.write, r.size = kv.Write{}, 0
	return err
}
