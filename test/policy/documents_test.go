package policy

import (
	"fmt"
	"go/ast"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// reference matches a method in an index of events, with its package and its file if they follow.
var reference = regexp.MustCompile(`(\w+\.\w+)(?: \((?:([\w/]+), )?(\w+\.go)\))?`)

// A newcomer finds the function that handles an event in the comment of a package. Every method there must be in its place.
func TestEventsAreHandledWhereTheCommentsSay(t *testing.T) {
	var table string
	for _, dir := range []string{"front/server", "core", "replica/tablet", "cluster/membership"} {
		comment, err := os.ReadFile("internal/" + dir + "/doc.go")
		_, index, ok := strings.Cut(string(comment), "// # Where an event is handled\n")
		if err != nil || !ok {
			t.Fatalf("%s has no index of events: %v", dir, err)
		}
		table += strings.ReplaceAll(index, "\n//     ", " ")
	}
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
	for _, r := range reference.FindAllStringSubmatch(table, -1) {
		if strings.HasSuffix(r[1], ".go") || strings.HasPrefix(r[1], "QUORD.") { // a file, or a command
			continue
		}
		there := false
		for _, file := range files[r[1]] {
			there = there || (r[2] == "" || "internal/"+r[2] == path.Dir(file)) && (r[3] == "" || r[3] == path.Base(file))
		}
		if !there {
			t.Errorf("an index of events names %s, but the method is in %v", r[0], files[r[1]])
		}
	}
}

// testName matches the name of a test in a document; dots stand for the rest of the name.
var testName = regexp.MustCompile(`\bTest[A-Z]\w+(\.\.\.)?`)

// The documents name the tests that cover a promise. A test that no longer exists covers nothing.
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
	for page, text := range documents(t) {
		for _, name := range testName.FindAllString(text, -1) {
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

var (
	// codeBlock matches a fenced block, in which brackets and # are no markup.
	codeBlock = regexp.MustCompile("(?ms)^```.*?^```")
	// link matches the file and the anchor of a link or an image. Links to other sites have a colon, and do not match.
	link    = regexp.MustCompile(`\]\(([^():#\s]*)(?:#([^()\s]+))?\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// punctuation matches what the anchor of a heading leaves out.
	punctuation = regexp.MustCompile(`[^\w\- ]`)
)

// A reader who follows a link must arrive at the page and the section.
func TestLinksResolve(t *testing.T) {
	pages := documents(t)
	for page, text := range pages {
		for _, l := range link.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			target, anchor := page, l[2]
			if l[1] != "" {
				target = path.Join(path.Dir(page), l[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, target)
			} else if anchor != "" && !slices.Contains(anchors(pages[target]), anchor) {
				t.Errorf("%s links to %s#%s, but the page has only %v", page, target, anchor, anchors(pages[target]))
			}
		}
	}
}

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(text string) (all []string) {
	for _, h := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return all
}

// sourcePath matches the path of a package or a file of the source.
var sourcePath = regexp.MustCompile(`(?:^|[\s(\x60]|\./)((?:internal|cmd|test|tools|lab)(?:/[\w-]+)+(?:\.(?:go|sh|txt)\b)?)`)

// A document that names a package after it has moved sends its reader nowhere.
func TestDocumentsNamePathsThatExist(t *testing.T) {
	for page, text := range documents(t) {
		for _, p := range sourcePath.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(p[1]); err != nil {
				t.Errorf("%s names %s, which does not exist", page, p[1])
			}
		}
	}
}

// A page that no table lists is not found. doc/README.md lists the pages, and doc/adr/README.md the ADRs.
func TestEveryPageIsListed(t *testing.T) {
	pages := documents(t)
	listed := map[string]bool{}
	for _, l := range link.FindAllStringSubmatch(pages["doc/README.md"], -1) {
		listed[path.Join("doc", l[1])] = true
	}
	listed["doc/README.md"] = strings.Contains(pages["README.md"], "(doc/README.md")
	for _, page := range slices.Sorted(maps.Keys(pages)) {
		adr, isADR := strings.CutPrefix(page, "doc/adr/0")
		switch {
		case isADR && !strings.Contains(pages["doc/adr/README.md"], "(0"+adr+")"):
			t.Errorf("doc/adr/README.md does not list %s", page)
		case strings.Count(page, "/") == 2 && strings.HasPrefix(page, "examples/"):
			if !strings.Contains(pages["examples/README.md"], "("+strings.TrimPrefix(page, "examples/")+")") {
				t.Errorf("examples/README.md does not list %s", page)
			}
		case !isADR && !listed[page]:
			t.Errorf("doc/README.md does not list %s, or README.md does not lead there", page)
		}
	}
}

// adrNames matches "ADR 12", "ADR 0012" and "ADRs 12, 17 and 21", also across the lines of a comment.
var adrNames = regexp.MustCompile(`\bADRs?[\s/]+\d+(?:(?:,| and)[\s/]+\d+)*`)

// A replaced ADR is deleted. A comment or a page that still names it has lost its reason.
func TestNamedADRsExist(t *testing.T) {
	texts := documents(t)
	walk(t, ".", func(name string) { texts[name] = readText(t, name) })
	for name, text := range texts {
		if !strings.Contains(text, "ADR") {
			continue
		}
		for _, names := range adrNames.FindAllString(text, -1) {
			for _, number := range strings.FieldsFunc(names, func(r rune) bool { return r < '0' || r > '9' }) {
				files, err := filepath.Glob(fmt.Sprintf("doc/adr/%04s-*.md", number))
				if err != nil || len(files) != 1 {
					t.Errorf("%s names ADR %s, but doc/adr has %d files with this number", name, number, len(files))
				}
			}
		}
	}
}

// documents returns the text of all pages, by their paths.
func documents(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	for _, pattern := range []string{"*.md", "doc/*.md", "doc/adr/*.md", "examples/*.md", "examples/*/*.md"} {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("no documents match %s: %v", pattern, err)
		}
		for _, name := range names {
			pages[filepath.ToSlash(name)] = readText(t, name)
		}
	}
	return pages
}

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
