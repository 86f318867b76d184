package store

import (
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// maxDamaged is the number of damaged tables at which the store fails: a disk that has destroyed so many cannot keep a repair either.
	maxDamaged = 100
	// statsRetryDelay is the delay before Pebble retries to read the statistics of an unreadable table.
	statsRetryDelay = time.Minute
)

// damage records the tables and blob files that were found damaged. They stay in place, and compactions skip them. The replicas of a
// group rewrite the lost data.
type damage struct {
	// mending is held while a file is mended.
	mending sync.Mutex

	mu     sync.Mutex
	tables map[string]struct{}  // by path; guarded by mu
	tried  map[string]time.Time // when the parity has last failed to mend a file, by path; guarded by mu
}

// pause notes that a file could not be mended.
func (d *damage) pause(path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.tried == nil {
		d.tried = map[string]time.Time{}
	}
	d.tried[path] = time.Now()
}

func (d *damage) paused(path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, tried := d.tried[path]
	return tried && time.Since(at) < mendPause
}

// forget forgets a file that is deleted or readable again, and reports whether it was damaged.
func (d *damage) forget(path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, known := d.tables[path]
	delete(d.tables, path)
	delete(d.tried, path)
	return known
}

// add records a damaged table. It returns false if the table is known already.
func (d *damage) add(path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.tables[path]; known || len(d.tables) >= maxDamaged {
		return false
	}
	if d.tables == nil {
		d.tables = map[string]struct{}{}
	}
	d.tables[path] = struct{}{}
	return true
}

func (d *damage) has(path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, known := d.tables[path]
	return known
}

func (d *damage) tooMany() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.tables) >= maxDamaged
}

// damagedTable is called by Pebble at each read that finds a table damaged.
func (s *Store) damagedTable(info pebble.DataCorruptionInfo) { s.damagedFile(info.Path, info.Details) }

// damagedFile counts a read that has found a table or a blob file damaged. It logs each file once.
func (s *Store) damagedFile(path string, cause error) {
	s.counts.corruptions.Add(1)
	if s.damage.add(path) {
		s.cfg.Logger.Error("a table of the store is damaged", "dir", s.cfg.Dir, "path", path, "cause", cause)
		s.markDamaged(path)
	}
}

// backgroundError is called by Pebble when its background work fails. The store fails with it, except for damage to a
// few tables, which the readers of those tables handle. Pebble can also do without knowing the free space.
func (s *Store) backgroundError(err error) {
	if errors.Is(err, errGaveUp) {
		s.cfg.Logger.Debug("a compaction waits for room on the disk", "dir", s.cfg.Dir)
		return
	}
	if errors.Is(err, errUnmeasured) { // DiskSpace reports it
		return
	}
	damaged := pebble.IsCorruptionError(err) || errors.Is(err, kv.ErrCorrupt) // a table, or a blob file
	if !damaged || s.damage.tooMany() {
		_ = s.fail("background work", err)
		return
	}
	s.cfg.Logger.Debug("a damaged table is left as it is", "dir", s.cfg.Dir, "cause", err)
	// Pebble retries to read missing statistics immediately and forever. It holds no lock here, so this function can
	// delay it.
	if calledBy(".scanReadStateTableStats") {
		select {
		case <-time.After(statsRetryDelay):
		case <-s.closing:
		}
	}
}
