package store

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

func (s *Store) tablePath(t *pebble.SSTableInfo) string {
	return s.bareFS.PathJoin(s.cfg.Dir, t.BackingSSTNum.String()+fileguard.TableSuffix)
}

func (s *Store) blobPath(number fmt.Stringer) string {
	return s.bareFS.PathJoin(s.cfg.Dir, number.String()+fileguard.BlobSuffix)
}

// listDataFiles returns the files that Pebble's manifest names. It opens Pebble for reading, and closes it again.
func (s *Store) listDataFiles() (files []fileguard.DataFile, err error) {
	if err := s.openPebble(toList); err != nil {
		return nil, err
	}
	// Pebble's other list has no blob files, and fails if a table is missing. This one is safe while no compaction runs.
	version := s.db.DebugCurrentVersion()
	for _, level := range version.Levels {
		for table := range level.All() {
			t := pebble.SSTableInfo{TableInfo: table.TableInfo(), BackingSSTNum: table.TableBacking.DiskFileNum}
			vital := slices.ContainsFunc(s.vitalRanges(), func(r pebble.KeyRange) bool { return overlaps(&t, r.Start, r.End) })
			files = append(files, fileguard.DataFile{Path: s.tablePath(&t), Size: int64(t.Size), Vital: vital})
		}
	}
	for b := range version.BlobFiles.All() {
		files = append(files, fileguard.DataFile{Path: s.blobPath(b.Physical.FileNum), Size: int64(b.Physical.Size)})
	}
	if err := guard(s.db.Close); err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	return files, nil
}

// adoptDataFiles returns an error if a file is missing or has the wrong size. If there are blob files, it allows more: otherwise the first
// compactions would move their values back into tables.
func (s *Store) adoptDataFiles(files []fileguard.DataFile) error {
	if slices.ContainsFunc(files, func(f fileguard.DataFile) bool { return fileguard.IsBlobFile(f.Path) }) {
		s.separation.allowed.Store(true)
	}
	return s.files.Adopt(files)
}

// vitalRanges returns the ranges of Pebble's keys that a start needs, in order: the store's own keys, and those of Config.Vital.
func (s *Store) vitalRanges() []pebble.KeyRange {
	ranges := []pebble.KeyRange{{End: []byte{statePrefix}}}
	if s.cfg.Vital != "" {
		_, upper := kv.PrefixRange(stateKey([]byte(cmp.Or(s.cfg.LastVital, s.cfg.Vital))))
		ranges = append(ranges, pebble.KeyRange{Start: stateKey([]byte(s.cfg.Vital)), End: upper})
	}
	return ranges
}

// overlaps reports whether a table may hold keys of Pebble in [lower, upper).
func overlaps(t *pebble.SSTableInfo, lower, upper []byte) bool {
	return bytes.Compare(t.Smallest.UserKey, upper) < 0 && bytes.Compare(t.Largest.UserKey, lower) >= 0
}
