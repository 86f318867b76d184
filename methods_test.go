package quord_test

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxMethods bounds the methods of the types that hold everything else together.
var maxMethods = []struct {
	dir, name string
	limit     int
}{
	{"internal/core", "Core", 250},
	{"internal/front/server", "session", 180},
}

// Each method of such a type may touch all its state. So a feature is a type of its own, in its own package.
func TestCentralTypesStaySmall(t *testing.T) {
	for _, central := range maxMethods {
		n := 0
		for _, file := range packages(t, central.dir)[central.dir].files {
			for _, decl := range file.Decls {
				if fn, ok := decl.(*ast.FuncDecl); ok && strings.HasPrefix(funcName(fn), central.name+".") {
					n++
				}
			}
		}
		if n == 0 || n > central.limit {
			t.Errorf("%s in %s has %d methods, want 1 to %d: give the new feature a type of its own", central.name, central.dir, n, central.limit)
		}
	}
}

// A function or method that takes the Core is as free as a method of it, and so is a method of an adapter.
func TestCoreStaysSmall(t *testing.T) {
	const limit = 250
	central := regexp.MustCompile(`^(Core|host|[a-z]+Host|routerView)\.`)
	takesCore := func(f *ast.Field) bool { return types.ExprString(f.Type) == "*Core" }
	n := 0
	for _, file := range packages(t, "internal/core")["internal/core"].files {
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && (central.MatchString(funcName(fn)) || slices.ContainsFunc(fn.Type.Params.List, takesCore)) {
				n++
			}
		}
	}
	t.Logf("%d methods and functions", n)
	if n == 0 || n > limit {
		t.Errorf("Core has %d methods and functions with its adapters, want 1 to %d: give the new feature a type of its own", n, limit)
	}
}

// A package with more files holds several features. Three older ones are larger.
func TestPackagesStaySmall(t *testing.T) {
	const maxFiles = 60
	larger := map[string]int{"internal/front/server": 67, "internal/replica/statemachine": 66}
	for dir, pkg := range packages(t, ".") {
		if limit := max(maxFiles, larger[dir]); len(pkg.files) > limit && dir != "internal/sim" {
			t.Errorf("%s has %d source files, the limit is %d: move a feature to a package of its own", dir, len(pkg.files), limit)
		}
	}
}
