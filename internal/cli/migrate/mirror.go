package migrate

import (
	"context"
	"slices"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// Mirror copies the keys and libraries of a private server to a target. The caller knows what changes there, and changes nothing during a call.
type Mirror struct {
	// Databases and Match choose the keys. With NoFunctions the libraries are left out.
	Databases   []int
	Match       func(name string) bool
	NoFunctions bool

	m    *Migration // without a source
	name string
	runs []string // of the target's masters at the latest comparison
}

// Open prepares the copy of the server with a name. It returns the number of keys that the target has in the chosen databases.
func (r *Mirror) Open(ctx context.Context, name string, to *Target, p *Progress) (keys int64, err error) {
	if r.m, err = toTarget(ctx, name, to, p); err != nil {
		return 0, err
	}
	r.name = name
	databases := map[int]int64{}
	for _, database := range r.Databases {
		databases[database] = 0
	}
	return to.count(ctx, databases)
}

// IsTemporary reports whether an error may be caused by a target that fails or starts.
func (*Mirror) IsTemporary(err error) bool { return isTemporary(err) }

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

func (r *Mirror) chosen(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !r.Match(name) })
}

// Compare copies all that differs, and deletes the copies of the keys and libraries that are gone. in gives access to a database of the server.
func (r *Mirror) Compare(ctx context.Context, in func(database int) keycopy.Ask) (err error) {
	m := r.m
	if err := m.to.begin(ctx, r.name); err != nil {
		return err
	}
	if r.runs, err = r.currentRuns(ctx); err != nil {
		return err
	}
	m.p.reset()
	for _, database := range r.Databases {
		d := m.differFrom(in(database), database)
		if err := r.compare(ctx, d, func(ctx context.Context, yield func([]string) error) error {
			return keycopy.Scan(ctx, in(database), "", func(names []string) error { return yield(r.chosen(names)) })
		}); err != nil {
			return err
		}
	}
	err = m.copied.Each(ctx, func(database int, names []string) error {
		if !slices.Contains(r.Databases, database) {
			return nil
		}
		n, err := m.differFrom(in(database), database).RemoveGone(ctx, r.chosen(names))
		m.p.Deleted += int64(n)
		return err
	})
	if err != nil || r.NoFunctions {
		return err
	}
	wanted, err := keycopy.ReadLibraries(ctx, in(0))
	if err != nil {
		return err
	}
	return m.storeLibraries(ctx, wanted, true)
}

// compare compares the whole values of some keys.
func (r *Mirror) compare(ctx context.Context, d *keycopy.Differ, names func(context.Context, func([]string) error) error) error {
	from := reader(d.From.Ask, d.From.Database)
	from.Names = names
	if err := from.Each(ctx, func(k *keycopy.Key) error {
		r.m.p.count(k)
		return r.m.add(ctx, d, k)
	}); err != nil {
		return err
	}
	return d.Flush(ctx)
}

// Renew is Compare for some keys of a database.
func (r *Mirror) Renew(ctx context.Context, in func(database int) keycopy.Ask, database int, names []string) error {
	if !slices.Contains(r.Databases, database) {
		return nil
	}
	for some := range slices.Chunk(r.chosen(names), renewAtOnce) {
		d, whole := r.m.differFrom(in(database), database), some
		if r.m.to.lacks(ctx, database) == nil { // otherwise the comparison names the keys
			whole = nil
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
	return nil
}
