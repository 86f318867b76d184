package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// A cluster of format 5 keeps its keys and indexes if a copy brings something that needs format 6.
func TestNewerDataDoesNoHarmInFormat5(t *testing.T) {
	t.Parallel()
	newer, older := prepare(t, cluster.Config{Nodes: 1}), prepare(t, cluster.Config{Nodes: 1})
	must(t, newer.StartAll(step(t, "starting the source")))
	unpack(t, older, release5.standbyFile("promoted.tar.zst"))
	resume(t, older)
	ctx, from, to := t.Context(), connect(t, newer.Nodes[0], 0), connect(t, older.Nodes[0], 0)
	must(t, to.Do(ctx, "FT.CREATE", "i", "PREFIX", 1, "own", "SCHEMA", "a", "NUMERIC").Err())
	must(t, to.HSet(ctx, "own", "a", 0).Err())
	run := func(want int, args ...string) {
		t.Helper()
		stdout, stderr, code, err := older.Quord(step(t, args[0]), older.Nodes[0], args...)
		must(t, err)
		if output := fmt.Sprintf("%s%s", stdout, stderr); code != want || !strings.Contains(output, "format 6") {
			t.Fatalf("%s has the exit code %d: %s", args, code, output)
		}
		eventually(t, "the search after "+args[0], func() error {
			if found, err := to.Do(ctx, "FT.SEARCH", "i", "*", "NOCONTENT").Result(); fmt.Sprint(found) != "[1 own]" {
				return fmt.Errorf("it finds %v, %v", found, err)
			}
			return nil
		})
	}
	for _, command := range [][]any{{"CF.ADD", "k", "x"}, {"SETBIT", "k", 401414245, 1}} {
		dest := t.TempDir()
		must(t, from.Do(ctx, command...).Err())
		quord(t, newer, newer.Nodes[0], "backup", dest)
		folders, err := filepath.Glob(filepath.Join(dest, "2*"))
		must(t, err)
		run(1, "restore", folders[0], "--replace", "--yes")
		must(t, from.Del(ctx, "k").Err())
	}

	file := filepath.Join(t.TempDir(), "appendonly.aof")
	must(t, os.WriteFile(file, resp.AppendCommand(nil, "FT.CREATE", "i", "FILTER", "@a>1", "SCHEMA", "a", "NUMERIC"), 0o600))
	run(0, "import", file, "--replace")
	quord(t, newer, newer.Nodes[0], "import", file, "--replace")
	exported := filepath.Join(t.TempDir(), "export")
	quord(t, newer, newer.Nodes[0], "export", exported)
	run(1, "import", exported, "--replace")
}
