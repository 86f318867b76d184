package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// No other node can replace a node's votes or its counts of starts and writes, and it must not start without them. They share their
// tables with other keys, and a damaged index or footer hides a whole table. So each table and blob file has a parity, from which Open
// restores the vital tables, and a read any file (mend.go). The files of parities are not synced, and their
// errors do not make the store fail: a table is complete without one.

const paritySuffix, damagedSuffix = ".parity", ".damaged"

// blobParitySuffix differs from paritySuffix, because a release before format 4 removes each such file that has no table. It does so before
// it finds out that it cannot use the directory.
const blobParitySuffix = ".blob-parity"

func parityName(file string) string {
	if isBlobFile(file) {
		return stem(file) + blobParitySuffix
	}
	return stem(file) + paritySuffix
}

func markName(file string) string { return stem(file) + damagedSuffix }

// vitalRanges returns the ranges of Pebble's keys that a start needs, in order: the store's own keys, and those of Config.Vital.
func (s *Store) vitalRanges() []pebble.KeyRange {
	ranges := []pebble.KeyRange{{End: []byte{statePrefix}}}
	if s.cfg.Vital != "" {
		_, upper := kv.PrefixRange(stateKey([]byte(cmp.Or(s.cfg.LastVital, s.cfg.Vital))))
		ranges = append(ranges, pebble.KeyRange{Start: stateKey([]byte(s.cfg.Vital)), End: upper})
	}
	return ranges
}

// markDamaged notes on the disk that the node has gone on with a damaged file. So Open accepts the file even if it is cut off or gone.
func (s *Store) markDamaged(table string) {
	if s.cfg.Vital == "" {
		return
	}
	f, err := s.bareFS.Create(markName(table), vfs.WriteCategoryUnspecified)
	if err != nil {
		s.cfg.Logger.Warn("the next start may refuse a damaged table", "path", table, "cause", err)
		return
	}
	if err := errors.Join(f.Sync(), f.Close(), journal.SyncDir(s.cfg.FS, s.cfg.Dir)); err != nil {
		_ = s.fail("sync "+markName(table), err) // the next caller of the store gets it
	}
}

// forgetDamage forgets that a file was damaged, and removes its mark.
func (s *Store) forgetDamage(path string) {
	if s.damage.forget(path) {
		_ = s.bareFS.Remove(markName(path)) // the next Open removes leftover files
	}
}

// saveParity writes the parity of a table.
func (s *Store) saveParity(table string, p *parity) {
	f, err := s.bareFS.Create(parityName(table), vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write(p.encode())
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		s.cfg.Logger.Warn("a table of the store has no parity", "path", table, "cause", err)
	}
}

// Remove implements vfs.FS. A parity goes with its table.
func (fs watchedFS) Remove(name string) error {
	fs.store.separation.rewrites.removed(name)
	fs.store.forgetDamage(name)
	if isDataFile(name) && fs.store.cfg.Vital != "" {
		_ = fs.FS.Remove(parityName(name)) // there may be none, and the next Open removes leftover files
	}
	return fs.FS.Remove(name)
}

// Link implements vfs.FS. Pebble links the tables that it ingests, and removes their old names.
func (fs watchedFS) Link(old, name string) error {
	err := fs.FS.Link(old, name)
	if err != nil && strings.HasSuffix(name, tableSuffix) { // some file systems have no links
		err = fs.Rename(old, name)
	}
	if err == nil && strings.HasSuffix(name, tableSuffix) && fs.store.cfg.Vital != "" {
		if err := fs.FS.Rename(parityName(old), parityName(name)); err != nil {
			fs.store.cfg.Logger.Warn("a table of the store has no parity", "path", name, "cause", err)
		}
	}
	return err
}

// smallTablesBytes is the total size of the smallest tables, which each Open checks too. In a small store, that is all of them.
const smallTablesBytes = 2 << 20

