package quord_test

import (
	"go/ast"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// reference matches a method in ARCHITECTURE.md's table of events, with its package and its file if they follow.
var reference = regexp.MustCompile("`(\\w+\\.\\w+)`(?: \\((?:`(internal/[\\w/]+)`, )?(\\w+\\.go)\\))?")

// A newcomer finds the function that handles an event in ARCHITECTURE.md. Every method there must be in its place.
func TestEventsAreHandledWhereArchitectureSays(t *testing.T) {
	page, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n## Where an event is handled\n")
	table, _, _ = strings.Cut(table, "\n## ")
	files := map[string][]string{} // by method
	for _, pkg := range packages(t, "internal") {
		for file, parsed := range pkg.files {
			for _, decl := range parsed.Decls {
				if fn, ok := decl.(*ast.FuncDecl); ok {
					files[funcName(fn)] = append(files[funcName(fn)], file)
				}
			}
		}
	}
	found := reference.FindAllStringSubmatch(table, -1)
	if len(found) == 0 {
		t.Error("ARCHITECTURE.md has no table of events")
	}
	for _, r := range found {
		there := false
		for _, file := range files[r[1]] {
			there = there || (r[2] == "" || r[2] == path.Dir(file)) && (r[3] == "" || r[3] == path.Base(file))
		}
		if !there {
			t.Errorf("ARCHITECTURE.md names %s, but the method is in %v", r[0], files[r[1]])
		}
	}
}

// testName matches the name of a test in a document; dots stand for the rest of the name.
var testName = regexp.MustCompile(`\bTest[A-Z]\w+(\.\.\.)?`)

// The documents name the tests that cover a promise or a former defect. A test that no longer exists covers nothing.
func TestDocumentsNameTestsThatExist(t *testing.T) {
	var code strings.Builder
	walk(t, ".", func(name string) {
		if strings.HasSuffix(name, "_test.go") {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			code.Write(text)
		}
	})
	pages, err := filepath.Glob("doc/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no documents: %v", err)
	}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range testName.FindAllString(string(text), -1) {
			declared := "\nfunc " + name + "("
			if prefix, short := strings.CutSuffix(name, "..."); short {
				declared = "\nfunc " + prefix
			}
			if !strings.Contains(code.String(), declared) {
				t.Errorf("%s names the test %s, which does not exist", page, name)
			}
		}
	}
}
