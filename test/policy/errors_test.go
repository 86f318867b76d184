package policy

import (
	"fmt"
	"go/ast"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
)

// An operator looks up the label of quord_refusals_total, and a user the text of TRYAGAIN.
func TestTheManualListsTheRefusals(t *testing.T) {
	var want strings.Builder
	want.WriteString("\n| reason | the tablet refuses, because |\n|---|---|\n")
	for name := range new(request.Refusals).All {
		fmt.Fprintf(&want, "| `%s` | %s |\n", name, request.BusyFor(name).Reason().Text)
	}
	checkGenerated(t, "doc/errors.md", want.String()+"\n")
}

// errorText matches the literal of an error reply, and its code.
var errorText = regexp.MustCompile(`^"-?([A-Z]{3,}) `)

// A program decides by the code of an error whether to try again, so the manual names every code.
func TestTheManualExplainsEveryErrorCode(t *testing.T) {
	codes := map[string]bool{history.Gap: true}
	for o := request.NotLeader; o <= request.NoQuorum; o++ {
		codes[o.Word()] = true
	}
	for _, pkg := range packages(t, "internal/front", "internal/redis", "internal/serving") {
		for _, file := range pkg.files {
			for node := range ast.Preorder(file) {
				if literal := errorLiteral(node); literal != nil && errorText.MatchString(literal.Value) {
					codes[errorText.FindStringSubmatch(literal.Value)[1]] = true
				}
			}
		}
	}
	page := readText(t, "doc/errors.md")
	for code := range codes {
		if !regexp.MustCompile(`\b` + code + `\b`).MatchString(page) {
			t.Errorf("doc/errors.md does not name the error %s", code)
		}
	}
}

// errorLiteral returns the literal that begins the text of an error, if node calls AppendError or declares a name that begins with err.
func errorLiteral(node ast.Node) *ast.BasicLit {
	var text ast.Expr
	switch node := node.(type) {
	case *ast.CallExpr:
		if f, ok := node.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "AppendError" && len(node.Args) == 2 {
			text = node.Args[1]
		}
	case *ast.ValueSpec:
		if len(node.Values) == 1 && strings.HasPrefix(strings.ToLower(node.Names[0].Name), "err") {
			text = node.Values[0]
		}
	}
	for {
		sum, ok := text.(*ast.BinaryExpr)
		if !ok {
			literal, _ := text.(*ast.BasicLit)
			return literal
		}
		text = sum.X
	}
}
