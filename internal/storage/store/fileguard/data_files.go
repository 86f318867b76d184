package fileguard

import (
	"cmp"
	"errors"
	"fmt"
	iofs "io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The suffixes of the names of tables and blob files.
const TableSuffix, BlobSuffix = ".sst", ".blob"

// DataFile is a table or a blob file. Pebble numbers both kinds with one counter.
type DataFile struct {
	Path  string
	Size  int64
	Vital bool // it may hold keys without which the node cannot start
}

// IsBlobFile reports whether a name is that of a blob file.
func IsBlobFile(name string) bool { return strings.HasSuffix(name, BlobSuffix) }

// IsDataFile reports whether a name is that of a table or a blob file.
func IsDataFile(name string) bool { return strings.HasSuffix(name, TableSuffix) || IsBlobFile(name) }

// stem returns the name of a data file without its suffix.
func stem(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, TableSuffix), BlobSuffix)
}

// list returns the names in the directory, in order.
func (g *Guard) list() ([]string, error) {
	names, err := g.cfg.FS.List(g.cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("list it: %w", err)
	}
	slices.Sort(names)
	return names, nil
}

// marked reports whether an earlier process has found a file damaged, and has gone on. names is the result of list.
func (g *Guard) marked(names []string, f DataFile) bool {
	_, found := slices.BinarySearch(names, g.cfg.FS.PathBase(markName(f.Path)))
	return found
}

// Adopt returns an error if a file is missing or has the wrong size, because the directory may be an incomplete copy that the
// operator can complete. It accepts a marked file, which counts as damaged.
func (g *Guard) Adopt(files []DataFile) error {
	names, err := g.list()
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := g.adopt(f, g.marked(names, f)); err != nil || g.cfg.Err() != nil {
			return cmp.Or(g.cfg.Err(), err)
		}
	}
	return nil
}

func (g *Guard) adopt(f DataFile, marked bool) error {
	info, err := g.cfg.FS.Stat(f.Path)
	missing := errors.Is(err, iofs.ErrNotExist)
	switch {
	case missing && !marked:
		return fmt.Errorf("%w: the file %s is missing", kv.ErrCorrupt, f.Path)
	case missing: // Pebble would panic at its first use
		empty, err := g.cfg.FS.Create(f.Path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if err := empty.Close(); err != nil {
			return err
		}
	case err != nil:
		return err
	case info.Size() == f.Size:
		return nil
	case info.Size() < f.Size && g.mendAndReport(f):
		return nil
	case !marked:
		return fmt.Errorf("%w: the file %s has %d bytes instead of %d", kv.ErrCorrupt, f.Path, info.Size(), f.Size)
	}
	g.NoteDamage(f.Path, fmt.Errorf("it no longer has its %d bytes", f.Size))
	return nil
}
