package policy

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pagePath matches the path of a page of the manual, and its anchor if it has one.
var pagePath = regexp.MustCompile(`\b(doc/[\w-]+\.md)(?:#([\w-]+))?`)

// A message, a comment or a file of a package that names a page must name one that exists.
func TestSourceNamesPagesThatExist(t *testing.T) {
	pages := documents(t)
	check := func(name string) {
		source := readText(t, name)
		if !strings.Contains(source, ".md") { // the pattern would take seconds for all files
			return
		}
		for _, p := range pagePath.FindAllStringSubmatch(source, -1) {
			text, ok := pages[p[1]]
			if !ok || p[2] != "" && !slices.Contains(anchors(text), p[2]) {
				t.Errorf("%s names %s, which does not exist", name, p[0])
			}
		}
	}
	walk(t, ".", check)
	err := filepath.WalkDir("deploy", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			check(name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
