package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// A reused result must never hide a mutation, also not one of a function that its callers have inlined.
func TestReuseKeepsEachMutation(t *testing.T) {
	short.Skip(t, short.Program)
	dir, kept := t.TempDir(), t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tool := filepath.Join(t.TempDir(), "mutants")
	if out, err := exec.Command("go", "build", "-o", tool, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	write("go.mod", "module example\n")
	unique := "// " + dir + "\n" // keeps the go command from finding the packages of an earlier run in its own cache
	write("main.go", "package main\nimport \"example/low\"\nfunc main() { println(low.Called(), low.Inlined()) }\n"+unique)
	for _, c := range []struct {
		called, inlined string
		results         int
	}{{"1", "1", 2}, {"2", "1", 3}, {"2", "3", 5}} {
		write("low/low.go", "package low\n//go:noinline\nfunc Called() int { return "+c.called+" }\nfunc Inlined() int { return "+c.inlined+" }\n"+unique)
		cmd := exec.Command("go", "run", "-toolexec="+tool+" "+asTool+" "+kept, ".")
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		results, _ := os.ReadDir(kept)
		if got := strings.TrimSpace(string(out)); err != nil || got != c.called+" "+c.inlined || len(results) != c.results {
			t.Errorf("%+v: %q with %d results: %v", c, got, len(results), err)
		}
	}
}
