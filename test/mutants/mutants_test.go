package main

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// A mutation whose text, test or words of failure have gone checks nothing. This test tells the author of such a change
// at once; `make mutants` would need minutes.
func TestMutationsApply(t *testing.T) {
	all, err := mutations(root, "")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(all, func(m *mutation) bool { return m.short() == repeated }) {
		t.Errorf("there is no mutation %s, so no failed world is repeated", repeated)
	}
	for _, m := range all {
		texts, err := m.apply(root)
		if err != nil {
			t.Error(err)
		}
		for path, text := range texts {
			if _, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution); err != nil {
				t.Errorf("%s: the mutant is no Go: %v", m.file, err)
			}
		}
		tests := testsOf(t, m.pkg)
		if !strings.HasPrefix(m.test, "Test") || !strings.Contains(tests, "\nfunc "+m.test+"(") {
			t.Errorf("%s: %s has no test %s", m.file, m.pkg, m.test)
		}
		if !strings.Contains(tests, m.fails) {
			t.Errorf("%s: no test of %s has the words %q", m.file, m.pkg, m.fails)
		}
	}
}

// testsOf returns the source of all tests of a package.
func testsOf(t *testing.T, pkg string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(b)
	}
	return all.String()
}

// Only the named assertion catches a mutation. Any other end of the test would hide that the assertion has stopped
// working.
func TestOnlyTheNamedFailureCatches(t *testing.T) {
	const (
		says  = `{"Action":"output","Test":"TestA","Output":"    a_test.go:1: the write is lost\n"}`
		fails = `{"Action":"fail","Test":"TestA"}{"Action":"fail"}`
	)
	m := &mutation{test: "TestA", fails: "write is lost"}
	for _, c := range []struct{ name, events, want string }{
		{"the named failure", says + fails, ""},
		{"another failure", `{"Action":"output","Test":"TestA","Output":"no leader\n"}` + fails, "without the words"},
		{"a pass", says + `{"Action":"pass","Test":"TestA"}`, "passes"},
		{"a skip", says + `{"Action":"skip","Test":"TestA"}`, "is skipped"},
		{"a panic", says + `{"Action":"output","Test":"TestA","Output":"panic: index out of range\n"}` + fails, "panics"},
		{"a panic in a property", says + `{"Action":"output","Test":"TestA","Output":"  [rapid] panic after 0 tests\n"}` + fails, "panics"},
		{"a timeout", says + `{"Action":"output","Output":"panic: test timed out after 5m0s\n"}{"Action":"fail"}`, "times out"},
		{"a failed build", `{"Action":"build-output","Output":"write is lost: undefined\n"}{"Action":"fail"}`, "does not build"},
		{"no such test", `{"Action":"pass"}`, "does not end"},
	} {
		r, err := readTestRun(strings.NewReader(c.events))
		if err != nil {
			t.Fatal(err)
		}
		err = r.caught(m)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

const wholeMutation = "name\nEffect.\ntest: internal/a TestA\nfails: words\nworld: --minutes 1\n--- a.go\nold\n+++\nnew\n"

// A file that lacks a line is refused, so that no mutation is without a test.
func TestIncompleteMutationsAreRefused(t *testing.T) {
	if _, err := parseMutation("m.txt", wholeMutation); err != nil {
		t.Fatal(err)
	}
	for _, lacks := range []string{"name\n", "Effect.\n", " TestA", "test: internal/a TestA\n", "fails: words\n", "world: --minutes 1\n", "--- a.go\n", "+++\n"} {
		if _, err := parseMutation("m.txt", strings.Replace(wholeMutation, lacks, "", 1)); err == nil {
			t.Errorf("a mutation without %q is accepted", lacks)
		}
	}
}
