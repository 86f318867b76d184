package standalone

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/front/operator"
)

// savedWorld returns a volume whose node has saved a key at its stop.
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

// Before release 0.7.0, nothing has recorded whether the dump of the latest save was put back.
func TestTheSaveOfAnEarlierReleaseIsKeptOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := savedWorld(t)
		dump := w.read(w.RDB)
		w.put(nodeDir+"/keys", "")
		w.must(os.Remove(w.at(nodeDir + "/" + lineageFile)))
		if log := w.reopen(); !strings.Contains(log, "the node has no keys") {
			t.Errorf("the log is %q", log)
		}
		for range 2 {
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
	for _, asked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w, archive := savedWorld(t), map[string]string{}
			names, err := fs.Glob(os.DirFS(w.path), nodeDir+"/*")
			w.must(err)
			for _, name := range append(names, w.RDB) {
				archive[name] = w.read(name)
			}
			w.reopen()
			w.write("write", []string{w.newKey()})
			w.save(operator.Job{}, -1)
			for name, text := range archive {
				w.put(name, text)
			}
			w.unclear = true
			if saved := w.save(operator.Job{Unasked: !asked}, -1); saved != asked {
				t.Errorf("asked: %t, saved: %t", asked, saved)
			}
			if w.read(map[bool]string{false: w.RDB, true: w.RDB + keptSuffix}[asked]) != archive[w.RDB] {
				t.Errorf("asked: %t, and the dump of the archive is lost", asked)
			}
			w.node.Stopped()
			w.kill()
			if _, _, err := w.open(w.Files); err == nil || !strings.Contains(err.Error(), "a copy was put over it") {
				t.Fatalf("asked: %t, and the start returns %v", asked, err)
			}
			w.Ignore = true
			if w.reopen(); !w.node.Unsaved() {
				t.Error("the node trusts the mark of the archive")
			}
		})
	}
}
