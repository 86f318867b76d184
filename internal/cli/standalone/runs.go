package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/node"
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

func (d *Dir) runPath(r lineage.Run) string {
	return filepath.Join(d.Path, fmt.Sprintf(runFormat, r.Number, r.Key))
}

// nextRun stores the record with the next run, and only then replaces the file of the earlier one.
func (d *Dir) nextRun() error {
	earlier := d.runs()
	defer func() { d.ownRuns = d.runs() }()
	next := d.lineage.NextRun(earlier, uint64(max(time.Now().UnixMilli(), 0)))
	if err := d.storeLineage(); err != nil {
		return err
	}
	err := os.WriteFile(d.runPath(next), nil, 0o600)
	for _, r := range earlier {
		err = errors.Join(err, os.Remove(d.runPath(r)))
	}
	return err
}

// noticeOverlay reports whether a copy was put over the directory while the node runs. The record of the copy must then stay, so that the
// next start notices it too. A copy from this run differs only in its record, so it gets the file of a later run beside it.
func (d *Dir) noticeOverlay() bool {
	if slices.ContainsFunc(d.runs(), func(r lineage.Run) bool { return !slices.Contains(d.ownRuns, r) }) {
		return true
	}
	stored, err := os.ReadFile(filepath.Join(d.Path, lineageFile))
	if err != nil || slices.Equal(stored, d.ownLineage) {
		return false
	}
	d.markOverlay()
	return true
}

// markOverlay adds the file of a run that no record knows.
func (d *Dir) markOverlay() {
	_ = os.WriteFile(d.runPath(d.lineage.Later()), nil, 0o600) // without it, the copy is left to the checks of the store
}

// Stopped records that the node has stopped with an error or nil, so that a copy from its run differs from the directory. If a copy has
// stopped the node, the next start must fail: a service manager may begin it before the copy is complete. A store that is merely gone
// proves no copy, and its owner may put it back.
func (d *Dir) Stopped(cause error) {
	if node.LostItsFiles(cause) {
		if isNamed(d.lock, d.Path) && node.HasStore(d.Path) {
			d.markOverlay()
		}
		return
	}
	if d.prepared && !d.noticeOverlay() {
		_ = d.nextRun() // without it, such a copy is left to the checks of the store
	}
}
