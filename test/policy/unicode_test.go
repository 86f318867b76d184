package policy

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// Texts of these packages become replies to log entries, which replicas compare. Go's tables of Unicode change with its releases.
func TestComparedTextsReadNoTablesOfGo(t *testing.T) {
	quoting := regexp.MustCompile(`%[.0-9]*q`)
	for dir, p := range packages(t, "internal/base/slot", "internal/cluster/placement", "internal/cluster/policy", "internal/cluster/registry",
		"internal/redis/acl", "internal/redis/command", "internal/redis/eval", "internal/redis/lua", "internal/redis/script", "internal/redis/types") {
		if dir == "internal/redis/command/gen" { // it draws commands for tests
			continue
		}
		for _, file := range p.files {
			ast.Inspect(file, func(n ast.Node) bool {
				call, ok := n.(*ast.CallExpr)
				if !ok {
					return true
				}
				function, ok := call.Fun.(*ast.SelectorExpr)
				if !ok {
					return true
				}
				pkg, ok := function.X.(*ast.Ident)
				if !ok {
					return true
				}
				reads := pkg.Name == "unicode" || pkg.Name == "strconv" && strings.HasSuffix(function.Sel.Name, "Quote")
				for _, arg := range call.Args {
					text, ok := arg.(*ast.BasicLit)
					reads = reads || ok && pkg.Name == "fmt" && quoting.MatchString(text.Value)
				}
				if reads {
					t.Errorf("%s reads Go's tables of Unicode: use package unicode15", p.set.Position(n.Pos()))
				}
				return true
			})
		}
	}
}
