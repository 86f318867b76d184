package migrate

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/record"
)

// Mirror copies the keys, libraries and indexes of a private server that a target has chosen. The caller knows what changes there, and
// changes nothing during a call.
type Mirror struct {
	// Replace allows a target with keys. DeleteSurplus deletes the chosen keys, libraries and indexes that only the target has.
	Replace, DeleteSurplus bool
	// Exclusive tells that only the mirror writes to the target, and needs DeleteSurplus. The copied keys are then not remembered, and a
	// dry run names all keys and libraries that it would delete or replace. The caller begins the attempts.
	Exclusive bool
	// OnlyCopies tells that all keys of an exclusive target were copied from the source, so the log does not name deleted ones as surplus.
	// The first comparison sets it.
	OnlyCopies bool

	m         *Migration      // without a source
	databases []int           // the chosen ones of the source
	marked    *keycopy.Copied // has the marks of a first copy: the set of the keys that are copied without a renaming
	name      string
	runs      []string        // of the target's masters at the latest comparison
	spare     *scratch.Server // has a second set of the copied keys
	surplus   int64           // at the latest comparison
	marks     []string        // of unfinished first copies, at the latest comparison
	missing
}

// archivePrefix begins the name of a mirror's source.
const archivePrefix = "archive:"

// firstCopy returns the marks that the set of the copied keys has from the start in an empty target until all keys are copied. Until then
// no program can use the target, so the same command may continue. Later it might overwrite the work of programs that have switched over.
func (r *Mirror) firstCopy() []string {
	only := r.m.to.Only
	return []string{mayContinue, fmt.Sprintf("first copy of %v %.200s%s", r.databases, only.Match.String(), copiedSuffix(only))}
}

// mayContinue is the mark that every first copy has, whatever keys it chooses.
const mayContinue = "first copy"

// AbandonFirstCopy makes the next mirror of a cluster need Replace, because programs may use the target from now on.
func AbandonFirstCopy(ctx context.Context, login client.Login, cluster string) error {
	to := NewTarget(login, selection.Keys{})
	defer to.Close()
	if err := to.Mark(ctx); err != nil {
		return err
	}
	m, err := toTarget(ctx, archivePrefix+cluster, to, NewProgress(io.Discard, func(string) {}))
	if err != nil {
		return err
	}
	return m.copied.Remove(ctx, keycopy.Marks, []string{mayContinue})
}

// Open prepares the copy of the keys of a cluster. The caller calls Close, also after an error.
func (r *Mirror) Open(ctx context.Context, cluster string, to *Target, p *Progress) (err error) {
	r.name = archivePrefix + cluster
	r.missing = missing{refused: map[changedKey]error{}, named: map[changedKey]bool{}}
	if r.m, err = toTarget(ctx, r.name, to, p); err != nil {
		return err
	}
	if r.evictions, err = to.watchEvictions(ctx); err != nil {
		return err
	}
	for database := range record.Databases {
		if to.Only.HasDatabase(database) {
			r.databases = append(r.databases, database)
		}
	}
	r.m.copied.NoKeys, r.marked = r.Exclusive, r.m.copied
	if to.Only.Renames() {
		r.marked = &keycopy.Copied{Read: r.m.copied.Read, Write: r.m.copied.Write, Name: copiedPrefix + r.name}
	}
	if r.namesLosses() { // programs may have changed the earlier copies. With an empty set, these are named like the target's own.
		r.m.copied.Name += ":none"
	}
	if !r.Replace {
		err = r.claim(ctx)
	}
	if err != nil || to.DryRun {
		return err
	}
	if r.spare, err = scratch.Open(); err != nil {
		return err
	}
	ask := func(ctx context.Context, commands [][]any) ([]any, error) { return r.spare.Ask(ctx, 0, commands) }
	r.m.copied.Spare, r.m.refuse = &keycopy.Copied{Read: ask, Write: ask, Name: r.m.copied.Name}, r.refuse
	return nil
}

