package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/storage/store"
)

// savedWorld returns a volume with a node that has saved a key at its stop.
func savedWorld(t *testing.T) *world {
	w := &world{T: t, redisDir: redisDir{t.TempDir(), redisconf.Files{RDB: "dump.rdb", AOF: "a.aof", AOFDir: "log"}}, seen: map[string]int{}}
	t.Cleanup(w.kill)
	w.agree()
	w.reopen()
	w.write("write", []string{w.newKey()})
	w.stop()
	return w
}

// reopen starts the node, and returns its log.
func (w *world) reopen() string {
	_, log, err := w.open(w.Files)
	w.must(err)
	w.node.prepared = true
	return log
}

// The file of a node without keys may be the last copy of its data. It is kept once, also if keys arrive before the next save.
func TestANodeWithoutKeysKeepsItsSaveOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := savedWorld(t)
		dump := w.read(w.RDB)
		w.reopen()
		w.write("FLUSHALL", nil)
		w.kill()
		if log := w.reopen(); strings.Count(log, "\n") != 1 || !strings.Contains(log, "WARN") || !strings.Contains(log, "to_load_it_instead") {
			t.Errorf("the log is %q", log)
		}
		w.write("write", []string{w.newKey()})
		w.kill()
		for w.reopen(); w.writes < 4; w.write("write", []string{w.newKey()}) {
			w.stop()
			if log := w.reopen(); log != "" {
				t.Errorf("the log is %q", log)
			}
		}
		if w.read(w.RDB+keptSuffix) != dump || w.read(w.RDB+keptSuffix+"-2") != "" {
			t.Error("the dump is lost, or a later one is kept too")
		}
	})
}

// An archive that is unpacked over a running node keeps its dump, stops the next start, and does not vouch for the node's writes.
func TestAnArchiveOverARunningNode(t *testing.T) {
	for _, c := range []struct{ ofThisRun, saves, asked, killed bool }{
		{saves: true},
		{saves: true, asked: true},
		{killed: true},
		{ofThisRun: true},
		{ofThisRun: true, saves: true, killed: true},
		{ofThisRun: true, saves: true, asked: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, archive := savedWorld(t), map[string]string{}
			if c.ofThisRun {
				w.reopen()
			}
			names, err := fs.Glob(os.DirFS(w.path), nodeDir+"/*")
			w.must(err)
			for _, name := range append(names, w.RDB) {
				archive[name] = w.read(name)
			}
			if !c.ofThisRun {
				w.reopen()
			}
			w.write("write", []string{w.newKey()})
			w.save(operator.Job{}, -1)
			for name, text := range archive {
				w.put(name, text)
			}
			w.unclear = true
			if c.saves && w.save(operator.Job{Unasked: !c.asked}, -1) != c.asked {
				t.Errorf("%+v: want a save only if it is asked for", c)
			}
			if w.read(map[bool]string{false: w.RDB, true: w.RDB + keptSuffix}[c.asked]) != archive[w.RDB] {
				t.Errorf("%+v: the dump of the archive is lost", c)
			}
			if !c.killed {
				w.node.Stopped(nil)
			}
			w.kill()
			if _, _, err := w.open(w.Files); err == nil || !strings.Contains(err.Error(), "a copy was put over it") {
				t.Fatalf("%+v: the start returns %v", c, err)
			}
			w.Ignore = true
			if w.reopen(); !w.node.Unsaved() {
				t.Error("the node trusts the mark of the archive")
			}
			w.stop()
			w.Ignore = false
			w.reopen()
		})
	}
}

// pack returns the files of the node.
func (w *world) pack() map[string]string {
	names, err := fs.Glob(os.DirFS(w.path), nodeDir+"/*")
	w.must(err)
	archive := map[string]string{}
	for _, name := range names {
		archive[name] = w.read(name)
	}
	return archive
}

// unpackInstead replaces the directory of the node with archives, one over the other.
func (w *world) unpackInstead(archives ...map[string]string) {
	w.must(errors.Join(os.RemoveAll(w.at(nodeDir)), os.Mkdir(w.at(nodeDir), 0o700)))
	for _, archive := range archives {
		for name, text := range archive {
			w.put(name, text)
		}
	}
}

func (w *world) refusesOverlay() bool {
	_, _, err := w.open(w.Files)
	w.kill()
	if err != nil && !strings.Contains(err.Error(), "a copy was put over it") {
		w.Fatal(err)
	}
	return err != nil
}

// A restore makes the node's history branch. Only a copy over one of its own ancestors is whole.
func TestArchivesOfTwoBranches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := savedWorld(t)
		restartAndPack := func() map[string]string {
			time.Sleep(time.Minute)
			w.reopen()
			w.stop()
			return w.pack()
		}
		first, _, abandoned := restartAndPack(), restartAndPack(), restartAndPack()
		w.unpackInstead(first)
		latest := restartAndPack()
		for i, c := range []struct {
			below, above map[string]string
			refused      bool
		}{{latest, abandoned, true}, {abandoned, latest, true}, {latest, first, true}, {first, latest, false}} {
			if w.unpackInstead(c.below, c.above); w.refusesOverlay() != c.refused {
				t.Errorf("case %d: want refused = %t", i, c.refused)
			}
		}
	})
}

// The store notices a copy that the records do not tell from the directory. No other loss of its files may refuse the next start.
func TestACopyThatHasStoppedTheNode(t *testing.T) {
	for _, event := range []string{"a copy over the node", "a copy instead of the node", "the store is moved away and back"} {
		synctest.Test(t, func(t *testing.T) {
			w := savedWorld(t)
			if w.reopen(); event == "a copy instead of the node" {
				w.unpackInstead(w.pack())
			}
			putStore := func() { w.put(nodeDir+"/store/"+store.FormatFile, "") }
			if event != "the store is moved away and back" {
				putStore()
			}
			w.node.Stopped(fmt.Errorf("the node has failed: %w", store.ErrDirGone))
			putStore()
			if w.kill(); w.refusesOverlay() != (event == "a copy over the node") {
				t.Errorf("after %s, the start does the opposite of what it should", event)
			}
		})
	}
}
