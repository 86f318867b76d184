package policy

import (
	"fmt"
	"go/ast"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A node shows some metrics only with certain data, so an operator needs a list of all to write a rule.
func TestTheManualListsTheMetrics(t *testing.T) {
	rows := map[string]metric{}
	for _, pkg := range packages(t, "internal") {
		for _, file := range pkg.files {
			addMetrics(t, file, rows)
		}
	}
	for name, m := range rows { // a limit stands in the row of the metric that it bounds
		bounded := strings.TrimSuffix(strings.TrimPrefix(m.help, "Limit of "), ".")
		if row, ok := rows[bounded]; ok {
			row.help += " Its limit is `" + m.name + "`."
			rows[bounded] = row
			delete(rows, name)
		}
	}
	var want strings.Builder
	want.WriteString("\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(&want, "- `%s`: %s\n", rows[name].name, rows[name].help)
	}
	checkGenerated(t, "doc/metrics.md", want.String()+"\n")
}

// metric is a row of the list. Its name has the labels in braces.
type metric struct{ name, help string }

// addMetrics adds a row for each call of an httpd.Emitter in a file.
func addMetrics(t *testing.T, file *ast.File, rows map[string]metric) {
	t.Helper()
	values := map[string]ast.Expr{} // the latest value of each constant and variable
	text := func(x ast.Expr) string {
		if name, ok := x.(*ast.Ident); ok {
			x = values[name.Name]
		}
		literal, ok := x.(*ast.BasicLit)
		if !ok {
			return ""
		}
		s, _ := strconv.Unquote(literal.Value) // empty for a number
		return s
	}
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.ValueSpec:
			if len(node.Values) > 0 {
				values[node.Names[0].Name] = node.Values[0]
			}
		case *ast.AssignStmt:
			if name, ok := node.Lhs[0].(*ast.Ident); ok {
				values[name.Name] = node.Rhs[0]
			}
		case *ast.CallExpr:
			method, ok := node.Fun.(*ast.SelectorExpr)
			if !ok || len(node.Args) < 3 || !slices.Contains([]string{"Counter", "Gauge", "Histogram"}, method.Sel.Name) {
				continue
			}
			name, help, pairs := text(node.Args[0]), text(node.Args[1]), node.Args[3:]
			if node.Ellipsis.IsValid() {
				pairs = []ast.Expr{nil}
				if list, ok := values[fmt.Sprint(node.Args[3])].(*ast.CompositeLit); ok {
					pairs = list.Elts
				}
			}
			var labels []string
			for pair := range slices.Chunk(pairs, 2) {
				labels = append(labels, text(pair[0]))
			}
			if name == "" || help == "" || slices.Contains(labels, "") {
				t.Errorf("package %s: the name, the help and the labels of the metric %q must be literals", file.Name, name)
			}
			if (method.Sel.Name == "Counter") != strings.HasSuffix(name, "_total") {
				t.Errorf("package %s: %s breaks the manual's rule that counters, and only they, end with _total", file.Name, name)
			}
			m := metric{name, help}
			if len(labels) > 0 {
				m.name += "{" + strings.Join(labels, ", ") + "}"
			}
			if method.Sel.Name == "Histogram" {
				m.help += " A histogram."
			}
			rows[name] = m
		}
	}
}
