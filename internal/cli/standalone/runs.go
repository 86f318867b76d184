package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorddb/quord/internal/cli/lineage"
)

// runFormat is that of the name of the empty file for a lineage.Run.
const runFormat = "run-%d-%s"

// runs returns the runs that have a file in the node's directory.
func (d *Dir) runs() (all []lineage.Run) {
	names, _ := fs.Glob(os.DirFS(d.Path), "run-*") // the pattern is valid
	for _, name := range names {
		var r lineage.Run
		if _, err := fmt.Sscanf(name, runFormat, &r.Number, &r.Key); err == nil {
			all = append(all, r)
		}
	}
	return all
}

// nextRun stores the record with the next run, and only then replaces the file of the earlier one.
func (d *Dir) nextRun() error {
	path := func(r lineage.Run) string { return filepath.Join(d.Path, fmt.Sprintf(runFormat, r.Number, r.Key)) }
	earlier := d.runs()
	next := d.lineage.NextRun(earlier)
	if err := d.storeLineage(); err != nil {
		return err
	}
	err := os.WriteFile(path(next), nil, 0o600)
	for _, r := range earlier {
		err = errors.Join(err, os.Remove(path(r)))
	}
	return err
}

// Stopped records that the node has stopped, so that a copy from its run differs from the directory.
func (d *Dir) Stopped() {
	if d.prepared {
		_ = d.nextRun() // without it, only such a copy goes unnoticed
	}
}
