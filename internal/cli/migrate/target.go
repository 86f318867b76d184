package migrate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/scratch"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Target is a deployment to which keys are copied.
type Target struct {
	*target.Redis
	// Only chooses the keys, and their places. A Source has the same value.
	Only selection.Keys
	// DryRun drops all writes.
	DryRun bool
	// Limits tells which limits may evict the copied keys.
	Limits Limits

	lacking   map[int]error               // by database of the target; nil if the database exists
	sent      map[string]*catalog.Catalog // see changeIndexes
	claim     *claim                      // nil unless a first copy is under way
	hasKeys   bool                        // a dry run has found keys of the selection
	rehearsal *scratch.Server             // gets the keys in the dry run of a file, or is nil
	sizes     keySizes
}

// NewTarget returns the target behind the address of a login. It does not connect yet.
func NewTarget(l client.Login, only selection.Keys) *Target {
	return &Target{Redis: target.NewRedis(l), Only: only}
}

// scan calls yield for the names in a database of the target that belong to the selection, some at a time.
func (t *Target) scan(ctx context.Context, place int, yield func(names []string) error) error {
	return t.Scan(ctx, place, pattern.NewSet(t.Only.TargetPattern()), func(names []string) error {
		return yield(slices.DeleteFunc(names, func(name string) bool { return !t.Only.Covers(name) }))
	})
}

// lacks returns the reason why the target cannot take the keys of a database of the source, or nil. The next command reports other errors.
func (t *Target) lacks(ctx context.Context, database int) error {
	place := t.Only.Place(database)
	reason, known := t.lacking[place]
	if known || place == 0 {
		return reason
	}
	_, err := t.Ask(ctx, place, [][]any{{"PING"}})
	switch {
	case client.Code(err) == "ERR":
		reason = fmt.Errorf("%s has no database %d (--db chooses another one, for one database at a time): %w", t.Name(), place, err)
	case err != nil && !t.DryRun:
		return nil
	}
	if t.lacking == nil {
		t.lacking = map[int]error{}
	}
	t.lacking[place] = reason
	return reason
}

// count returns the number of keys of the selection in the places of some databases.
func (t *Target) count(ctx context.Context, databases map[int]int64) (keys int64, err error) {
	for database := range databases {
		if t.lacks(ctx, database) != nil {
			continue
		}
		n, err := t.countIn(ctx, t.Only.Place(database))
		if keys += n; err != nil {
			return keys, err
		}
	}
	return keys, nil
}

// countIn is count for one database of the target.
func (t *Target) countIn(ctx context.Context, place int) (keys int64, err error) {
	if t.Only.ByName() {
		err = t.scan(ctx, place, func(names []string) error {
			keys += int64(len(names))
			return nil
		})
		return keys, err
	}
	masters, err := t.Masters(ctx)
	for i := 0; i < len(masters) && err == nil; i++ {
		var replies []any
		if replies, err = masters[i].In(place)(ctx, [][]any{{"DBSIZE"}}); err == nil {
			err, _ = replies[0].(error)
			n, _ := replies[0].(int64)
			keys += n
		}
	}
	return keys, err
}

// Keys returns the number of its keys that belong to the selection.
func (t *Target) Keys(ctx context.Context) (int64, error) {
	if only := t.Only.Into(); only != selection.AllDatabases {
		return t.count(ctx, map[int]int64{only: 0})
	}
	databases := map[int]int64{}
	for database := range record.Databases {
		databases[database] = 0
	}
	return t.count(ctx, databases)
}

// begin makes a cluster refuse the writes that earlier attempts to import the same source may have left at a stalled node. A pipe
// has no name, so only the mark of the role fences its writes.
func (t *Target) begin(ctx context.Context, source string) error {
	if t.DryRun {
		return nil
	}
	if err := t.Mark(ctx); err != nil {
		return err
	}
	if source == "" {
		return t.Begin(ctx, "")
	}
	return t.Begin(ctx, "import "+t.job(source))
}

