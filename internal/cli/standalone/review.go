package standalone

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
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

// ErrFilesHaveAll is returned if the user goes back to Redis: by OpenDir instead of a new import, and by Leave for a node without keys.
var ErrFilesHaveAll = errors.New("the files of Redis are newer than the node, which has taken no write, so there is nothing to save")

// beginLineage stores the record and the mark of a node that does not exist yet.
func (d *Dir) beginLineage() error {
	d.lineage = lineage.New(d.lookAtStart(), time.Now().Unix())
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
func (d *Dir) decide() (lineage.View, lineage.Verdict, error) {
	text, err := os.ReadFile(filepath.Join(d.Path, lineageFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return lineage.View{}, 0, err
	}
	d.ownLineage = text
	if json.Unmarshal(text, &d.lineage) != nil {
		d.lineage = lineage.Record{}
	}
	stored, _ := os.ReadFile(filepath.Join(d.Path, node.MarkFile)) // without it, the node counts as written
	v := d.lookAtStart()
	d.writes.mark = d.lineage.Start(v, lineage.Mark(stored))
	return v, d.lineage.Decide(v, d.writes.mark), nil
}

// review carries out the verdict for an existing node. It reports whether it has moved the node away, for a new import.
func (d *Dir) review() (retired bool, _ error) {
	v, verdict, err := d.decide()
	runs := d.runs()
	d.overlaid, d.suspected = d.lineage.IsOverlaid(runs), slices.Contains(runs, d.lineage.Suspected())
	if err == nil && (d.overlaid || d.suspected) { // the mark is that of the copy, and the store may have later writes
		err = d.writes.set(lineage.Written)
	}
	switch {
	case err != nil:
		return false, err
	case d.overlaid && d.lineage.Whole && !d.redis.Ignore:
		return false, fmt.Errorf("%s has files of two different moments, because a copy was put over it. To restore the copy, move that "+
			"directory away, and put the copy back again. To try the mixture, start once with %s=true", d.Path, config.IgnoreFilesName)
	case d.redis.Ignore:
		d.ignored = d.lineage.Beyond(v, lineage.Touched)
		return false, d.dismiss(v)
	case verdict == lineage.Import && d.redis.Leaving:
		_, err := d.redis.loaded()
		return false, cmp.Or(err, ErrFilesHaveAll)
	case verdict == lineage.Import:
		return true, d.retire()
	}
	err = d.checkNotLeft()
	switch {
	case verdict != lineage.Refuse:
		return false, err
	case err != nil: // the way out that this error names must be enough
		return false, errors.Join(err, d.dismiss(v), d.storeLineage())
	}
	return false, fmt.Errorf("a Redis has written %s since the node took over, so each may have writes that the other lacks: "+
		"move %s away to import the newer data, or start once with %s=true to go on without it",
		strings.Join(v.Loaded, ", "), d.Path, config.IgnoreFilesName)
}

// dismiss lets the node go on beside the present files. If others have written some, it forgets its latest save. The files of that
// save would otherwise pass for untouched when a user puts them back.
func (d *Dir) dismiss(v lineage.View) error {
	if len(d.lineage.Beyond(v, lineage.Touched)) == 0 {
		return nil
	}
	d.lineage.Accept(v)
	return os.RemoveAll(filepath.Join(d.Path, savedFile))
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

// checkNewFiles looks for files of Redis that have arrived or were put back, which is how users of Redis restore a backup. If they have
// data and the node has no keys, the start fails. Otherwise it warns.
func (d *Dir) checkNewFiles(nodeIsEmpty func() bool, log *slog.Logger) error {
	if err := d.redis.checkReadable(); err != nil && nodeIsEmpty() {
		return err
	}
	if len(d.ignored) > 0 {
		log.Warn("because of "+config.IgnoreFilesName+", the node goes on without these files of Redis. A save renames those that it replaces",
			"files", d.ignored)
	}
	if d.overlaid {
		log.Warn("a copy may have been put over the node's directory, and the node may then serve later or mixed data: "+
			"to restore a copy, move that directory away first", "dir", d.Path)
	} else if d.suspected {
		log.Warn("release 0.7.0 has stopped this node because it suspected a copy over its directory. "+
			"Unless you have put one there, that was a mistake, and the node has all its data", "dir", d.Path)
	}
	v := d.look()
	d.lineage.Notice(v)
	if err := d.nextRun(); err != nil { // a node must start on a full disk, and the next start notices the same
		log.Warn("the state of the files of Redis cannot be recorded", "error", err)
	}
	if files := d.lineage.Refused(v); slices.ContainsFunc(files, d.redis.hasData) && nodeIsEmpty() {
		return d.emptyBeside(files)
	}
	if files := d.lineage.Beyond(v, lineage.Touched); len(files) > 0 {
		log.Warn("files of Redis have appeared or changed since the first start, and are not loaded: `quord import FILE` adds their keys",
			"files", files, "to_load_them_instead", "stop the server, and move "+d.Path+" away")
	} else if files := d.lineage.Doubtful(v); slices.ContainsFunc(files, d.redis.hasData) && nodeIsEmpty() {
		log.Warn("the node has no keys, but these files have data. If they were put back, they are not loaded; the next save keeps them",
			"files", files, "to_load_them_instead", "stop the server, and move "+d.Path+" away")
	}
	return nil
}

// emptyBeside returns the error for a node without keys beside files with data.
func (d *Dir) emptyBeside(files []string) error {
	return fmt.Errorf("the node has no keys, and data of Redis (%s) has arrived since its first start: move %s away to import the data, "+
		"or move the data away", strings.Join(files, ", "), d.Path)
}

// checkBeforeLeaving keeps the last save of a node without keys from replacing the files beside which that node would not start.
func (d *Dir) checkBeforeLeaving(nodeIsEmpty func() bool) error {
	v, replaced := d.look(), d.redis.loadable()
	d.lineage.Notice(v)
	files := slices.DeleteFunc(d.lineage.Refused(v), func(name string) bool { return !slices.Contains(replaced, name) || !d.redis.hasData(name) })
	switch {
	case !d.lineage.Whole || len(files) == 0 || !nodeIsEmpty():
		return nil
	case d.writes.mark != lineage.Unwritten:
		return d.emptyBeside(files)
	}
	_, err := d.redis.loaded()
	return cmp.Or(err, ErrFilesHaveAll)
}

// warnOfNewerData is review for `quord serve` with the node in path, which imports nothing and is refused nothing new.
func warnOfNewerData(path string, log *slog.Logger) {
	files, err := readNames(path)
	if err != nil { // it is no node of redis-server
		return
	}
	d := newDir(filepath.Join(path, ".."), files)
	d.Path = path
	if v, verdict, err := d.decide(); err == nil && verdict != lineage.Serve {
		log.Warn("a Redis has written these files since the node took over, and they are not loaded: `quord import FILE` adds their keys",
			"files", v.Loaded)
	}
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
	return fmt.Errorf("%w\n%s has data%s, without any later write: to load it, move %s away, and start again",
		err, d.redis.at(v.Loaded[0]), when, d.Path)
}