func (r *Mirror) namesLosses() bool { return r.Exclusive && r.m.to.DryRun }

// claim returns an error unless the target has no keys of the selection, or an unfinished first copy.
func (r *Mirror) claim(ctx context.Context) error {
	keys, err := r.m.to.Keys(ctx)
	if err != nil {
		return err
	}
	if keys == 0 {
		if err := r.m.to.begin(ctx, r.name); err != nil {
			return err
		}
		return r.marked.Add(ctx, keycopy.Marks, r.firstCopy())
	}
	marks, err := r.marked.Contains(ctx, keycopy.Marks, r.firstCopy())
	if err == nil && len(marks) < len(r.firstCopy()) {
		return fmt.Errorf("%s is not empty (keys: %d): want an empty server, or --replace to overwrite the keys that the archive has", r.m.to.Name(), keys)
	}
	return err
}

// Close deletes the temporary files.
func (r *Mirror) Close() error {
	if r.spare == nil {
		return nil
	}
	return r.spare.Close()
}

// Copied returns the set of the copied names.
func (r *Mirror) Copied() *keycopy.Copied { return r.m.copied }

func (r *Mirror) logf(format string, args ...any) {
	fmt.Fprintf(r.m.p.log, "quord: "+format+"\n", args...)
}

// HasRestarted reports whether the target may have lost keys since the latest comparison.
func (r *Mirror) HasRestarted(ctx context.Context) (bool, error) {
	runs, err := r.currentRuns(ctx)
	return !slices.Equal(runs, r.runs), err
}

func (r *Mirror) currentRuns(ctx context.Context) (runs []string, err error) {
	masters, err := r.m.to.Refresh(ctx)
	for _, m := range masters {
		runs = append(runs, m.Run)
	}
	return runs, err
}

// chosen removes those names at the target that the mirror leaves alone. A source that was a standby itself has a set of copied keys, which
// would take the place of the target's own when they change roles again.
func (r *Mirror) chosen(from keycopy.Private, database int, names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool {
		original := r.m.to.Only.Original(name)
		return !r.m.to.Only.Covers(name) || strings.HasPrefix(original, copiedPrefix+archivePrefix) || from.Omits(database, original)
	})
}

// scan calls yield for the chosen keys of a database of the source, by their names at the target.
func (r *Mirror) scan(ctx context.Context, from keycopy.Private, database int, yield func(names []string) error) error {
	only := r.m.to.Only
	return keycopy.Scan(ctx, from.In(database), "", func(names []string) error {
		names = slices.DeleteFunc(names, func(name string) bool { return !only.Has(database, []byte(name)) })
		return yield(r.chosen(from, database, only.RenameAll(names)))
	})
}

// differ returns the comparison of a database.
func (r *Mirror) differ(from keycopy.Private, database int) *keycopy.Differ {
	return r.m.differFrom(withNewNames(from.In(database), r.m.to.Only), database)
}

// Compare copies all that differs. First it deletes the copies of the keys that are gone, because the others may need their room.
func (r *Mirror) Compare(ctx context.Context, from keycopy.Private) (err error) {
	m := r.m
	if !r.Exclusive {
		if err := m.to.begin(ctx, r.name); err != nil {
			return err
		}
	}
	if r.runs, err = r.currentRuns(ctx); err != nil {
		return err
	}
	m.p.reset()
	clear(r.refused)
	evictions, err := m.to.watchEvictions(ctx)
	if err != nil {
		return err
	}
	r.evictions, r.tooMany, r.hasEvicted, r.surplus = evictions, false, false, 0
	for _, step := range []func(context.Context, keycopy.Private) error{
		r.removeGone, r.findSurplus, r.compareKeys, r.compareLibraries, r.compareIndexes,
	} {
		if err := step(ctx, from); err != nil {
			return err
		}
	}
	r.OnlyCopies = r.Exclusive
	r.sumUpSurplus()
	r.forgetMended()
	m.to.Only.Match.Warn(m.p.log)
	if r.marked != m.copied {
		if err := r.marked.Remove(ctx, keycopy.Marks, r.firstCopy()); err != nil {
			return err
		}
	}
	return m.copied.Remove(ctx, keycopy.Marks, r.marks)
}

