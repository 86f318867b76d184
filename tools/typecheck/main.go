// Command typecheck checks the types of the module in the current directory, with its tests, for the system in GOOS and GOARCH.
//
// It takes seconds. `go vet` would first compile all dependencies for that system, which takes minutes.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	dir, err := os.Getwd()
	if err != nil {
		log.Fatal(err)
	}
	mistakes, err := check(dir)
	if err != nil {
		log.Fatal(err)
	}
	if len(mistakes) > 0 {
		log.Fatal(strings.Join(mistakes, "\n"))
	}
}

// check returns the compile errors of the packages below dir, which is an absolute path.
func check(dir string) ([]string, error) {
	parse := func(set *token.FileSet, name string, src []byte) (*ast.File, error) {
		file, err := parser.ParseFile(set, name, src, parser.SkipObjectResolution)
		if err == nil && !strings.HasPrefix(name, dir+"/") {
			dropBodies(file)
		}
		return file, err
	}
	const fromSource = packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	own, err := packages.Load(&packages.Config{Mode: fromSource, Dir: dir, Tests: true, ParseFile: parse}, "./...")
	if err != nil {
		return nil, fmt.Errorf("load the packages of %s: %w", dir, err)
	}
	mistakes := map[string]bool{} // a package is checked with its tests and without them
	for _, pkg := range own {
		if strings.HasSuffix(pkg.ID, ".test") {
			continue // the main function that go test generates
		}
		for _, e := range pkg.Errors {
			mistakes[e.Error()] = true
		}
	}
	return slices.Sorted(maps.Keys(mistakes)), nil
}

// dropBodies leaves only the declarations of a dependency.
func dropBodies(file *ast.File) {
	for _, decl := range file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok {
			fn.Body = nil
		}
	}
}
