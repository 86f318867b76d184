package policy

import (
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
	"testing"
)

// deletion matches the advice to delete a file or a directory. "An empty directory" counts, because readers empty the one that they have.
var deletion = regexp.MustCompile(`(?i)\b(delete|remove|empty|erase|wipe) (%s( to |\)|,|$)|it,|(its|the|that|this) (data )?director)|\bempty (data )?director|an empty one (to|as)`)

// A guard may be wrong, and the directory may be the only copy of the data. So a message that stops a node or refuses its start may
// advise moving files away, but never deleting them.
func TestNoGuardAdvisesDeletingData(t *testing.T) {
	roots := []string{"internal/storage", "internal/cluster", "internal/replica", "internal/core", "internal/node", "internal/front/audit", "internal/cli/standalone"}
	for dir, s := range packages(t, roots...) {
		if dir == "internal/node/config" { // its texts describe flags
			continue
		}
		for _, file := range s.files {
			ast.Inspect(file, func(n ast.Node) bool {
				text := textOf(n)
				if advice := deletion.FindString(text); advice != "" {
					t.Errorf("%s says %q", s.set.Position(n.Pos()), advice)
				}
				return text == ""
			})
		}
	}
}

// textOf returns the literal text of a string or of a sum of strings, and "" for any other node.
func textOf(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(n.Value) // a number has none
		return text
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			return textOf(n.X) + textOf(n.Y)
		}
	}
	return ""
}
