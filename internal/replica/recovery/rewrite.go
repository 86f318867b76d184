package recovery

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// BeginRecovery returns the Write that prevents a node from starting until its directory has been rewritten. It goes to
// all directories before the first one is changed.
func BeginRecovery(dirs []Directory) *kv.Write {
	var nodes []byte
	for _, n := range Nodes(dirs) {
		nodes = append(nodes, n[:]...)
	}
	return &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: recoveringKey, Value: nodes}}}
}

// maxRecoveryWrite is the approximate size limit of one Write of a recovery, in bytes.
const maxRecoveryWrite = 4 << 20

// Recover makes the new cluster of a plan. stores are those of the directories. It calls done after each directory, and
// stops if done returns false. If it is interrupted, a new plan continues from there. It returns the plan that it has
// carried out: the logs may contain splits that were not applied. system is a state machine of the system group.
func Recover(p *Plan, dirs []Directory, stores []kv.Store, system statemachine.Machine, done func(i int) bool) (*Plan, error) {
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
		d, err := ReadDirectory(dirs[i].Name, dirs[i].Node, store, p.System.Tablet)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d.Name, err)
		}
		d.Partners = nil
		dirs[i] = d
	}
	p, err := Make(dirs, p.System.Tablet, p.Registry.Cluster())
	if err != nil {
		return nil, err
	}
	for i, store := range stores {
		r, err := newRecoverer(p, dirs, i, store)
		if err == nil {
			err = r.rewrite(system)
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
	plan   *Plan
	dir    *Directory
	index  int
	store  kv.Store
	groups map[uint32]kv.Group
	write  kv.Write
	size   int
}

func newRecoverer(p *Plan, dirs []Directory, i int, store kv.Store) (*recoverer, error) {
	r := &recoverer{plan: p, dir: &dirs[i], index: i, store: store, groups: map[uint32]kv.Group{}}
	if err := store.Groups(func(g kv.Group) error { r.groups[g.ID] = g; return nil }); err != nil {
		return nil, fmt.Errorf("list the stored groups: %w", err)
	}
	return r, nil
}

// settle brings the state of the best copies in this directory up to date with their logs.
func (r *recoverer) settle() error {
	for i := range r.plan.Tablets {
		t := &r.plan.Tablets[i]
		if t.Dir != r.index || t.Loss == AllData {
			continue
		}
		log, m := r.groups[t.From], statemachine.NewData(t.Copy.Slots)
		if t.Copy.Staged() {
			var err error
			if log, err = r.installStored(t.From, m, log); err != nil {
				return err
			}
		}
		cfg := tablet.Config{Tablet: t.From, Node: r.dir.Node, Store: r.store, Machine: m, Random: rand.New(rand.NewPCG(0, 0))}
		if _, err := t.Copy.Settle(cfg, log, r.apply); err != nil {
			return err
		}
	}
	return nil
}

// rewrite makes this node a member of the new cluster.
func (r *recoverer) rewrite(system statemachine.Machine) error {
	if err := r.tablets(); err != nil {
		return err
	}
	if err := r.system(system); err != nil {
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
		if t.Loss != AllData {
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
		if t != r.plan.System.Tablet && !kept[t] {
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
		if t := &r.plan.Tablets[i]; t.Dir == r.index && t.Loss == AllData {
			r.state(tablet.Discard(t.Tablet).State...) // the remains of a damaged replica
			if err := r.add(t.Restart.CreateEmpty(r.plan.Time)); err != nil {
				return err
			}
		}
	}
	return nil
}

// system makes this node's replica of the system group the only one, or deletes it.
func (r *recoverer) system(m statemachine.Machine) error {
	t := &r.plan.System
	log, stored := r.groups[t.Tablet]
	c, whole := r.dir.Copies[t.Tablet]
	switch {
	case t.Dir != r.index && !stored:
		return nil
	case t.Dir != r.index:
		return r.add(tablet.Erase(r.store, t.Tablet, m, 0))
	case !whole:
		r.state(tablet.Discard(t.Tablet).State...)
		if err := r.add(t.Restart.CreateEmpty(r.plan.Time)); err != nil {
			return err
		}
	default:
		if c.Staged() {
			if err := r.flush(); err != nil {
				return err
			}
			if _, err := r.installStored(t.Tablet, m, log); err != nil {
				return err
			}
		}
		w, err := c.Restart(r.store, t.Tablet, t.Restart)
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
func (r *recoverer) installStored(t uint32, m statemachine.Machine, log kv.Group) (kv.Group, error) {
	sink, err := tablet.StagedSnapshot(t, r.dir.Node, m, r.store)
	if err != nil || sink == nil {
		return log, err
	}
	return sink.InstallStaged(log)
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
	err := r.apply(&r.write)
	r.write, r.size = kv.Write{}, 0
	return err
}

// apply applies a Write and waits for the fsync.
func (r *recoverer) apply(w *kv.Write) error {
	pending, err := r.store.Apply(w, true)
	if err != nil {
		return err
	}
	return pending.Wait()
}
