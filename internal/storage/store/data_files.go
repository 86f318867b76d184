package store

import (
	"cmp"
	"errors"
	"fmt"
	iofs "io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

const tableSuffix, blobSuffix = ".sst", ".blob"

// dataFile is a table or a blob file. Pebble numbers both kinds with one counter.
type dataFile struct {
	path   string
	size   int64
	vital  bool // it may hold keys of vitalRanges
	marked bool // an earlier process has found it damaged, and has gone on
}

func isBlobFile(name string) bool { return strings.HasSuffix(name, blobSuffix) }

func isDataFile(name string) bool { return strings.HasSuffix(name, tableSuffix) || isBlobFile(name) }

// stem returns the name of a data file without its suffix.
func stem(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, tableSuffix), blobSuffix)
}

func (s *Store) tablePath(t *pebble.SSTableInfo) string {
	return s.bareFS.PathJoin(s.cfg.Dir, t.BackingSSTNum.String()+tableSuffix)
}

func (s *Store) blobPath(number fmt.Stringer) string {
	return s.bareFS.PathJoin(s.cfg.Dir, number.String()+blobSuffix)
}

// listDataFiles returns the files that Pebble's manifest names. It opens Pebble for reading, and closes it again.
func (s *Store) listDataFiles() (files []dataFile, err error) {
	if err := s.openPebble(toList); err != nil {
		return nil, err
	}
	// Pebble's other list has no blob files, and fails if a table is missing. This one is safe while no compaction runs.
	version := s.db.DebugCurrentVersion()
	for _, level := range version.Levels {
		for table := range level.All() {
			t := pebble.SSTableInfo{TableInfo: table.TableInfo(), BackingSSTNum: table.TableBacking.DiskFileNum}
			vital := slices.ContainsFunc(s.vitalRanges(), func(r pebble.KeyRange) bool { return overlaps(&t, r.Start, r.End) })
			files = append(files, dataFile{path: s.tablePath(&t), size: int64(t.Size), vital: vital})
		}
	}
	for b := range version.BlobFiles.All() {
		files = append(files, dataFile{path: s.blobPath(b.Physical.FileNum), size: int64(b.Physical.Size)})
	}
	if err := guard(s.db.Close); err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	names, err := s.bareFS.List(s.cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("list it: %w", err)
	}
	slices.Sort(names)
	for i := range files {
		_, files[i].marked = slices.BinarySearch(names, s.bareFS.PathBase(markName(files[i].path)))
	}
	return files, nil
}

// adoptDataFiles returns an error if a file is missing or has the wrong size, because the directory may be an incomplete copy that the
// operator can complete. It accepts a marked file, which counts as damaged. If there are blob files, it allows more: otherwise the first
// compactions would move their values back into tables.
func (s *Store) adoptDataFiles(files []dataFile) error {
	for _, f := range files {
		if err := s.adopt(f); err != nil || s.Err() != nil {
			return cmp.Or(s.Err(), err)
		}
		if isBlobFile(f.path) {
			s.separation.allowed.Store(true)
		}
	}
	return nil
}

func (s *Store) adopt(f dataFile) error {
	info, err := s.bareFS.Stat(f.path)
	missing := errors.Is(err, iofs.ErrNotExist)
	switch {
	case missing && !f.marked:
		return fmt.Errorf("%w: the file %s is missing", kv.ErrCorrupt, f.path)
	case missing: // Pebble would panic at its first use
		empty, err := s.bareFS.Create(f.path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if err := empty.Close(); err != nil {
			return err
		}
	case err != nil:
		return err
	case info.Size() == f.size:
		return nil
	case info.Size() < f.size && s.mendAndReport(f):
		return nil
	case !f.marked:
		return fmt.Errorf("%w: the file %s has %d bytes instead of %d", kv.ErrCorrupt, f.path, info.Size(), f.size)
	}
	s.damagedFile(f.path, fmt.Errorf("it no longer has its %d bytes", f.size))
	return nil
}
