package standalone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/redisconf"
)

// contents are the files that a test can name after a =.
var contents = map[string]string{
	"nokeys":   "REDIS0011\xff\x00\x00\x00\x00\x00\x00\x00\x00",
	"key":      "REDIS0011\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00",
	"other":    "REDIS0011\x00\x01k\x01w\xff\x00\x00\x00\x00\x00\x00\x00\x00",
	"early":    rdbFile([]string{"k"}, "ctime", "1"),
	"late":     rdbFile([]string{"k"}, "ctime", "2"),
	"command":  "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n",
	"manifest": "file a.aof.1.base.rdb seq 1 type b\nfile a.aof.1.incr.aof seq 1 type i\n",
}

// writeFiles writes files such as "name" or "name=key", each a second newer than the one before it.
func writeFiles(t *testing.T, files string) {
	t.Helper()
	for i, file := range strings.Fields(files) {
		name, kind, given := strings.Cut(file, "=")
		if !given {
			kind = "key"
		}
		at := time.Unix(1e9+int64(i), 0)
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(contents[kind]), 0o600), os.Chtimes(name, at, at))
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A start imports what Redis would load, and never begins empty or outdated beside data.
func TestWhatAStartImports(t *testing.T) {
	const (
		unused = "log/a.aof.manifest=manifest log/a.aof.1.base.rdb=nokeys log/a.aof.1.incr.aof= " // as Redis 7 makes them at its start
		parts  = unused + "log/a.aof.1.incr.aof=command "
	)
	for _, c := range []struct {
		files         string
		appendOnly    bool
		source, error string
	}{
		{files: "notes.txt"},
		{files: parts + "snapshot", source: "snapshot"},
		{files: parts + "snapshot a.aof", appendOnly: true, source: "log/a.aof.manifest"},
		{files: "snapshot a.aof", appendOnly: true, source: "a.aof"},
		{files: "a.aof=", appendOnly: true, source: "a.aof"},
		{files: "snapshot", appendOnly: true, error: "has data of Redis (snapshot)"},
		{files: parts, error: "would load only snapshot"},
		{files: "log/a.aof.1.incr.aof", appendOnly: true, error: "has data of Redis"},
		{files: "other.rdb", error: "other.rdb"},
		{files: parts + "log/a.aof.1.base.rdb=late snapshot=early", error: "would load only snapshot, which is older"},
		{files: "snapshot=late " + parts + "log/a.aof.1.base.rdb=early", error: "which is older"},
		{files: "snapshot a.aof=command", error: "which is older"},
		{files: "snapshot=late " + unused + "log/a.aof.1.base.rdb=late", source: "snapshot"}, // as after a save of Quord
		{files: "snapshot other.rdb " + unused, source: "snapshot"},
		{files: "snapshot " + unused, appendOnly: true, error: "has data of Redis (snapshot)"},
		{files: "snapshot a.aof=", appendOnly: true, error: "a.aof, which has no keys"},
		{files: unused + "snapshot=nokeys", appendOnly: true, source: "log/a.aof.manifest"},
		{files: parts + "snapshot=nokeys", error: "snapshot, which has no keys"},
		{files: "temp-17.rdb temp-1798630717.17.rdb temp-rewriteaof-17.aof"},
		{files: "snapshot temp-rewriteaof-bg-17.aof=command", source: "snapshot"},
		{files: "snapshot=nokeys temp-17.rdb", source: "snapshot"},
		{files: "temp-backup.rdb", error: "temp-backup.rdb"},
		{files: "snapshot=nokeys", appendOnly: true},
		{files: unused},
		{files: "snapshot=", error: "is empty"},
		{files: "snapshot quord-node/node.key quord-node/imported"},
		{files: "snapshot quord-node/node.key quord-node/importing", source: "snapshot"},
		{files: "quord-node/node.key quord-node/importing", error: "the files of Redis are gone"},
		{files: "node.key", error: "quord serve"},
	} {
		t.Chdir(t.TempDir())
		writeFiles(t, c.files)
		d, err := OpenDir(".", redisconf.Files{AppendOnly: c.appendOnly, RDB: "snapshot", AOF: "a.aof", AOFDir: "log"})
		if err != nil {
			if c.error == "" || !strings.Contains(err.Error(), c.error) {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		kept, _ := exists("quord-node/node.key")
		if d.Close() != nil || c.error != "" || d.source != c.source || kept != strings.Contains(c.files, "imported") {
			t.Errorf("%+v: imports %q, and keeps the node: %v", c, d.source, kept)
		}
	}
}

// A last save during the import must not go unnoticed. A new time alone is no change.
func TestFilesThatChangeDuringTheImport(t *testing.T) {
	for change, fails := range map[string]bool{"snapshot=other": true, "other.rdb": true, "notes.txt snapshot": false} {
		t.Chdir(t.TempDir())
		writeFiles(t, "snapshot")
		d, err := OpenDir(".", redisconf.Files{RDB: "snapshot", AOF: "a.aof", AOFDir: "log"})
		if err != nil {
			t.Fatal(err)
		}
		writeFiles(t, change)
		if err := errors.Join(d.finishImport(), d.Close()); fails != (err != nil) || fails && !strings.Contains(err.Error(), "changed during the import") {
			t.Errorf("%s: the import ends with %v", change, err)
		}
	}
}

// A directory of append-only files that cannot be read may have all the data.
func TestUnreadableAppendOnlyFilesStopTheStart(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Symlink("log", "log"); err != nil { // not even root can read this
		t.Fatal(err)
	}
	if _, err := OpenDir(".", redisconf.Files{RDB: "snapshot", AOF: "a.aof", AOFDir: "log"}); err == nil || !strings.Contains(err.Error(), "log/a.aof") {
		t.Errorf("the start ends with %v", err)
	}
	later := Dir{Path: nodeDir, redis: redisDir{".", redisconf.Files{AOF: "a.aof", AOFDir: "log"}}}
	if err := later.checkNewFiles(func(bool) bool { return true }, nil); err == nil {
		t.Error("an empty node starts again")
	}
}

// The advice for a volume of Redis must not change the user of the service, because no other user can open a new volume.
func TestAdviceForAnotherOwner(t *testing.T) {
	dir := t.TempDir()
	if os.Chown(dir, os.Getuid()+1, -1) != nil {
		dir = "/" // the test is not root
	}
	want := fmt.Sprintf("chown -R %d:%d /data", os.Getuid(), os.Getgid())
	if err := WithOwner(fs.ErrPermission, dir); !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	data := filepath.Join(dir, "new/data")
	for path, advises := range map[string]bool{data + "/store/LOCK": true, filepath.Dir(data): true, data + "-tls.key": false} {
		err := WithOwner(&fs.PathError{Op: "open", Path: path, Err: fs.ErrPermission}, data)
		if strings.Contains(err.Error(), "\n"+dir+" belongs to") != advises {
			t.Errorf("%s should get advice (%t): %v", path, advises, err)
		}
	}
	if err := WithOwner(os.NewSyscallError("bind", fs.ErrPermission), dir); strings.Contains(err.Error(), "belongs") {
		t.Errorf("a port gets advice for a volume: %v", err)
	}
}

// Debian's instances of Redis share a directory. The second one must not serve the keys of the first.
func TestANodeBelongsToOneServer(t *testing.T) {
	first := redisconf.Files{AppendOnly: true, RDB: "dump a.rdb", AOF: "a.aof", AOFDir: "log"}
	for _, c := range []struct {
		change  func(*redisconf.Files)
		refusal string
	}{
		{func(*redisconf.Files) {}, ""},
		{func(f *redisconf.Files) { f.AppendOnly, f.AOF = false, "unused.aof" }, ""},
		{func(f *redisconf.Files) { f.RDB = "dump-b.rdb" }, `"dump a.rdb", and this one has "dump-b.rdb"`},
		{func(f *redisconf.Files) { f.AOF = "b.aof" }, `"log/b.aof"`},
	} {
		t.Chdir(t.TempDir())
		start := func(files redisconf.Files) error {
			d, err := OpenDir(".", files)
			if err != nil {
				return err
			}
			return d.Close()
		}
		second := first
		c.change(&second)
		if err := errors.Join(start(second), start(first)); err != nil {
			t.Fatalf("a start that has made no node claims the directory: %v", err)
		}
		writeFiles(t, "quord-node/node.key")
		if err := start(second); (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: %v, want %q", second, err, c.refusal)
		}
		if err := errors.Join(os.Remove("quord-node/"+namesFile), start(second), start(first)); err != nil {
			t.Errorf("a node of format 4, which has no record: %v", err)
		}
	}
}
