package migrate

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Target is a deployment to which keys are copied.
type Target struct {
	*target.Redis
	// Database gets all keys. With AllDatabases, each key keeps the number of its database.
	Database int
	// DryRun drops all writes.
	DryRun bool

	lacking map[int]error               // by database of the target; nil if the database exists
	sent    map[string]*catalog.Catalog // see changeIndexes
	claim   *claim                      // nil unless a first copy is under way
}

// NewTarget returns the target behind the address of a login. It does not connect yet.
func NewTarget(l client.Login, database int) *Target {
	return &Target{Redis: target.NewRedis(l), Database: database}
}

// place returns the database that gets the keys of a database of the source.
func (t *Target) place(database int) int {
	if t.Database == AllDatabases {
		return database
	}
	return t.Database
}

// lacks returns the reason why the target cannot take the keys of a database of the source, or nil. The next command reports other errors.
func (t *Target) lacks(ctx context.Context, database int) error {
	place := t.place(database)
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

// count returns the number of keys in the places of some databases.
func (t *Target) count(ctx context.Context, databases map[int]int64) (keys int64, err error) {
	masters, err := t.Masters(ctx)
	for database := range databases {
		for i := 0; i < len(masters) && err == nil && t.lacks(ctx, database) == nil; i++ {
			var replies []any
			if replies, err = masters[i].In(t.place(database))(ctx, [][]any{{"DBSIZE"}}); err == nil {
				err, _ = replies[0].(error)
				n, _ := replies[0].(int64)
				keys += n
			}
		}
	}
	return keys, err
}

// Keys returns the number of keys in the databases that may get some.
func (t *Target) Keys(ctx context.Context) (int64, error) {
	databases := map[int]int64{}
	for database := range record.Databases {
		databases[t.place(database)] = 0
	}
	return t.count(ctx, databases)
}

// watchEvictions returns the function that tells a Progress if the target has evicted keys meanwhile. An eviction is no error of a write.
func (t *Target) watchEvictions(ctx context.Context) (report func(context.Context, *Progress)) {
	before := t.evicted(ctx)
	return func(ctx context.Context, p *Progress) {
		for addr, n := range t.evicted(ctx) {
			earlier, known := before[addr]
			if n < earlier { // the server has restarted
				earlier = 0
			}
			if known && n > earlier {
				p.lack(fmt.Errorf("%s has evicted %s during the import, so some may be missing: raise maxmemory, and repeat it with --replace",
					addr, plural(n-earlier, "key")))
			}
		}
	}
}

// evicted returns the numbers of evicted keys of the servers that tell them. Each node of Quord counts those of the tablets that it leads.
func (t *Target) evicted(ctx context.Context) map[string]int64 {
	if t.DryRun || ctx.Err() != nil {
		return nil
	}
	masters, _ := t.Masters(ctx) // the import reports such an error
	counts := map[string]int64{}
	for _, m := range masters {
		for _, s := range t.Evictors(ctx, m) {
			info, _ := s.Info(ctx, "stats")
			if n, err := strconv.ParseInt(info["evicted_keys"], 10, 64); err == nil {
				counts[s.Addr] = n
			}
		}
	}
	return counts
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
	return t.Begin(ctx, fmt.Sprintf("import %s into %d", source, t.Database))
}

// write is like Write, but sends nothing in a dry run.
func (t *Target) write(ctx context.Context, database int, commands [][]any) ([]any, error) {
	if t.DryRun {
		return nil, nil
	}
	if err := t.beginFirstCopy(ctx); err != nil {
		return nil, err
	}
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
		return t.write(ctx, t.place(database), commands)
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
