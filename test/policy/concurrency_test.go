package policy

import (
	"go/ast"
	"os"
	"slices"
	"strings"
	"testing"
)

// Every goroutine must have an owner that ends it. doc/concurrency.md therefore lists each place that starts one, as
// `package: Function`, where Function contains the go statement.
func TestEveryGoroutineIsListed(t *testing.T) {
	page, err := os.ReadFile("doc/concurrency.md")
	if err != nil {
		t.Fatal(err)
	}
	started := map[string]bool{}
	for dir, pkg := range packages(t, "internal", "cmd") {
		if kindOf(dir) == support {
			continue
		}
		name := shortName(dir)
		for file, parsed := range pkg.files {
			for _, decl := range parsed.Decls {
				fn, ok := decl.(*ast.FuncDecl)
				if !ok || !startsGoroutine(fn) {
					continue
				}
				key := "`" + name + ": " + funcName(fn) + "`"
				started[key] = true
				if !strings.Contains(string(page), key) {
					t.Errorf("%s: doc/concurrency.md does not list the goroutine that %s starts", file, key)
				}
			}
		}
	}
	for line := range strings.Lines(string(page)) {
		cell, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " |")
		if strings.HasPrefix(cell, "`") && strings.Contains(cell, ": ") && !started[cell] {
			t.Errorf("doc/concurrency.md lists %s, which starts no goroutine", cell)
		}
	}
}

// The race detector runs the tests of all packages that start goroutines.
func TestRaceDetectorWatchesEveryGoroutine(t *testing.T) {
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(makefile), "\nCONCURRENT := ")
	list, _, _ = strings.Cut(list, "\n\n")
	watched := strings.Fields(list)
	for dir, pkg := range packages(t, "internal", "cmd") {
		if kindOf(dir) == support {
			continue
		}
		covers := func(pattern string) bool {
			parent, all := strings.CutSuffix(pattern, "/...")
			return pattern == "./"+dir || all && ("./"+dir == parent || strings.HasPrefix("./"+dir, parent+"/"))
		}
		for file, parsed := range pkg.files {
			for _, decl := range parsed.Decls {
				if fn, ok := decl.(*ast.FuncDecl); ok && startsGoroutine(fn) && !slices.ContainsFunc(watched, covers) {
					t.Errorf("%s: %s starts a goroutine, and CONCURRENT in the Makefile lacks %s", file, funcName(fn), dir)
				}
			}
		}
	}
}

// startsGoroutine reports whether a function contains a go statement, or calls a method Go with a function
// (sync.WaitGroup and errgroup).
func startsGoroutine(fn *ast.FuncDecl) (starts bool) {
	ast.Inspect(fn, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			starts = true
		case *ast.CallExpr:
			sel, ok := n.Fun.(*ast.SelectorExpr)
			starts = starts || ok && sel.Sel.Name == "Go" && len(n.Args) == 1
		}
		return !starts
	})
	return starts
}

// funcName returns the name of a function; for a method, Type.Method.
func funcName(fn *ast.FuncDecl) string {
	if fn.Recv == nil || len(fn.Recv.List) == 0 {
		return fn.Name.Name
	}
	of := fn.Recv.List[0].Type
	if star, ok := of.(*ast.StarExpr); ok {
		of = star.X
	}
	if name, ok := of.(*ast.Ident); ok {
		return name.Name + "." + fn.Name.Name
	}
	return fn.Name.Name
}
