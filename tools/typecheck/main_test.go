package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// A test that uses what only Linux has would not compile for a contributor on macOS.
func TestFindsWhatASystemLacks(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":         {Data: []byte("module sample\n")},
		"sample_test.go": {Data: []byte(`package sample; import "syscall"; func f() { _ = syscall.SysProcAttr{Pdeathsig: 9} }`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for system, want := range map[string]int{"linux": 0, "darwin": 1} {
		t.Setenv("GOOS", system)
		mistakes, err := check(dir)
		if err != nil || len(mistakes) != want || want > 0 && !strings.Contains(mistakes[0], "Pdeathsig") {
			t.Errorf("%s: %q, %v; want %d errors about Pdeathsig", system, mistakes, err, want)
		}
	}
}
