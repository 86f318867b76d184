package surface

import (
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

const listFile = "testdata/surface.txt"

var (
	update = flag.Bool("update", false, "add what is offered to "+listFile+"; nothing is removed")
	tree   = flag.String("tree", "../..", "the source to examine; for another commit, QUORD_BINARY must name its binary")
)

func TestMain(m *testing.M) {
	os.Exit(cluster.RunTests(m.Run))
}

// surface is a set of lines of the list. The value tells whether every run shows the line; only such lines are listed.
type surface map[string]bool

func (s surface) add(words ...string) { s[strings.Join(words, " ")] = true }

// without returns the sorted lines of s that the other set lacks.
func (s surface) without(other surface) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(line string) bool {
		_, ok := other[line]
		return ok
	})
}

// isObserved reports whether a line describes the output of a running node.
func isObserved(line string) bool {
	kind, _, _ := strings.Cut(line, " ")
	return kind == "json" || kind == "label" || kind == "exposed"
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A script, a dashboard or a program that was written for one release works with every later one.
func TestSurfaceOnlyGrows(t *testing.T) {
	text, err := os.ReadFile(listFile)
	must(t, err)
	listed := surface{}
	for line := range strings.Lines(string(text)) {
		listed.add(strings.TrimSpace(line))
	}
	offered := surface{}
	omissible := offered.addSource(t, *tree)
	offered.addGoAPI(t, *tree)
	offered.addQuordVerbs(t)
	offered.addSimulator(t)
	offered.addNode(t, listed, omissible)

	if gone := listed.without(offered); len(gone) > 0 {
		t.Errorf("users rely on these, and they are gone. Bring them back; a line leaves %s only if no release has offered it:\n%s",
			listFile, strings.Join(gone, "\n"))
	}
	if *update {
		for line, always := range offered {
			if always {
				listed.add(line)
			}
		}
		must(t, os.WriteFile(listFile, []byte(strings.Join(listed.without(nil), "\n")+"\n"), 0o644))
	}
	// A line that only a running node shows may be absent from the next run, so nobody has to list it. A new field or
	// metric also has a line from the source.
	added := slices.DeleteFunc(offered.without(listed), isObserved)
	if len(added) > 0 {
		t.Errorf("these are new. If they are to stay for good, list them with `go -C test test ./surface -update` and commit %s:\n%s",
			listFile, strings.Join(added, "\n"))
	}
}