// mendVital restores the tables that may hold the store's own keys or vital ones, and the marked files. It reads them in
// full, since no scrub reads votes and logs.
func (s *Store) mendVital(files []dataFile) error {
	names, err := s.bareFS.List(s.cfg.Dir)
	if err != nil {
		return fmt.Errorf("list it: %w", err)
	}
	needed := map[string]bool{}
	slices.SortFunc(files, func(a, b dataFile) int { return cmp.Compare(a.size, b.size) })
	room := int64(smallTablesBytes)
	for _, f := range files {
		needed[s.bareFS.PathBase(parityName(f.path))] = true
		small := !isBlobFile(f.path) && f.size <= room
		if small {
			room -= f.size
		}
		if f.marked || f.vital || small {
			intact := s.mendAndReport(f)
			info, err := s.bareFS.Stat(f.path) // the parity does not notice that a file has grown
			needed[s.bareFS.PathBase(markName(f.path))] = !intact || err != nil || info.Size() != f.size
		}
	}
	if err := s.Err(); err != nil {
		return err
	}
	for _, name := range names {
		isParity := strings.HasSuffix(name, paritySuffix) || strings.HasSuffix(name, blobParitySuffix)
		if (isParity || strings.HasSuffix(name, damagedSuffix)) && !needed[name] {
			err = errors.Join(err, s.bareFS.Remove(s.bareFS.PathJoin(s.cfg.Dir, name)))
		}
	}
	return err
}

// mendAndReport mends a file if it is damaged, and logs the result. It reports whether the parity confirms the whole file now.
func (s *Store) mendAndReport(f dataFile) (intact bool) {
	p := s.loadParity(f.path, f.size)
	if p == nil || s.Err() != nil { // a failed write is never retried
		return false
	}
	sectors, err := s.mend(f.path, p)
	if err != nil { // its readers find the lost keys
		s.cfg.Logger.Error("a table of the store cannot be mended", "path", f.path, "cause", err)
	} else if sectors > 0 {
		s.counts.corruptions.Add(1)
		s.cfg.Logger.Error("a table of the store was damaged, and is mended from its parity", "path", f.path, "sectors", sectors)
	}
	return err == nil
}

// overlaps reports whether a table may hold keys of Pebble in [lower, upper).
func overlaps(t *pebble.SSTableInfo, lower, upper []byte) bool {
	return bytes.Compare(t.Smallest.UserKey, upper) < 0 && bytes.Compare(t.Largest.UserKey, lower) >= 0
}

// mend overwrites the damaged sectors of a table, and returns their number. A crash meanwhile damages no other one. A failed
// write or sync makes the store fail.
func (s *Store) mend(table string, p *parity) (sectors int, err error) {
	f, err := s.bareFS.Open(table)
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
	if f, err = s.bareFS.OpenReadWrite(table, vfs.WriteCategoryUnspecified); err != nil {
		return 0, err
	}
	var unread error
	for _, offset := range slices.Sorted(maps.Keys(restored)) { // a file that was cut off grows again
		sector := restored[offset]
		if _, err = retryIfFull(s, func() (int, error) { return f.WriteAt(sector, offset) }); err != nil {
			break
		}
		if _, unread = f.ReadAt(sector, offset); unread != nil { // a disk may fail to replace a bad sector
			break
		}
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return 0, s.fail(fmt.Sprintf("mend %s (to start without mending it, move %s away)", table, parityName(table)), err)
	}
	return len(restored), unread
}

// loadParity returns the parity of a table, or nil: earlier releases write none, and a power failure may cut one off.
func (s *Store) loadParity(table string, size int64) *parity {
	f, err := s.bareFS.Open(parityName(table))
	if err == nil {
		defer f.Close() // read only
		var b []byte
		if b, err = io.ReadAll(f); err == nil {
			return decodeParity(b, size)
		}
	}
	if !errors.Is(err, iofs.ErrNotExist) {
		s.cfg.Logger.Warn("the parity of a table cannot be read", "path", table, "cause", err)
	}
	return nil
}
