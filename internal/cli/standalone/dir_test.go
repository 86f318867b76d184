package standalone

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/redisconf"
)

// A start imports what Redis would load, and never begins empty beside data.
func TestWhatAStartImports(t *testing.T) {
	const parts = "log/a.aof.manifest log/a.aof.1.incr.aof "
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
		{files: "snapshot=", error: "is empty"},
		{files: "snapshot quord-node/node.key quord-node/imported"},
		{files: "snapshot quord-node/node.key quord-node/importing", source: "snapshot"},
		{files: "quord-node/node.key quord-node/importing", error: "the files of Redis are gone"},
		{files: "node.key", error: "quord serve"},
	} {
		t.Chdir(t.TempDir())
		for _, file := range strings.Fields(c.files) {
			name, content, given := strings.Cut(file, "=")
			if !given {
				content = "REDIS0011"
			}
			if os.MkdirAll(filepath.Dir(name), 0o700) != nil || os.WriteFile(name, []byte(content), 0o600) != nil {
				t.Fatal("cannot write", name)
			}
		}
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
