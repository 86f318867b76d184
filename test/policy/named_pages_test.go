package policy

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Released binaries, units and alert rules send their users to pages of the manual, and stay in use beside a newer one. Each of these
// pages must still answer the question with which its reader comes. Rows are added with each release, and never removed.
func TestPagesThatReleasesNameStay(t *testing.T) {
	pages := documents(t)
	for _, named := range []struct{ by, page, has string }{
		{"the error for a directory of format 0, from format 2 on", "doc/upgrading.md", "\n## From format 0\n"},
		{"the package after an upgrade, from format 2 on", "doc/upgrading.md", "\n## Upgrade the nodes\n"},
		{"alerts.yaml of formats 2 to 4", "doc/monitoring.md", "(metrics.md#alerts)"},
		{"the advice for a redis.conf, from format 4 on", "doc/security.md", "\n## TLS\n"},
		{"the units of systemd, from format 2 on", "doc/installing.md", "\n## Packages\n"},
	} {
		if !strings.Contains(pages[named.page], named.has) {
			t.Errorf("%s names %s, which no longer has %q", named.by, named.page, named.has)
		}
	}
}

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
