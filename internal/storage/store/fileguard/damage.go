package fileguard

import (
	"sync"
	"time"
)

// maxDamaged is the number of damaged tables at which the store fails: a disk that has destroyed so many cannot keep a repair either.
const maxDamaged = 100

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

// Damaged reports whether a file is known to be damaged.
func (g *Guard) Damaged(path string) bool {
	d := &g.damage
	d.mu.Lock()
	defer d.mu.Unlock()
	_, known := d.tables[path]
	return known
}

// TooDamaged reports whether so many files are damaged that the store should fail.
func (g *Guard) TooDamaged() bool {
	d := &g.damage
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.tables) >= maxDamaged
}

// NoteDamage counts a read that has found a table or a blob file damaged. It logs each file once.
func (g *Guard) NoteDamage(path string, cause error) {
	g.corruptions.Add(1)
	if g.damage.add(path) {
		g.cfg.Logger.Error("a table of the store is damaged", "dir", g.cfg.Dir, "path", path, "cause", cause)
		g.markDamaged(path)
	}
}
