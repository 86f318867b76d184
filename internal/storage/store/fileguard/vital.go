package fileguard

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// No other node can replace a node's votes or its counts of starts and writes, and it must not start without them. They share their
// tables with other keys, and a damaged index or footer hides a whole table. So each table and blob file has a parity, from which a start
// restores the vital tables, and a read any file (mend.go). The files of parities are not synced, and their
// errors do not make the store fail: a table is complete without one.

const paritySuffix, damagedSuffix = ".parity", ".damaged"

// blobParitySuffix differs from paritySuffix, because a release before format 4 removes each such file that has no table. It does so before
// it finds out that it cannot use the directory.
const blobParitySuffix = ".blob-parity"

func parityName(file string) string {
	if IsBlobFile(file) {
		return stem(file) + blobParitySuffix
	}
	return stem(file) + paritySuffix
}

func markName(file string) string { return stem(file) + damagedSuffix }

// markDamaged notes on the disk that the node has gone on with a damaged file. So Adopt accepts the file even if it is cut off or gone.
func (g *Guard) markDamaged(table string) {
	if !g.cfg.Parity {
		return
	}
	f, err := g.cfg.FS.Create(markName(table), vfs.WriteCategoryUnspecified)
	if err != nil {
		g.cfg.Logger.Warn("the next start may refuse a damaged table", "path", table, "cause", err)
		return
	}
	if err := errors.Join(f.Sync(), f.Close(), journal.SyncDir(g.FS(), g.cfg.Dir)); err != nil {
		_ = g.cfg.Fail("sync "+markName(table), err) // the next caller of the store gets it
	}
}

// ForgetDamage forgets that a file was damaged, and removes its mark.
func (g *Guard) ForgetDamage(path string) {
	if g.damage.forget(path) {
		_ = g.cfg.FS.Remove(markName(path)) // the next start removes leftover files
	}
}

// saveParity writes the parity of a table.
func (g *Guard) saveParity(table string, p *parity) {
	f, err := g.cfg.FS.Create(parityName(table), vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write(p.encode())
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		g.cfg.Logger.Warn("a table of the store has no parity", "path", table, "cause", err)
	}
}

// Remove implements vfs.FS. A parity goes with its table.
func (fs watchedFS) Remove(name string) error {
	fs.guard.ForgetDamage(name)
	if IsDataFile(name) && fs.guard.cfg.Parity {
		_ = fs.FS.Remove(parityName(name)) // there may be none, and the next start removes leftover files
	}
	return fs.FS.Remove(name)
}

// Link implements vfs.FS. Pebble links the tables that it ingests, and removes their old names.
func (fs watchedFS) Link(old, name string) error {
	err := fs.FS.Link(old, name)
	if err != nil && strings.HasSuffix(name, TableSuffix) { // some file systems have no links
		err = fs.Rename(old, name)
	}
	if err == nil && strings.HasSuffix(name, TableSuffix) && fs.guard.cfg.Parity {
		if err := fs.FS.Rename(parityName(old), parityName(name)); err != nil {
			fs.guard.cfg.Logger.Warn("a table of the store has no parity", "path", name, "cause", err)
		}
	}
	return err
}

// smallTablesBytes is the total size of the smallest tables, which each start checks too. In a small store, that is all of them.
const smallTablesBytes = 2 << 20

// MendVital restores the tables that may hold the store's own keys or vital ones, and the marked files. It reads them in
// full, since no scrub reads votes and logs.
func (g *Guard) MendVital(files []DataFile) error {
	names, err := g.list()
	if err != nil {
		return err
	}
	needed := map[string]bool{}
	slices.SortFunc(files, func(a, b DataFile) int { return cmp.Compare(a.Size, b.Size) })
	room := int64(smallTablesBytes)
	for _, f := range files {
		needed[g.cfg.FS.PathBase(parityName(f.Path))] = true
		small := !IsBlobFile(f.Path) && f.Size <= room
		if small {
			room -= f.Size
		}
		if g.marked(names, f) || f.Vital || small {
			intact := g.mendAndReport(f)
			info, err := g.cfg.FS.Stat(f.Path) // the parity does not notice that a file has grown
			needed[g.cfg.FS.PathBase(markName(f.Path))] = !intact || err != nil || info.Size() != f.Size
		}
	}
	if err := g.cfg.Err(); err != nil {
		return err
	}
	for _, name := range names {
		isParity := strings.HasSuffix(name, paritySuffix) || strings.HasSuffix(name, blobParitySuffix)
		if (isParity || strings.HasSuffix(name, damagedSuffix)) && !needed[name] {
			err = errors.Join(err, g.cfg.FS.Remove(g.cfg.FS.PathJoin(g.cfg.Dir, name)))
		}
	}
	return err
}

// mendAndReport mends a file if it is damaged, and logs the result. It reports whether the parity confirms the whole file now.
func (g *Guard) mendAndReport(f DataFile) (intact bool) {
	p := g.loadParity(f.Path, f.Size)
	if p == nil || g.cfg.Err() != nil { // a failed write is never retried
		return false
	}
	sectors, err := g.mend(f.Path, p)
	if err != nil { // its readers find the lost keys
		g.cfg.Logger.Error("a table of the store cannot be mended", "path", f.Path, "cause", err)
	} else if sectors > 0 {
		g.corruptions.Add(1)
		g.cfg.Logger.Error("a table of the store was damaged, and is mended from its parity", "path", f.Path, "sectors", sectors)
	}
	return err == nil
}

// mend overwrites the damaged sectors of a table, and returns their number. A crash meanwhile damages no other one. A failed
// write or sync makes the store fail.
func (g *Guard) mend(table string, p *parity) (sectors int, err error) {
	f, err := g.cfg.FS.Open(table)
	if err != nil {
		return 0, err
	}
	restored, err := p.restore(func(sector []byte, offset int64) (bool, error) {
		_, err := f.ReadAt(sector, offset)
		if isDamage(err) {
			return false, nil
		}
		return true, err
	})
	if err = errors.Join(err, f.Close()); err != nil || len(restored) == 0 {
		return 0, err
	}
	if f, err = g.cfg.FS.OpenReadWrite(table, vfs.WriteCategoryUnspecified); err != nil {
		return 0, err
	}
	var unread error
	for _, offset := range slices.Sorted(maps.Keys(restored)) { // a file that was cut off grows again
		sector := restored[offset]
		if _, err = retryIfFull(g, func() (int, error) { return f.WriteAt(sector, offset) }); err != nil {
			break
		}
		if _, unread = f.ReadAt(sector, offset); unread != nil { // a disk may fail to replace a bad sector
			break
		}
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return 0, g.cfg.Fail(fmt.Sprintf("mend %s (to start without mending it, move %s away)", table, parityName(table)), err)
	}
	return len(restored), unread
}

// loadParity returns the parity of a table, or nil: earlier releases write none, and a power failure may cut one off.
func (g *Guard) loadParity(table string, size int64) *parity {
	f, err := g.cfg.FS.Open(parityName(table))
	if err == nil {
		defer f.Close() // read only
		var b []byte
		if b, err = io.ReadAll(f); err == nil {
			return decodeParity(b, size)
		}
	}
	if !errors.Is(err, iofs.ErrNotExist) {
		g.cfg.Logger.Warn("the parity of a table cannot be read", "path", table, "cause", err)
	}
	return nil
}
