package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// No other node can replace a node's votes or its counts of starts and writes, and it must not start without them. They share their
// tables with other keys, and a damaged index or footer hides a whole table. So each table has a parity, from which Open restores the
// vital ones, and those in which the last process has found damage. The files of parities are not synced, and their errors do not make the store fail: a table is complete without one.

const tableSuffix, paritySuffix, damagedSuffix = ".sst", ".parity", ".damaged"

func parityName(table string) string { return strings.TrimSuffix(table, tableSuffix) + paritySuffix }

func markName(table string) string { return strings.TrimSuffix(table, tableSuffix) + damagedSuffix }

// markDamaged has the next Open mend a table. Its keys may have no other replica.
func (s *Store) markDamaged(table string) {
	if s.cfg.Vital == "" {
		return
	}
	f, err := s.bareFS.Create(markName(table), vfs.WriteCategoryUnspecified)
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		s.cfg.Logger.Warn("the next start will not mend a damaged table", "path", table, "cause", err)
	}
}

func (s *Store) tablePath(t *pebble.SSTableInfo) string {
	return s.bareFS.PathJoin(s.cfg.Dir, t.BackingSSTNum.String()+tableSuffix)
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
	if strings.HasSuffix(name, tableSuffix) && fs.store.cfg.Vital != "" {
		_ = fs.FS.Remove(parityName(name)) // there may be none, and the next Open removes what is left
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

// mendVital restores the tables that may hold the store's own keys or vital ones, and the marked ones. It runs before Pebble is opened for writing, so
// that no compaction meets the damage, and no cache keeps it.
func (s *Store) mendVital() error {
	if err := s.openPebble(toList); err != nil {
		return err
	}
	levels, err := s.db.SSTables()
	if err = errors.Join(err, guard(s.db.Close)); err != nil {
		return fmt.Errorf("list the tables: %w", err)
	}
	lower, upper := kv.PrefixRange(stateKey([]byte(s.cfg.Vital)))
	names, err := s.bareFS.List(s.cfg.Dir)
	if err != nil {
		return fmt.Errorf("list it: %w", err)
	}
	slices.Sort(names)
	needed := map[string]bool{}
	for _, t := range slices.Concat(levels...) {
		path := s.tablePath(&t)
		needed[s.bareFS.PathBase(parityName(path))] = true
		_, marked := slices.BinarySearch(names, s.bareFS.PathBase(markName(path)))
		if !marked && !overlaps(&t, nil, []byte{statePrefix}) && !overlaps(&t, lower, upper) {
			continue
		}
		sectors, err := s.mend(path, int64(t.Size))
		if err != nil { // its readers find the lost keys
			s.cfg.Logger.Error("a table of the store cannot be mended", "path", path, "cause", err)
		} else if sectors > 0 {
			s.counts.corruptions.Add(1)
			s.cfg.Logger.Error("a table of the store was damaged, and is mended from its parity", "path", path, "sectors", sectors)
		}
	}
	for _, name := range names {
		if strings.HasSuffix(name, paritySuffix) && !needed[name] || strings.HasSuffix(name, damagedSuffix) {
			err = errors.Join(err, s.bareFS.Remove(s.bareFS.PathJoin(s.cfg.Dir, name)))
		}
	}
	return err
}

// overlaps reports whether a table may hold keys of Pebble in [lower, upper).
func overlaps(t *pebble.SSTableInfo, lower, upper []byte) bool {
	return bytes.Compare(t.Smallest.UserKey, upper) < 0 && bytes.Compare(t.Largest.UserKey, lower) >= 0
}

// mend overwrites the damaged sectors of a table, and returns their number. A crash meanwhile damages no other one.
func (s *Store) mend(table string, size int64) (sectors int, err error) {
	p := s.loadParity(table, size)
	if p == nil {
		return 0, nil
	}
	f, err := s.bareFS.Open(table)
	if err != nil {
		return 0, err
	}
	restored, err := p.restore(func(sector []byte, offset int64) (bool, error) {
		_, err := f.ReadAt(sector, offset)
		if err != nil && journal.Unreadable(err) {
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
	for offset, sector := range restored {
		if _, err = f.WriteAt(sector, offset); err == nil {
			_, err = f.ReadAt(sector, offset) // a disk may fail to replace a bad sector
		}
		if err != nil {
			break
		}
	}
	return len(restored), errors.Join(err, f.Sync(), f.Close())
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
