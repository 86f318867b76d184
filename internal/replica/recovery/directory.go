package recovery

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// recoveringKey exists while a recovery rewrites the directory. It holds the nodes of all directories in the recovery,
// 16 bytes each. A node does not start from such a directory.
var recoveringKey = []byte("nrecovering")

// errRecovering is returned by RefuseInterrupted if a recovery of the directory was interrupted.
var errRecovering = errors.New("the recovery of this directory was interrupted: run `quord recover` again, with the same directories")

// RefuseInterrupted returns an error if a recovery was interrupted.
func RefuseInterrupted(r kv.Reader) error {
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

// ReadDirectory reads the store of a stopped node for Make. system is the number of the system group. It changes nothing.
func ReadDirectory(name string, node ident.NodeID, store kv.Store, system uint32) (Directory, error) {
	d := Directory{Name: name, Node: node, Copies: map[uint32]tablet.Copy{}, Corrupt: map[uint32]error{}, Retired: map[uint32]uint64{}}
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
		err = readSystemGroup(&d, store, system)
	}
	return d, err
}

// readSystemGroup applies the rest of the system group's log to the registry in d.
func readSystemGroup(d *Directory, store kv.Store, system uint32) error {
	c, ok := d.Copies[system]
	if !ok || c.Staged() { // the state of a staged snapshot is not installed yet
		return nil
	}
	state, err := registry.Read(store, registry.GroupKey)
	if state == nil || err != nil {
		return nil //nolint:nilerr // the cached registry in d is used instead
	}
	err = c.Unapplied(store, system, func(time int64, commands []request.Command) {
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
