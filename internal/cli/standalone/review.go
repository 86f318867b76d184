package standalone

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

const (
	lineageFile = "lineage"
	// retiredSuffix is added to the name of a node that a new import replaces.
	retiredSuffix = ".before-import"
)

// ErrFilesHaveAll is returned if the user goes back to Redis. OpenDir then makes no new import.
var ErrFilesHaveAll = errors.New("the files of Redis are newer than the node, which has taken no write, so there is nothing to save")

// beginLineage stores the record and the mark of a node that does not exist yet.
func (d *Dir) beginLineage() error {
	d.lineage = lineage.New(d.atStart, time.Now().Unix())
	return errors.Join(d.writes.set(lineage.Unwritten), d.storeLineage())
}

// storeLineage stores the record if it has changed.
func (d *Dir) storeLineage() error {
	text, err := json.Marshal(d.lineage)
	path := filepath.Join(d.Path, lineageFile)
	d.ownLineage, _ = os.ReadFile(path) // a missing one differs
	if err != nil || slices.Equal(d.ownLineage, text) {
		return err
	}
	if err := d.record(lineageFile, string(text)); err != nil {
		d.ownLineage, _ = os.ReadFile(path) // it may have either text
		return err
	}
	d.ownLineage = text
	return nil
}

// decide loads the record and the mark of an existing node, and returns the verdict on the present files.
func (d *Dir) decide() (lineage.Verdict, error) {
	text, err := os.ReadFile(filepath.Join(d.Path, lineageFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	d.ownLineage = text
	if json.Unmarshal(text, &d.lineage) != nil {
		d.lineage = lineage.Record{}
	}
	stored, _ := os.ReadFile(filepath.Join(d.Path, node.MarkFile)) // without it, the node counts as written
	d.atStart = d.lookAtStart()
	d.writes.mark = d.lineage.Start(d.atStart, lineage.Mark(stored))
	d.fetchIsCurrent.Store(d.writes.mark != lineage.Written)
	return d.lineage.Decide(d.atStart, d.writes.mark), nil
}

// review carries out the verdict for an existing node. It reports whether it has moved the node away, for a new import.
func (d *Dir) review() (retired bool, _ error) {
	verdict, err := d.decide()
	v, runs := d.atStart, d.runs()
	d.overlaid = d.lineage.IsOverlaid(runs)
	if err == nil && (d.overlaid || slices.Contains(runs, d.lineage.Suspected())) { // the mark is that of the copy, and the store may have later writes
		err = d.writes.set(lineage.Written)
	}
	switch {
	case err != nil:
		return false, err
	case d.overlaid && d.lineage.Whole && !d.redis.Ignore:
		return false, fmt.Errorf("%s has files of two different moments, because a copy was put over it. To restore the copy, move that "+
			"directory away, and put the copy back again. To try the mixture, start once with %s=true", d.Path, config.IgnoreFilesName)
	case d.redis.Ignore:
		d.ignored = d.lineage.Foreign(v)
		d.lineage.Known = maps.Clone(v.Files)
		return false, nil
	case verdict == lineage.Serve:
		return false, nil
	case d.redis.Leaving && (verdict == lineage.Import || d.writes.mark == lineage.Unwritten && d.lineage.Imported.Size == 0):
		_, err := d.redis.loaded()
		return false, cmp.Or(err, ErrFilesHaveAll)
	case verdict == lineage.Import:
		return true, d.retire()
	}
	name := d.redis.wholeOf(d.lineage.Conflict(v))
	return false, fmt.Errorf("%s has other data than the node's latest save or import, so each may have writes that the other lacks. "+
		"To load it, %s. To go on with the node's data, start once with %s=true", d.redis.at(name), d.stepsToLoad(name, false), config.IgnoreFilesName)
}

// retire gives the node another name, unless the files of Redis cannot be imported.
func (d *Dir) retire() error {
	if _, err := d.redis.loaded(); err != nil {
		return fmt.Errorf("the files of Redis are newer than the node: %w\n%s=true starts the node without them", err, config.IgnoreFilesName)
	}
	d.Retired = d.Path + d.redis.freeSuffix(retiredSuffix, []string{nodeDir})
	if err := os.Rename(d.Path, d.Retired); err != nil {
		return fmt.Errorf("the files of Redis are newer than the node, which has taken no write: move all files out of %s to import them: %w", d.Path, err)
	}
	return nil
}

// checkNewFiles records the start of an existing or empty node, and tells of the files of Redis that it does not load.
func (d *Dir) checkNewFiles(nodeIsEmpty func(ifUnknown bool) bool, log *slog.Logger) error {
	if err := d.redis.checkReadable(); err != nil && nodeIsEmpty(false) {
		return err
	}
	if len(d.ignored) > 0 {
		log.Warn("because of "+config.IgnoreFilesName+", the node goes on without these files of Redis. A save renames those that it replaces",
			"files", d.ignored)
	}
	if d.overlaid {
		log.Warn("a copy may have been put over the node's directory, and the node may then serve later or mixed data: "+
			"to restore a copy, move that directory away first", "dir", d.Path)
	}
	d.takeNote(nodeIsEmpty)
	if err := d.nextRun(); err != nil { // a node must start on a full disk, and the next start notices the same
		log.Warn("the state of the files of Redis cannot be recorded", "error", err)
	}
	d.tellOfFiles(log)
	return nil
}

// takeNote puts a start that has succeeded into the record.
func (d *Dir) takeNote(nodeIsEmpty func(ifUnknown bool) bool) {
	d.lineage.Key = describe(node.KeyPath(d.Path))
	d.lineage.Started(d.atStart)
	if d.hasLaterWrites() && nodeIsEmpty(true) || len(d.fetchedEarlier()) > 0 { // the file may have the last copy of the data
		d.lineage.KeepOwn = true
	}
}

// hasLaterWrites reports whether Redis would load data at the start, which may lack writes of the node.
func (d *Dir) hasLaterWrites() bool {
	return d.Unsaved() && len(d.atStart.Loaded) > 0 && !d.atStart.Data.Empty
}

// WithDump adds the way out to an error which says that the node's own files are unusable, if data of Redis lies beside them.
func (d *Dir) WithDump(err error) error {
	if !node.IsUnusable(err) {
		return err
	}
	v := d.lookAtStart()
	if len(v.Loaded) == 0 || v.Data.Empty {
		return err
	}
	when := ""
	if v.Data.Time != 0 && len(v.Loaded) == 1 {
		when = " from " + time.Unix(v.Data.Time, 0).UTC().Format(time.DateTime) + " UTC"
	}
	name := d.redis.wholeOf(v.Loaded[0])
	return fmt.Errorf("%w\n%s has data%s, without any later write: to load it, %s", err, d.redis.at(name), when, d.stepsToLoad(name, false))
}
