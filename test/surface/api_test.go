package surface

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// addGoAPI adds the exported names of the root package with their types, on which programs with an embedded node rely.
func (s surface) addGoAPI(t *testing.T, root string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(root, "*.go"))
	must(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		must(t, err)
		ast.FileExports(file)
		for node := range ast.Preorder(file) {
			s.addDeclared(node)
		}
	}
}

func (s surface) addDeclared(node ast.Node) {
	switch d := node.(type) {
	case *ast.FuncDecl:
		name := d.Name.Name
		if d.Recv != nil {
			name = typesOf(d.Recv) + "." + name
		}
		s.add("go", name, "func"+typesOf(d.Type.Params), typesOf(d.Type.Results))
		d.Body = nil // its declarations are not exported
	case *ast.ValueSpec:
		for _, name := range d.Names {
			s.add("go", name.Name)
		}
	case *ast.TypeSpec:
		s.add("go", d.Name.Name)
		if fields, ok := d.Type.(*ast.StructType); ok {
			for _, field := range fields.Fields.List {
				for _, name := range field.Names {
					s.add("go", d.Name.Name+"."+name.Name, types.ExprString(field.Type))
				}
			}
		}
	}
}

// typesOf returns the types of parameters or results, which may be nil. Their names are no part of the API.
func typesOf(list *ast.FieldList) string {
	var all []string
	if list != nil {
		for _, field := range list.List {
			for range max(len(field.Names), 1) {
				all = append(all, types.ExprString(field.Type))
			}
		}
	}
	return "(" + strings.Join(all, ", ") + ")"
}
