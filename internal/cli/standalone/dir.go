package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cli/lineage"
	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/cli/tempdir"
	"github.com/quorddb/quord/internal/node"
)

const (
	nodeDir       = redisconf.NodeDir
	importingFile = "importing"
	importedFile  = "imported"
	namesFile     = "file-names"

	// lockWithin is how long a start waits for an earlier process. Scripts start a server as soon as its SHUTDOWN has returned.
	lockWithin = 5 * time.Second
	lockEvery  = 20 * time.Millisecond
)

// Dir is the locked directory of a node.
type Dir struct {
	Path string
	// RanBefore is false for a new node.
	RanBefore bool
	// Retired is "", or the new path of the earlier node that this one replaces.
	Retired string
	// SaveMemory bounds the bytes that a save holds beside a few pages. The caller sets it.
	SaveMemory int64

	redis    redisDir
	lock     *os.File // the directory itself
	source   string   // the file to import, or ""
	ignored  []string // the files that this start has been told to do without
	overlaid bool     // a copy was put over the directory
	prepared bool     // Prepare has succeeded

	lineage lineage.Record
	atStart lineage.View // the files on which the verdict rests, until the first save
	// ownRuns had files, and ownLineage was the stored record, after the latest change by this process.
	ownRuns    []lineage.Run
	ownLineage []byte

	writes writeMark
	// fetchIsCurrent is set while the node has taken no write since the latest Fetch.
	fetchIsCurrent atomic.Bool

	rename func(from, to string) error // for the files of Redis; tests let it fail
}

func newDir(path string, files redisconf.Files) *Dir {
	below := filepath.Join(path, nodeDir)
	return &Dir{Path: below, redis: redisDir{path, files}, writes: writeMark{dir: below}, rename: os.Rename}
}

// OpenDir makes a place for the node below the directory of Redis, and decides whether this start imports. The caller must close the
// result.
func OpenDir(path string, files redisconf.Files) (_ *Dir, err error) {
	defer func() { err = WithOwner(err, path) }()
	if _, err := os.ReadDir(path); err != nil { // a mistyped path must not become an empty database
		return nil, fmt.Errorf("dir: %w", err)
	}
	if node.Exists(path) {
		return nil, fmt.Errorf("%s is the directory of a node: start it with `quord serve`, or give another --dir", path)
	}
	d := newDir(path, files)
	if err := d.awaitLock(); err != nil {
		return nil, err
	}
	err = d.planImport()
	if err == nil {
		d.RanBefore = node.Exists(d.Path)
		d.removeDrafts()
		err = d.claim()
	}
	retired := false
	if err == nil && d.RanBefore {
		retired, err = d.review()
	} else if err == nil {
		err = d.beginLineage()
	}
	if err == nil {
		err = durable.Sync(path)
	}
	if err == nil && !retired {
		d.ownRuns = d.runs()
		return d, nil
	}
	if err := errors.Join(err, d.Close()); err != nil {
		return nil, err
	}
	next, err := OpenDir(path, files)
	if err != nil {
		return nil, fmt.Errorf("%w\nthe earlier node is now in %s", err, d.Retired)
	}
	next.Retired = d.Retired
	return next, nil
}

// UseTemporaryDir puts a new directory into the settings, and returns the function that removes it.
func UseTemporaryDir(s *redisconf.Settings) (remove func() error, err error) {
	d, err := tempdir.New("quord-redis-server-")
	if err != nil {
		return nil, fmt.Errorf("make a temporary directory: %w", err)
	}
	s.Node.Dir, s.Shown["dir"] = d.Path, d.Path
	return d.Remove, nil
}

// Close lets other processes use the directory.
func (d *Dir) Close() error { return d.lock.Close() }

