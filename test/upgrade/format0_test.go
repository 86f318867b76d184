package upgrade

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// format0Archive holds the directory of a node of format 0 that was killed.
const format0Archive = "testdata/format0.tar.zst"

// An operator who starts a new release on a directory of format 0 is told how to migrate, and can still go back.
func TestDirectoryOfFormat0IsRefusedAndUntouched(t *testing.T) {
	c := prepare(t, cluster.Config{Nodes: 1})
	unpack(t, c, format0Archive)
	n := c.Nodes[0]
	before := files(t, n.Dir)
	wantRefusal(t, n, "format 0", "tools/migrate-format0.sh")
	wantLines(t, "after the refusal", files(t, n.Dir), before)
}

// wantRefusal starts a node, which must end with exit code 1 and a last line that has the given words.
func wantRefusal(t *testing.T, n *cluster.Node, words ...string) {
	t.Helper()
	must(t, n.Start())
	code, err := n.WaitExit(step(t, "the refusal of "+n.Name))
	must(t, err)
	last := n.Tail(1)
	for _, word := range words {
		if code != 1 || !strings.Contains(last, word) || strings.Contains(last, "corrupt") || strings.Contains(last, "damaged") {
			t.Fatalf("exit code %d, want 1 with %q and no word of damage; %s", code, word, last)
		}
	}
	t.Log(last)
}

// files returns the name of everything below some directories, with the hash of each file.
func files(t *testing.T, dirs ...string) (lines []string) {
	t.Helper()
	for _, dir := range dirs {
		must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			var content []byte
			if err == nil && !entry.IsDir() {
				content, err = os.ReadFile(path)
			}
			lines = append(lines, fmt.Sprintf("%s %x", path, sha256.Sum256(content)))
			return err
		}))
	}
	return lines
}
