package deployment

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/pattern"
)

// maxRounds bounds how often the slots that move during a scan are scanned again.
const maxRounds = 20

// Scan calls yield for the names of the keys that some patterns choose, some at a time. If
// Scan returns nil, it has listed each key that has existed all the time, at least once.
func (d *Deployment) Scan(ctx context.Context, database int, match *pattern.Set, yield func(names []string) error) error {
	return d.scan(ctx, database, match.Cover(), func(names []string) error {
		return yield(slices.DeleteFunc(names, func(name string) bool { return !match.Choose([]byte(name)) }))
	})
}

// scan is like Scan for one pattern. The pattern "" matches all keys.
func (d *Deployment) scan(ctx context.Context, database int, match string, yield func(names []string) error) error {
	before, err := d.current(ctx)
	switch {
	case err != nil:
		return err
	case before.partial != nil:
		return before.partial
	case before.slots != nil:
		return d.scanCluster(ctx, before, database, match, yield)
	}
	m := before.masters[0]
	if err := keycopy.Scan(ctx, m.In(database), match, yield); err != nil || m.Run == "" {
		return err
	}
	after, err := d.Refresh(ctx)
	if err == nil && after[0] != m {
		return fmt.Errorf("%w: %s has restarted or was replaced while its keys were listed", ErrChanged, m.Addr)
	}
	return err
}

// scanCluster scans the masters of a Redis Cluster. A key that moves to a master that is scanned already would be
// missed. So a slot is done only if its place is the same before and after a round, and the next round scans the others.
func (d *Deployment) scanCluster(ctx context.Context, before *view, database int, match string, yield func([]string) error) error {
	r := round{database: database, match: match, yield: yield, done: make([]bool, slot.Count), seen: map[string]bool{}}
	for range maxRounds {
		// The keys of a slot move only from its owner to its importer, so this order finds all.
		if err := r.scan(ctx, before, func(p *place) *Server { return p.owner.Server }); err != nil {
			return err
		}
		if err := r.scan(ctx, before, func(p *place) *Server { return p.importer.Server }); err != nil {
			return err
		}
		d.view = nil
		after, err := d.current(ctx)
		if err != nil {
			return err
		}
		for s := range r.done {
			r.done[s] = r.done[s] || before.slots[s] == after.slots[s]
		}
		if !slices.Contains(r.done, false) {
			return nil
		}
		before = after
	}
	return fmt.Errorf("%w: slot %d moves again and again", ErrChanged, slices.Index(r.done, false))
}

// round is the state of the scan of a Redis Cluster.
type round struct {
	database int
	match    string
	yield    func(names []string) error
	done     []bool          // by slot
	seen     map[string]bool // the listed keys of moving slots, which two masters may list
}

// scan lists the keys of the slots that are not done, at the server that pick returns for each.
func (r *round) scan(ctx context.Context, v *view, pick func(*place) *Server) error {
	for _, m := range v.masters {
		wanted := make([]bool, slot.Count)
		for s := range wanted {
			wanted[s] = !r.done[s] && pick(&v.slots[s]) == m.Server
		}
		if !slices.Contains(wanted, true) {
			continue
		}
		err := keycopy.Scan(ctx, m.In(r.database), r.match, func(names []string) error {
			return r.yield(slices.DeleteFunc(names, func(name string) bool {
				s := slot.Of([]byte(name))
				if !wanted[s] || r.seen[name] {
					return true
				}
				if v.slots[s].importer.Server != nil {
					r.seen[name] = true
				}
				return false
			}))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
