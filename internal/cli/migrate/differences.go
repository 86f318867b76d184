package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
)

// A dry run names the keys that differ, so that it can verify a copy.

// maxDifferences bounds the keys that a dry run names.
const maxDifferences = 100

// Difference is a key that a copy would change, with its name and database at the target.
type Difference struct {
	Database int
	Name     string
	// How is "missing" if the target lacks the key, "different" if it has another value or expiry, and "gone" if the source lacks it by now.
	How string
}

// listDifferences makes a comparison add to p.Differences. place is its database at the target.
func (p *Progress) listDifferences(d *keycopy.Differ, place int) {
	note := func(how string) func(string) {
		return func(name string) {
			if len(p.Differences) < maxDifferences {
				p.Differences = append(p.Differences, Difference{place, name, how})
			}
		}
	}
	d.Added, d.Replaced, d.Removed = note("missing"), note("different"), note("gone")
}

// compareFile is the dry run of a file at a target with keys. A comparison reads keys in any order, so the file goes to a private server first.
func compareFile(ctx context.Context, from File, to *Target, p *Progress) (err error) {
	store, err := scratch.Open()
	if err != nil {
		return fmt.Errorf("the comparison needs room in TMPDIR: %w", err)
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	to.rehearsal = store
	err = importFile(ctx, from, to, p)
	if to.rehearsal = nil; err != nil {
		return err
	}
	m := &Migration{to: to, p: p}
	if m.writer, err = to.writer(ctx, p); err != nil {
		return err
	}
	for place := range scratch.Databases {
		if to.Only.Into() != selection.AllDatabases && to.Only.Into() != place {
			continue
		}
		p.show(fmt.Sprintf("comparing database %d", place))
		d := m.differFrom(func(ctx context.Context, commands [][]any) ([]any, error) { return store.Ask(ctx, place, commands) }, place)
		keys := *d.From // the comparison reads with d.From meanwhile
		if err := keys.Each(ctx, func(k *keycopy.Key) error { return d.Add(ctx, k) }); err != nil {
			return err
		}
		if err := d.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}