func (r *Mirror) removeGone(ctx context.Context, from keycopy.Private) error {
	r.marks = nil
	return r.m.copied.Each(ctx, func(database int, names []string) error {
		if database == keycopy.Marks {
			r.marks = append(r.marks, names...)
		}
		if !slices.Contains(r.databases, database) {
			return nil
		}
		n, err := r.differ(from, database).RemoveGone(ctx, r.chosen(from, database, names))
		r.m.p.Deleted += int64(n)
		return err
	})
}

func (r *Mirror) compareKeys(ctx context.Context, from keycopy.Private) error {
	header := sync.OnceFunc(func() { r.logf("the target has other values of these, and would lose them:") })
	for _, database := range r.databases {
		d := r.differ(from, database)
		if r.namesLosses() {
			d.Replaced = func(name string) {
				header()
				fmt.Fprintf(r.m.p.log, "  %s\n", describeKey(changedKey{database, name}))
			}
		}
		if err := r.compare(ctx, d, func(ctx context.Context, yield func([]string) error) error {
			return r.scan(ctx, from, database, yield)
		}); err != nil {
			return err
		}
	}
	return nil
}

func (r *Mirror) compareLibraries(ctx context.Context, from keycopy.Private) error {
	if !r.m.to.Only.All() || from.Omits(scratch.Functions, "") {
		return nil
	}
	wanted, err := keycopy.ReadLibraries(ctx, from.In(0))
	if err == nil {
		err = r.findSurplusLibraries(ctx, wanted)
	}
	if err == nil {
		err = r.m.storeLibraries(ctx, wanted, true)
	}
	for _, refusal := range r.m.p.lacking {
		r.logf("%v", refusal)
	}
	return err
}

// compare compares the whole values of some keys.
func (r *Mirror) compare(ctx context.Context, d *keycopy.Differ, names func(context.Context, func([]string) error) error) error {
	from := reader(d.From.Ask, d.From.Database)
	from.Names, from.Target, from.Private = names, d.From.Target, true
	if err := from.Each(ctx, func(k *keycopy.Key) error {
		r.m.p.count(k)
		return r.m.add(ctx, d, k)
	}); err != nil {
		return err
	}
	return d.Flush(ctx)
}

// Renew is Compare for some keys of a database. The changes are those since the last call of either, which must have succeeded.
func (r *Mirror) Renew(ctx context.Context, from keycopy.Private, database int, changes map[string]keycopy.Change) error {
	renamed := make(map[string]keycopy.Change, len(changes))
	for name, change := range changes {
		renamed[r.m.to.Only.Rename(name)] = change
	}
	return r.renew(ctx, from, database, renamed)
}

// renew is Renew for names at the target.
func (r *Mirror) renew(ctx context.Context, from keycopy.Private, database int, changes map[string]keycopy.Change) error {
	if !slices.Contains(r.databases, database) {
		return nil
	}
	for some := range slices.Chunk(r.chosen(from, database, slices.Collect(maps.Keys(changes))), renewAtOnce) {
		for _, name := range some {
			delete(r.refused, changedKey{database, name})
		}
		d, whole := r.differ(from, database), some
		if r.m.to.lacks(ctx, database) == nil { // otherwise the comparison names the keys
			whole, d.Changes = nil, changes
			d.Unsure = func(k *keycopy.Key) {
				if k.Type == keycopy.List { // only its ends are compared
					whole = append(whole, k.Name)
				}
			}
			if err := d.Renew(ctx, some); err != nil {
				return err
			}
		}
		if err := r.compare(ctx, d, func(_ context.Context, yield func([]string) error) error { return yield(whole) }); err != nil {
			return err
		}
	}
	r.forgetMended()
	return nil
}
