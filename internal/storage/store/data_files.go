package store

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

const tableSuffix, blobSuffix = ".sst", ".blob"

// dataFile is a table or a blob file. Pebble numbers both kinds with one counter.
type dataFile struct {
	path  string
	size  int64
	vital bool // it may hold keys of vitalRanges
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
	levels, err := s.db.SSTables()
	for _, t := range slices.Concat(levels...) {
		vital := slices.ContainsFunc(s.vitalRanges(), func(r pebble.KeyRange) bool { return overlaps(&t, r.Start, r.End) })
		files = append(files, dataFile{path: s.tablePath(&t), size: int64(t.Size), vital: vital})
	}
	// Pebble has no other list of its blob files. This one is safe while no compaction runs.
	for b := range s.db.DebugCurrentVersion().BlobFiles.All() {
		files = append(files, dataFile{path: s.blobPath(b.Physical.FileNum), size: int64(b.Physical.Size)})
	}
	if err = errors.Join(err, guard(s.db.Close)); err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	return files, nil
}

// adoptBlobFiles returns an error if a blob file is missing or has the wrong size. Pebble checks that only for tables. If there are blob
// files, it allows more: otherwise the first compactions would move their values back into tables.
func (s *Store) adoptBlobFiles(files []dataFile) error {
	for _, f := range files {
		if !isBlobFile(f.path) {
			continue
		}
		switch info, err := s.bareFS.Stat(f.path); {
		case errors.Is(err, iofs.ErrNotExist):
			return fmt.Errorf("%w: the blob file %s is missing", kv.ErrCorrupt, f.path)
		case err != nil:
			return err
		case info.Size() != f.size:
			return fmt.Errorf("%w: the blob file %s has %d bytes instead of %d", kv.ErrCorrupt, f.path, info.Size(), f.size)
		}
		s.separation.allowed.Store(true)
	}
	return nil
}