// job tells the copy of a source from other copies, which may run at the same time.
func (t *Target) job(source string) string {
	job := fmt.Sprintf("%s into %d", source, t.Only.Place(selection.AllDatabases))
	if t.Only.ByName() {
		job += " " + t.Only.Digest()
	}
	return job
}

// write is like Write, but sends nothing in a dry run.
func (t *Target) write(ctx context.Context, database int, commands [][]any) ([]any, error) {
	if t.DryRun {
		return nil, nil
	}
	if err := t.beginFirstCopy(ctx); err != nil {
		return nil, err
	}
	t.sizes.add(commands)
	return t.Write(ctx, database, commands)
}

// copiedSet returns a set in the last of n databases. n is 0 if their number is unknown.
func (t *Target) copiedSet(name string, n int) *keycopy.Copied {
	last := max(n-1, 0)
	return &keycopy.Copied{
		Name:  name,
		Read:  t.In(last),
		Write: func(ctx context.Context, commands [][]any) ([]any, error) { return t.write(ctx, last, commands) },
	}
}

// writer returns the writer of keys, which tells p of those that the target refuses.
func (t *Target) writer(ctx context.Context, p *Progress) (*keycopy.Writer, error) {
	w := &keycopy.Writer{Refused: p.refuse, LostMessages: p.loseMessages, Now: time.Now}
	w.InPlace = t.IsMoving // a Redis Cluster then refuses RENAME
	w.Ask = func(ctx context.Context, database int, commands [][]any) ([]any, error) {
		if t.rehearsal != nil && t.Only.Place(database) < scratch.Databases { // the keys of others count as different
			return t.rehearsal.Ask(ctx, t.Only.Place(database), commands)
		}
		return t.write(ctx, t.Only.Place(database), commands)
	}
	if t.DryRun {
		return w, nil
	}
	masters, err := t.Masters(ctx)
	if err != nil {
		return nil, err
	}
	var major, minor int
	_, unknown := fmt.Sscanf(masters[0].Version, "%d.%d", &major, &minor)
	w.NoPXAT = unknown != nil || major < 6 || major == 6 && minor < 2
	return w, nil
}

// libraries returns the libraries of each master.
func (t *Target) libraries(ctx context.Context) (all [][]keycopy.Library, err error) {
	masters, err := t.Masters(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range masters {
		some, err := keycopy.ReadLibraries(ctx, m.In(0))
		if err != nil && client.Code(err) != "NOPERM" { // storing a library would fail, too
			return nil, fmt.Errorf("read %s: %w", m.Addr, err)
		}
		all = append(all, some)
	}
	return all, nil
}

// store stores a library on all masters, in place of one with the same name. p counts it, or gets the reason why the
// target refuses it.
func (t *Target) store(ctx context.Context, l keycopy.Library, p *Progress) error {
	err := t.writeToMasters(ctx, "FUNCTION", "LOAD", "REPLACE", l.Code)
	switch code := client.Code(err); {
	case code == "ERR" || code == "NOPERM":
		p.lack(fmt.Errorf("the library %q cannot be copied: %w", l.Name, err))
		return nil
	case err != nil:
		return fmt.Errorf("store the library %q: %w", l.Name, err)
	}
	p.Libraries++
	return nil
}

// writeToMasters sends a command to each master, unless this is a dry run.
func (t *Target) writeToMasters(ctx context.Context, command ...any) error {
	if t.DryRun {
		return nil
	}
	masters, err := t.Masters(ctx)
	if err != nil {
		return err
	}
	for _, m := range masters {
		if err := t.WriteTo(ctx, m, command...); err != nil {
			return err
		}
	}
	return nil
}

// allHave reports whether each master has a library.
func allHave(masters [][]keycopy.Library, l keycopy.Library) bool {
	return !slices.ContainsFunc(masters, func(own []keycopy.Library) bool { return !slices.Contains(own, l) })
}
