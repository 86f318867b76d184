package fileguard

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"math"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ballastFile reserves disk space, which is freed when the disk is full. Then Pebble can complete its current write,
// and the node can start again. The file gets its final name after the space is allocated.
const (
	ballastFile = "BALLAST"
	newBallast  = "BALLAST.new"
)

// ballast records the space that the file reserves, and how often it was removed because the disk was full.
type ballast struct {
	mu       sync.Mutex
	bytes    int64 // guarded by mu; 0 if there is no ballast
	removals atomic.Uint64
}

// KeepBallast allocates a ballast of this size unless there is one of more than half of it. It returns an error if the
// file system cannot reserve space.
func (g *Guard) KeepBallast(bytes int64) error {
	g.ballast.mu.Lock()
	defer g.ballast.mu.Unlock()
	if g.ballast.bytes > bytes/2 {
		return nil
	}
	name := g.cfg.FS.PathJoin(g.cfg.Dir, newBallast)
	f, err := g.cfg.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("store: set room aside: %w", err)
	}
	err = errors.Join(f.Preallocate(0, bytes), f.Close())
	if err == nil {
		err = g.cfg.FS.Rename(name, g.cfg.FS.PathJoin(g.cfg.Dir, ballastFile))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("store: set room aside: %w", err), g.cfg.FS.Remove(name))
	}
	g.ballast.bytes = bytes
	return nil
}

// RemoveBallast removes the ballast, if there is one.
func (g *Guard) RemoveBallast() error {
	g.ballast.mu.Lock()
	defer g.ballast.mu.Unlock()
	g.ballast.bytes = 0
	return g.cfg.FS.RemoveAll(g.cfg.FS.PathJoin(g.cfg.Dir, ballastFile))
}

// freeBallast removes the ballast after a write has failed because the disk is full. It reports whether the write
// should be retried. before is the value of removals at its start. If it has changed, another write has already removed
// the ballast.
func (g *Guard) freeBallast(before uint64) bool {
	b := &g.ballast
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.removals.Load() != before {
		return true
	}
	if b.bytes == 0 {
		return false
	}
	b.bytes = 0
	b.removals.Add(1)
	err := g.cfg.FS.Remove(g.cfg.FS.PathJoin(g.cfg.Dir, ballastFile))
	g.cfg.Logger.Warn("the disk is full: the room set aside for this is given up", "dir", g.cfg.Dir, "error", err)
	return err == nil
}

// FindBallast looks for the ballast of an earlier process. It removes a ballast that was not completely allocated.
func (g *Guard) FindBallast() error {
	err := g.cfg.FS.Remove(g.cfg.FS.PathJoin(g.cfg.Dir, newBallast))
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	info, err := g.cfg.FS.Stat(g.cfg.FS.PathJoin(g.cfg.Dir, ballastFile))
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err == nil {
		g.ballast.bytes = reservedBy(info)
	}
	return err
}

// reservedBy returns the disk space of a ballast. That space lies behind the end of the file, so a copy by cp, tar or rsync has none.
// If the file system does not tell, the ballast counts as large enough.
func reservedBy(info iofs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * 512
	}
	return math.MaxInt64
}
