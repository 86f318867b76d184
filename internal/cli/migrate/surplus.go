package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/target"
)

// A surplus key, library or index is one that the target has, that the source lacks, and that was not copied from there. It may belong to
// another program. But if the target is the former source, it is a job or a lock that programs have deleted since they left it.

// findSurplus names the chosen surplus keys, and deletes them if the user has asked for that.
func (r *Mirror) findSurplus(ctx context.Context, from keycopy.Private) error {
	for _, database := range r.databases {
		if r.m.to.lacks(ctx, database) != nil {
			continue
		}
		d := r.differ(from, database)
		err := r.m.to.scan(ctx, r.m.to.Only.Place(database), func(names []string) error {
			names = slices.DeleteFunc(names, func(name string) bool { return !r.Exclusive && strings.HasPrefix(name, copiedPrefix) })
			surplus, err := d.Surplus(ctx, r.chosen(from, database, names))
			if err != nil {
				return err
			}
			for _, name := range surplus {
				if !r.OnlyCopies || r.namesLosses() {
					r.noteSurplus(describeKey(changedKey{database, name}))
				}
			}
			if !r.DeleteSurplus {
				return nil
			}
			n, err := d.RemoveGone(ctx, surplus)
			r.m.p.Deleted += int64(n)
			return err
		})
		switch {
		case err == nil:
		case r.DeleteSurplus || target.MayPass(err) || ctx.Err() != nil:
			return fmt.Errorf("look for surplus keys: %w", err)
		default: // the copy itself needs no right to SCAN
			r.logf("warning: the target may have keys that the source lacks: %v", err)
			return nil
		}
	}
	return nil
}

// findSurplusLibraries names the surplus libraries. To have them deleted, it counts them as copied.
func (r *Mirror) findSurplusLibraries(ctx context.Context, wanted []keycopy.Library) error {
	present, err := r.m.to.libraries(ctx)
	if err != nil {
		return err
	}
	others := unwanted(present[0], wanted)
	copied, err := r.m.copied.Contains(ctx, libraryDatabase, others)
	if err != nil {
		return err
	}
	for _, name := range others {
		if !slices.Contains(copied, name) {
			r.noteSurplus(fmt.Sprintf("the library %q", name))
		}
	}
	for _, l := range present[0] {
		if r.namesLosses() && !slices.Contains(others, l.Name) && !slices.Contains(wanted, l) {
			r.logf("the target has other code in the library %q, and would lose it", l.Name)
		}
	}
	if !r.DeleteSurplus {
		return nil
	}
	return r.m.copied.Add(ctx, libraryDatabase, others)
}

func (r *Mirror) noteSurplus(what string) {
	r.surplus++
	if r.surplus == 1 {
		r.logf("the target has these, and the source does not:")
	}
	if r.surplus <= maxRefusals || r.m.to.DryRun {
		fmt.Fprintf(r.m.p.log, "  %s\n", what)
	}
}

// KeepsSurplus reports whether the latest comparison has left a surplus at the target.
func (r *Mirror) KeepsSurplus() bool { return r.surplus > 0 && !r.DeleteSurplus }

// sumUpSurplus tells what has become of the surplus of the latest comparison.
func (r *Mirror) sumUpSurplus() {
	switch {
	case r.surplus == 0:
	case !r.DeleteSurplus:
		r.logf("warning: surplus keys, libraries and indexes that stay at the target: %d. --dry-run names all, and --delete-surplus deletes them", r.surplus)
	case !r.m.to.DryRun:
		r.logf("surplus keys, libraries and indexes that were deleted: %d", r.surplus)
	}
}
