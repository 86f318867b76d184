package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// maxDatabases bounds the databases without keys in INFO that are read all the same.
const maxDatabases = 64

// Source is a deployment from which keys are copied, and the choice of them.
type Source struct {
	*deployment.Deployment
	selection.Keys
}

// reader returns the reader of a database, through a function that sends commands there.
func reader(ask keycopy.Ask, database int) *keycopy.Reader {
	return &keycopy.Reader{Ask: ask, Database: database, Now: now}
}

// sourceReader is like reader for a source, whose keys may lose properties.
func sourceReader(ask keycopy.Ask, database int, p *Progress) *keycopy.Reader {
	r := reader(ask, database)
	r.Properties = &p.dropped.Properties
	return r
}

// now returns the Unix time in milliseconds.
func now() int64 { return time.Now().UnixMilli() }

// census counts keys.
type census struct {
	databases    map[int]int64
	all, lasting int64 // lasting keys have no expiry
}

// add adds the keys that a master has in a database, or in all. The numbers of Quord may be some seconds old, so a database
// without keys there may have some by now.
func (c *census) add(ctx context.Context, m deployment.Master, chosen int) error {
	info, err := m.Info(ctx, "keyspace")
	if c.databases == nil {
		c.databases = map[int]int64{}
	}
	for name, value := range info {
		var database int
		var keys, expiring int64
		n, _ := fmt.Sscanf(name+":"+value, "db%d:keys=%d,expires=%d", &database, &keys, &expiring) // n tells of an error
		if n >= 2 && (chosen == selection.AllDatabases || chosen == database) {
			c.databases[database] += keys
			c.all, c.lasting = c.all+keys, c.lasting+keys-expiring
		}
	}
	return err
}

// count counts the keys of the chosen databases.
func (s *Source) count(ctx context.Context) (c census, err error) {
	masters, err := s.Masters(ctx)
	for i := 0; i < len(masters) && err == nil; i++ {
		err = c.add(ctx, masters[i], s.From())
	}
	return c, err
}

// countDatabases returns the number of databases, or 0 if it is unknown, because some providers refuse CONFIG.
func countDatabases(ctx context.Context, d *deployment.Deployment) (int, error) {
	masters, err := d.Masters(ctx)
	if err != nil || d.Sharded() {
		return 1, err
	}
	value, _, err := setting(ctx, masters[0].Server, "databases")
	n, _ := strconv.Atoi(value)
	return n, err
}

// setting returns the value of a setting. known is false if the server does not tell it.
func setting(ctx context.Context, s *deployment.Server, name string) (value string, known bool, err error) {
	reply, err := s.Do(ctx, "CONFIG", "GET", name)
	if target.KindOf(err) == target.Refused {
		return "", false, nil
	}
	pair, _ := reply.([]any)
	if len(pair) != 2 {
		return "", false, err
	}
	value, known = pair[1].(string)
	return value, known, nil
}

// databases returns the chosen databases that may have keys, and about how many keys they have.
func (s *Source) databases(ctx context.Context) (databases []int, total int64, err error) {
	c, err := s.count(ctx)
	if err != nil || s.Database != nil {
		return []int{s.From()}, c.all, err
	}
	n, err := countDatabases(ctx, s.Deployment)
	for database := range min(max(n, 1), maxDatabases) {
		c.databases[database] += 0
	}
	return slices.Sorted(maps.Keys(c.databases)), c.all, err
}

// each calls yield for all chosen keys, under their names at the target.
func (s *Source) each(ctx context.Context, p *Progress, yield func(*keycopy.Key) error) error {
	databases, keys, err := s.databases(ctx)
	if err != nil {
		return err
	}
	if s.Match == nil {
		p.total = keys
	}
	for _, db := range databases {
		r := sourceReader(s.renamed(db), db, p)
		r.Names = func(ctx context.Context, yield func([]string) error) error {
			return s.Scan(ctx, db, s.Match, func(names []string) error { return yield(s.RenameAll(names)) })
		}
		var refused error // by yield
		err := r.Each(ctx, func(k *keycopy.Key) error {
			p.count(k)
			refused = yield(k)
			return refused
		})
		if err != nil && !errors.Is(err, refused) {
			return fmt.Errorf("read %s: %w", s.Name(), err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// libraries returns the libraries of all masters, ordered by name. complete is false if they are not wanted, or if some
// cannot be copied; p then has the reasons.
func (s *Source) libraries(ctx context.Context, p *Progress) (all []keycopy.Library, complete bool, err error) {
	if s.NoFunctions || s.ByName() {
		return nil, false, nil
	}
	masters, err := s.Masters(ctx)
	if err != nil {
		return nil, false, err
	}
	codes, differ := map[string]string{}, map[string]bool{}
	for _, m := range masters {
		some, err := keycopy.ReadLibraries(ctx, m.In(0))
		if client.Code(err) == "NOPERM" {
			p.lack(fmt.Errorf("the functions of %s cannot be read (--no-functions leaves them out): %w", m.Addr, err))
			return nil, false, nil
		}
		if err != nil {
			return nil, false, fmt.Errorf("read %s: %w", m.Addr, err)
		}
		for _, l := range some {
			differ[l.Name] = differ[l.Name] || codes[l.Name] != "" && codes[l.Name] != l.Code
			codes[l.Name] = l.Code
		}
	}
	for _, name := range slices.Sorted(maps.Keys(codes)) {
		if differ[name] {
			p.lack(fmt.Errorf("the library %q cannot be copied: the masters have different versions of it", name))
			continue
		}
		all = append(all, keycopy.Library{Name: name, Code: codes[name]})
	}
	return all, len(all) == len(codes), nil
}
