package embedded

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
)

// A reader can copy the example of `go doc` into a module of their own. The node leaves that program's globals alone:
// testdata/host.go checks them around the example's main.
func TestExampleOfGoDoc(t *testing.T) {
	short.Skip(t, short.Program) // the compiler, for all of Quord as a dependency
	t.Parallel()
	root, err := cluster.Root()
	must(t, err)
	dir := t.TempDir()
	run := func(env []string, name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
		return string(out)
	}
	// The requirements of the tests name versions that are downloaded already.
	for _, name := range []string{"../go.mod", "../go.sum", "testdata/host.go"} {
		text, err := os.ReadFile(name)
		must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, filepath.Base(name)), text, 0o644)))
	}
	run(nil, "go", "mod", "edit", "-module", "example.com/host", "-replace", "github.com/quorddb/quord="+root)

	_, example, _ := strings.Cut(run(nil, "go", "doc", "github.com/quorddb/quord"), "\n    package main\n")
	example, _, _ = strings.Cut(example, "\n    }\n")
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte("package main\n"+example+"\n}\n"), 0o644))
	run(nil, "go", "build", "-o", "host", ".")

	if out := run(nil, "./host"); out != "1 <nil>\n" {
		t.Errorf("the first run has printed %q", out)
	}
	if out := run([]string{"HOST_CHECKS=1", "QUORD_MEMORY=nonsense"}, "./host"); out != "2 <nil>\n" {
		t.Errorf("the second run has printed %q", out)
	}
}
