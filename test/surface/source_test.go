package surface

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// literals are the kinds of lines that come from string literals.
var literals = map[string]*regexp.Regexp{
	"route":  regexp.MustCompile(`^(GET|HEAD|POST|PUT|PATCH|DELETE) /\S*$`),
	"metric": regexp.MustCompile(`^quord_[a-z0-9_]+$`), // and Quord's own fields of INFO
}

// printers are the folders whose types are printed as JSON. The JSON of the others is stored or sent between nodes.
var printers = []string{"cmd", "cli", "admin", "bench", "keycopy"}

// addSource adds what the source names, and returns the JSON fields that are omitted when they are empty.
func (s surface) addSource(t *testing.T, root string) (omissible map[string]bool) {
	t.Helper()
	omissible = map[string]bool{}
	for _, top := range []string{"cmd", "internal"} {
		must(t, filepath.WalkDir(filepath.Join(root, top), func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			folders := strings.Split(strings.TrimPrefix(name, root), "/")
			if slices.ContainsFunc(folders, func(f string) bool { return slices.Contains(printers, f) }) {
				s.addFields(file, omissible)
			}
			s.addLiterals(file)
			return nil
		}))
	}
	return omissible
}

func (s surface) addLiterals(file *ast.File) {
	for node := range ast.Preorder(file) {
		literal, _ := node.(*ast.BasicLit)
		text := unquote(literal)
		for kind, pattern := range literals {
			if pattern.MatchString(text) {
				s.add(kind, text)
			}
		}
	}
}

func (s surface) addFields(file *ast.File, omissible map[string]bool) {
	var latest *ast.TypeSpec
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.TypeSpec); ok {
			latest = spec
		}
		field, ok := node.(*ast.Field)
		if !ok {
			continue
		}
		name, options, _ := strings.Cut(reflect.StructTag(unquote(field.Tag)).Get("json"), ",")
		if name != "" && name != "-" {
			s.add("field", name)
			if latest != nil && field.End() <= latest.End() {
				s.add("member", latest.Name.Name, name)
			}
			omissible[name] = omissible[name] || strings.Contains(options, "omit")
		}
	}
}

// unquote returns the value of a string literal, and "" for anything else.
func unquote(literal *ast.BasicLit) string {
	if literal == nil || literal.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(literal.Value) // the parser has accepted it
	return text
}
