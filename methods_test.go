package quord_test

import (
	"go/ast"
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
