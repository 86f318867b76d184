package standalone

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorddb/quord/internal/cli/redisconf"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/node/config"
)

// worldWith returns a working directory with some files, as writeFiles takes them, and a node that runs there.
func worldWith(t *testing.T, files string, appendOnly bool) *world {
	t.Chdir(t.TempDir())
	writeFiles(t, files)
	names := redisconf.Files{AppendOnly: appendOnly, RDB: "dump.rdb", AOF: "a.aof", AOFDir: "log"}
	w := &world{T: t, redisDir: redisDir{".", names}, seen: map[string]int{}}
	t.Cleanup(w.kill)
	w.agree()
	w.reopen()
	w.must(w.node.BeforeWrite())
	return w
}

// A copy from before the import is no longer the node's file after a save, also if it has been in the directory all the time.
func TestACopyOfTheImportIsPutBack(t *testing.T) {
	for file, kind := range map[string]string{"dump.rdb": "=key", "a.aof": "=command"} {
		synctest.Test(t, func(t *testing.T) {
			w := worldWith(t, file+kind+" copy-"+file+kind, file == "a.aof")
			w.save(operator.Job{}, -1)
			w.kill()
			w.must(os.RemoveAll(w.AOFDir))
			writeFiles(t, file+kind)
			if _, log, err := w.open(w.Files); err == nil || !strings.HasPrefix(err.Error(), file+" has other data") {
				t.Errorf("%s: the start returns %v, and logs %q", file, err, log)
			}
		})
	}
}

// Redis 7 moves the append-only file of Redis 6 into its directory, which changes no data.
func TestTheImportedFileIsMoved(t *testing.T) {
	w := worldWith(t, "a.aof=command", true)
	w.kill()
	w.put(w.manifest(), "file a.aof seq 1 type b\n")
	w.must(os.Rename(w.AOF, filepath.Join(w.AOFDir, w.AOF)))
	if log := w.reopen(); strings.Contains(log, "is not loaded") {
		t.Errorf("the log is %q", log)
	}
}

// After the way back, any file that Redis has written stops the old node. It may have no keys, or be for the other setting of appendonly.
func TestRedisHasTakenOver(t *testing.T) {
	for _, c := range []struct {
		appendOnly             bool
		before, after, changed string
	}{
		{},
		{before: "a.aof=command"}, // of another server
		{appendOnly: true, after: "log/a.aof.manifest=manifest log/a.aof.1.incr.aof= other.rdb"},
		{after: "dump.rdb=nokeys", changed: "dump.rdb"},
		{after: "log/a.aof.manifest=manifest log/a.aof.1.base.rdb=nokeys log/a.aof.1.incr.aof=command", changed: "log"},
		{after: "a.aof=command dump.rdb", changed: "dump.rdb"},
		{appendOnly: true, after: "dump.rdb", changed: "dump.rdb"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := worldWith(t, "", c.appendOnly)
			writeFiles(t, c.before)
			w.write("write", []string{w.newKey()})
			w.save(operator.Job{}, -1)
			w.must(w.node.markLeft())
			w.kill()
			writeFiles(t, c.after)
			_, _, err := w.open(w.Files)
			if (err == nil) != (c.changed == "") || err != nil && !strings.HasPrefix(err.Error(), c.changed+" has other data") {
				t.Errorf("%+v: the start returns %v", c, err)
			}
			_, err = DirForServe(config.Serve{Dir: "."}, slog.New(slog.DiscardHandler))
			if stays := w.read(nodeDir+"/"+leftFile) != ""; stays != (c.changed != "") || stays != (err != nil) {
				t.Errorf("%+v: serve returns %v, and remembers the way back: %t", c, err, stays)
			}
		})
	}
}

// A fetched file may be the only backup, which the user has put back after bad writes.
func TestAFetchedFileWithoutTheLatestWritesIsKept(t *testing.T) {
	for _, appendOnly := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w, fetched := worldWith(t, "", appendOnly), rdbFile([]string{"good"}, "quord-save", "mark")
			w.write("write", []string{w.newKey()})
			w.save(operator.Job{}, -1)
			w.must(w.node.record(fetchedFile, "mark"))
			w.kill()
			w.put(w.RDB, fetched)
			if log := w.reopen(); !regexp.MustCompile(`WARN.* file=dump.rdb to_load_it_instead`).MatchString(log) {
				t.Errorf("appendonly %t: the log is %q", appendOnly, log)
			}
			if w.save(operator.Job{Unasked: true}, -1); w.read(w.RDB+keptSuffix) != fetched {
				t.Errorf("appendonly %t: the file is lost", appendOnly)
			}
		})
	}
}

// An old dump stops only a node that may create a cluster.
func TestANewNodeBesideADump(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, "dump.rdb")
	const own, other = "127.0.0.1:1", "127.0.0.1:2"
	for _, c := range []struct {
		init          bool
		join, refusal string
	}{
		{false, "", "quord import"},
		{true, "", "quord import"},
		{true, own, "quord import"},
		{true, own + " " + other, "without --init"},
		{true, other, ""},
		{false, own + " " + other, ""},
	} {
		cfg := config.Serve{Dir: ".", Addr: own, PeerAddr: own, Init: c.init, Join: strings.Fields(c.join)}
		_, err := DirForServe(cfg, slog.New(slog.DiscardHandler))
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
