package standalone

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/node"
)

// writeMark keeps the durable lineage.Mark of a node. Any goroutine may use it.
type writeMark struct {
	dir       string
	withdrawn atomic.Bool // changed under mu: the file proves nothing, and stays so while the node runs

	mu   sync.Mutex
	mark lineage.Mark // guarded by mu
}

// set stores a mark. The caller holds mu, or is the only goroutine.
func (m *writeMark) set(mark lineage.Mark) error {
	m.mark = lineage.Written
	if mark == lineage.Written {
		return node.WithdrawMark(m.dir)
	}
	path := filepath.Join(m.dir, node.MarkFile)
	if err := errors.Join(os.WriteFile(path, []byte(mark), 0o600), durable.Sync(path)); err != nil {
		return err
	}
	m.mark = mark
	return nil
}

// suspend runs a function that replaces the files of Redis. If it fails or the process dies, the mark is gone, and so a later save
// completes the files.
func (m *writeMark) suspend(replace func() error) error {
	m.mu.Lock()
	before := m.mark
	if before == lineage.Written {
		m.mu.Unlock()
		return replace()
	}
	defer m.mu.Unlock()
	if err := m.set(lineage.Written); err != nil {
		return err
	}
	if err := replace(); err != nil {
		return err
	}
	return m.set(before)
}

// BeforeWrite withdraws the mark. Only the first call in a process waits for the disk. After an error, the node must not write.
func (d *Dir) BeforeWrite() error {
	if d.fetchIsCurrent.Load() {
		d.fetchIsCurrent.Store(false)
	}
	m := &d.writes
	if m.withdrawn.Load() {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.withdrawn.Load() {
		return nil
	}
	err := m.set(lineage.Written)
	m.withdrawn.Store(err == nil)
	return err
}

// Unsaved reports whether the node may have taken writes that the files of Redis lack.
func (d *Dir) Unsaved() bool {
	d.writes.mu.Lock()
	defer d.writes.mu.Unlock()
	return d.writes.mark == lineage.Written
}

// LacksFile reports whether the node may have taken writes since its import, and a file that Redis would load is missing.
func (d *Dir) LacksFile() bool {
	d.writes.mu.Lock()
	defer d.writes.mu.Unlock()
	if d.writes.mark == lineage.Unwritten {
		return false
	}
	names := []string{d.redis.RDB}
	if d.redis.AppendOnly {
		names = []string{d.redis.manifest(), d.redis.base()}
	}
	present := d.redis.loadable()
	return slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(present, name) })
}

// MarkSaved records that the files of Redis have all writes. The node must take no further ones in this process.
func (d *Dir) MarkSaved() {
	d.writes.mu.Lock()
	defer d.writes.mu.Unlock()
	if d.writes.mark == lineage.Written {
		_ = d.writes.set(lineage.Saved) // without the mark, the next stop saves again
	}
}
