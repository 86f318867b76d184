package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// Migration copies the keys, libraries and indexes of a running deployment to another one.
type Migration struct {
	from    *Source
	to      *Target
	p       *Progress
	writer  *keycopy.Writer
	copied  *keycopy.Copied // by this import and earlier ones from the same source
	reached bool            // keys of the source were read
	sizes   map[string]size // of the source's masters at the latest look, by address
	masters []string        // their addresses
	total   int64           // their keys

	// refuse takes each key that cannot be copied.
	refuse func(ctx context.Context, database int, name string, reason error) error

	unsure      unsure
	libraries   []string // the names of those of the source, at the latest comparison
	indexes     int      // how many of the source's indexes the target had then
	otherCopies int64    // the copied keys that are not chosen
}

// size is the number of keys that one run of a server had.
type size struct {
	run  string
	keys int64
}

// New returns a migration. The keys that earlier ones from the same source have copied are a set in the last database of
// the target, where programs hardly see it.
func New(ctx context.Context, from *Source, to *Target, p *Progress) (*Migration, error) {
	m, err := toTarget(ctx, from.Name(), to, p)
	if err != nil {
		return nil, err
	}
	m.from = from
	if err := m.checkNoCircle(ctx); err != nil {
		return nil, err
	}
	return m, m.compareClocks(ctx)
}

// copiedPrefix begins the name of each set of copied keys.
const copiedPrefix = "quord:imported:"

// toTarget returns a migration that knows only the name of its source.
func toTarget(ctx context.Context, source string, to *Target, p *Progress) (*Migration, error) {
	n, err := countDatabases(ctx, to.Deployment)
	if err != nil {
		return nil, err
	}
	m := &Migration{to: to, p: p, refuse: p.refuse, sizes: map[string]size{}}
	if m.writer, err = to.writer(ctx, p); err != nil {
		return nil, err
	}
	m.copied = to.copiedSet(copiedPrefix+source+copiedSuffix(to.Only), n)
	m.writer.Before, m.writer.Gone = m.copied.Add, m.copied.Remove
	m.writer.Refused = func(ctx context.Context, database int, name string, reason error) error {
		m.unsure.add(database, name)
		return errors.Join(m.refuse(ctx, database, name, reason), m.copied.Remove(ctx, database, []string{name}))
	}
	return m, nil
}

// release lets the set of the copied keys expire, unless that would allow the target to evict it before the next copy.
func (m *Migration) release(ctx context.Context) error {
	masters, err := m.to.Masters(ctx)
	if err != nil {
		return err
	}
	memory, _ := masters[0].Info(ctx, "memory") // the user may lack the right
	if strings.HasPrefix(memory["maxmemory_policy"], "volatile-") {
		return nil
	}
	return m.copied.Release(ctx)
}

// maxClockOffset is the difference between the clocks of the source and the target above which a migration warns.
const maxClockOffset = 2 * time.Second

// compareClocks warns if copied keys would expire too early or too late. It says nothing if a server refuses TIME.
func (m *Migration) compareClocks(ctx context.Context) error {
	var times [3]time.Duration // the source's time lies between two of the target
	for i, d := range []*deployment.Deployment{m.to.Deployment, m.from.Deployment, m.to.Deployment} {
		replies, err := d.Ask(ctx, 0, [][]any{{"TIME"}})
		if err != nil {
			return err
		}
		var seconds, micros time.Duration
		if _, err := fmt.Sscanf(fmt.Sprint(replies[0]), "[%d %d]", &seconds, &micros); err != nil {
			return nil
		}
		times[i] = seconds*time.Second + micros*time.Microsecond
	}
	if offset := max(times[0]-times[1], times[1]-times[2]); offset > maxClockOffset {
		fmt.Fprintf(m.p.log, "the clocks of %s and %s differ by %v: copied keys expire that much earlier or later\n",
			m.from.Name(), m.to.Name(), offset.Round(time.Second))
	}
	return nil
}

const (
	// maxTries bounds the attempts to copy all keys, and tryAgain is the pause between them. So a copy outlasts the failure of a node.
	maxTries = 60
	tryAgain = time.Second
)

// Run copies the keys that differ. After a temporary error it begins again, and then only compares the keys that it has
// copied already.
func (m *Migration) Run(ctx context.Context) error {
	attempt := func() error {
		masters, err := m.look(ctx)
		if err != nil {
			return err
		}
		if err := m.run(ctx); err != nil {
			return err
		}
		return m.conclude(ctx, masters)
	}
	return m.to.watched(ctx, m.p, func() error { return m.retry(ctx, attempt) })
}

// conclude ends a copy of these masters, unless others have taken their places.
func (m *Migration) conclude(ctx context.Context, masters []deployment.Master) error {
	if err := m.from.Confirm(ctx, masters, func(err error) { fmt.Fprintf(m.p.log, "warning: %v\n", err) }); err != nil {
		return err
	}
	return m.release(ctx)
}

// retry calls attempt, and again after a temporary error. A server that fails from the start is more likely a wrong
// address, so retry reports that at once.
func (m *Migration) retry(ctx context.Context, attempt func() error) error {
	for try := 1; ; try++ {
		err := m.to.begin(ctx, fmt.Sprint(m.from.Name(), "/", m.from.From()))
		if err == nil {
			err = attempt()
		}
		m.reached = m.reached || m.p.Keys > 0
		if try == maxTries || !m.reached && !errors.Is(err, deployment.ErrChanged) || !target.MayPass(err) {
			return err
		}
		if err := m.pause(ctx, err); err != nil {
			return err
		}
	}
}