// awaitLock makes the directory, and locks it.
func (d *Dir) awaitLock() (err error) {
	for end := time.Now().Add(lockWithin); time.Now().Before(end); time.Sleep(lockEvery) {
		if err := os.MkdirAll(d.Path, 0o700); err != nil {
			return err
		}
		d.lock, err = os.Open(d.Path)
		if err != nil {
			return err
		}
		err = syscall.Flock(int(d.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil && isNamed(d.lock, d.Path) { // the holder of the lock may have renamed the directory
			return nil
		}
		d.lock.Close()
		if err != nil && !errors.Is(err, syscall.EWOULDBLOCK) {
			return os.NewSyscallError("lock "+d.Path, err)
		}
	}
	return fmt.Errorf("another process uses %s: each server needs a --dir of its own", d.Path)
}

// planImport deletes an incomplete import. Unless a node is left, it sets source, and records that an import begins.
func (d *Dir) planImport() error {
	incomplete, err := exists(filepath.Join(d.Path, importingFile))
	if err != nil || !incomplete && node.Exists(d.Path) {
		return err
	}
	d.atStart = d.lookAtStart()
	d.source, err = d.redis.loaded()
	switch {
	case err != nil:
		return err
	case incomplete && d.source == "":
		return fmt.Errorf("an import has not finished, and the files of Redis are gone: put them back, or move %s away to start empty", d.Path)
	case d.source == "":
		return nil
	case incomplete:
		err = d.deleteNode()
	}
	importing := filepath.Join(d.Path, importingFile)
	return errors.Join(err, os.WriteFile(importing, nil, 0o600), durable.Sync(importing), d.lock.Sync())
}

// claim records the names of the files of Redis for a new node, and refuses other names for an existing one. Instances of Redis may share
// a directory, but the second one must not serve the keys of the first. A node without the record takes any names.
func (d *Dir) claim() error {
	path, now := filepath.Join(d.Path, namesFile), d.redis.Files
	if !node.Exists(d.Path) {
		return errors.Join(os.WriteFile(path, []byte(d.redis.names()), 0o600), durable.Sync(path), d.lock.Sync())
	}
	then, err := readNames(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	first, second := then.RDB, now.RDB
	if first == second && then.AppendOnly && now.AppendOnly {
		first, second = filepath.Join(then.AOFDir, then.AOF), filepath.Join(now.AOFDir, now.AOF)
	}
	switch {
	case err != nil:
		return fmt.Errorf("read %s: %w. The node starts without this file", path, err)
	case now.OfImage && (first == "dump.rdb" || first == "appendonlydir/appendonly.aof"): // format 5 has ignored the image, and recorded these
	case first != second:
		return fmt.Errorf("%s has the keys of the server with the file %q, and this one has %q: give each server a dir of its own, "+
			"and move its files there. If it is the same server, move %s away", d.Path, first, second, path)
	}
	return nil
}

const namesLine = "dbfilename %q appendonly %t appenddirname %q appendfilename %q\n"

func (r redisDir) names() string {
	return fmt.Sprintf(namesLine, r.RDB, r.AppendOnly, r.AOFDir, r.AOF)
}

// readNames returns the names in a file with a namesLine.
func readNames(path string) (f redisconf.Files, _ error) {
	text, err := os.ReadFile(path)
	if err == nil {
		_, err = fmt.Sscanf(string(text), namesLine, &f.RDB, &f.AppendOnly, &f.AOFDir, &f.AOF)
	}
	return f, err
}

// deleteNode deletes everything but the record of the incomplete import.
func (d *Dir) deleteNode() error {
	entries, err := os.ReadDir(d.Path)
	for _, e := range entries {
		if e.Name() != importingFile {
			err = errors.Join(err, os.RemoveAll(filepath.Join(d.Path, e.Name())))
		}
	}
	return err
}

// finishImport records that the node has all data of Redis. It fails if the files have changed since planImport, as by a last save.
func (d *Dir) finishImport() error {
	v := d.look()
	if !maps.EqualFunc(v.Files, d.atStart.Files, func(a, b lineage.File) bool { return a.Digest == b.Digest }) {
		return fmt.Errorf("the files of Redis in %s have changed during the import: wait until Redis has stopped, and start again", d.redis.path)
	}
	d.lineage.Key = v.Key
	if err := d.nextRun(); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(d.Path, importingFile), filepath.Join(d.Path, importedFile)); err != nil {
		return err
	}
	return d.lock.Sync()
}

// isNamed reports whether path still leads to an open file. After an error, it returns false.
func isNamed(f *os.File, path string) bool {
	open, _ := f.Stat()
	named, _ := os.Stat(path)
	return os.SameFile(open, named)
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