// look returns the present masters of the source. It returns an error if one has lost most of its keys in a restart or a failover,
// because the target may have their only copies.
func (m *Migration) look(ctx context.Context) ([]deployment.Master, error) {
	masters, err := m.from.Refresh(ctx)
	if err != nil {
		return nil, err
	}
	total, replaced := int64(0), false
	for _, master := range masters {
		if master.Run == "" {
			continue
		}
		var c census
		if err := c.add(ctx, master, selection.AllDatabases); err != nil {
			return nil, err
		}
		keys := c.all
		if before := m.sizes[master.Addr]; before.run != master.Run && keys < before.keys/2 {
			return nil, fmt.Errorf("%s has restarted with %d of its %s: the copies of the others stay; another import would delete them",
				master.Addr, keys, plural(before.keys, "key"))
		}
		total, replaced = total+keys, replaced || !slices.Contains(m.masters, master.Addr)
		m.sizes[master.Addr] = size{master.Run, keys}
	}
	if replaced && total < m.total/2 {
		return nil, fmt.Errorf("after a failover, %s has %d of its %s: the copies of the others stay; another import would delete them",
			m.from.Name(), total, plural(m.total, "key"))
	}
	m.total, m.masters = total, m.masters[:0]
	for _, master := range masters {
		m.masters = append(m.masters, master.Addr)
	}
	return masters, nil
}

// pause prints an error and waits before the next attempt.
func (m *Migration) pause(ctx context.Context, err error) error {
	fmt.Fprintf(m.p.log, "%v; trying again\n", err)
	if client.Pause(ctx, tryAgain) != nil {
		return err
	}
	return nil
}

// run copies the keys, libraries and indexes that differ, and deletes the copied ones that the source does not have any more.
func (m *Migration) run(ctx context.Context) error {
	m.p.reset()
	m.unsure.take()
	m.otherCopies = 0
	if _, err := m.to.Refresh(ctx); err != nil {
		return err
	}
	var d *keycopy.Differ
	err := m.from.each(ctx, m.p, func(k *keycopy.Key) error {
		if d == nil || d.From.Database != k.Database {
			if err := flush(ctx, d); err != nil {
				return err
			}
			d = m.differ(k.Database)
		}
		return m.add(ctx, d, k)
	})
	if err == nil {
		err = flush(ctx, d)
	}
	if err != nil {
		return err
	}
	err = m.copied.Each(ctx, func(database int, names []string) error {
		if database < 0 { // the names of libraries or indexes
			return nil
		}
		all := len(names)
		names = slices.DeleteFunc(names, func(name string) bool { return !m.from.HasDatabase(database) || !m.from.Covers(name) })
		m.otherCopies += int64(all - len(names))
		switch {
		case len(names) == 0:
			return nil
		case m.p.Keys == 0 && m.from.All():
			return fmt.Errorf("%s has no keys any more, so nothing is deleted: is it the right server? FLUSHALL empties the cluster", m.from.Name())
		case m.p.Keys == 0:
			return fmt.Errorf("%s has no keys any more that are chosen, so nothing is deleted: is it the right server?", m.from.Name())
		}
		n, err := m.differ(database).RemoveGone(ctx, names)
		m.p.Deleted += int64(n)
		return err
	})
	if err == nil {
		m.from.Match.Warn(m.p.log)
		err = m.copyDefinitions(ctx)
	}
	if err != nil {
		return err
	}
	return m.to.endFirstCopy(ctx)
}

// copyDefinitions copies the libraries and indexes that differ. No notification tells of them.
func (m *Migration) copyDefinitions(ctx context.Context) error {
	if err := m.copyLibraries(ctx); err != nil {
		return err
	}
	return m.copyIndexes(ctx)
}

// add passes a key to the comparison of its database, unless the target lacks that.
func (m *Migration) add(ctx context.Context, d *keycopy.Differ, k *keycopy.Key) error {
	reason := m.to.lacks(ctx, k.Database)
	if reason == nil {
		m.to.checkNumbers(ctx, k, m.p)
		return d.Add(ctx, k)
	}
	m.unsure.add(k.Database, k.Name)
	return cmp.Or(m.refuse(ctx, k.Database, k.Name, reason), keycopy.ErrSkip)
}

// differ returns the comparison of a database.
func (m *Migration) differ(database int) *keycopy.Differ {
	return m.differFrom(m.from.renamed(database), database)
}

func (m *Migration) differFrom(from keycopy.Ask, database int) *keycopy.Differ {
	source := sourceReader(from, database, m.p)
	source.Target, source.Private = m.to.In(m.to.Only.Place(database)), m.from == nil
	d := &keycopy.Differ{
		From:    source,
		To:      reader(source.Target, database),
		Writer:  m.writer,
		Copied:  m.copied,
		Same:    func() { m.p.Same++ },
		Written: m.p.noteWritten,
		Unsure:  func(k *keycopy.Key) { m.unsure.add(k.Database, k.Name) },
	}
	if m.to.DryRun {
		m.p.listDifferences(d, m.to.Only.Place(database))
	}
	return d
}

func flush(ctx context.Context, d *keycopy.Differ) error {
	if d == nil {
		return nil
	}
	return d.Flush(ctx)
}
