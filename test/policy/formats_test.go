package policy

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// mayNameFormats lists the files that may name format.Newest, each with its reason.
var mayNameFormats = []string{
	"internal/cluster/registry/settings.go",      // the format of a new cluster, and the one that a member announces
	"internal/front/operator/format.go",          // the values of `quord set format`
	"internal/front/operator/setting.go",         // the same
	"internal/replica/tablet/format.go",          // a tablet of the newest format need not check commands
	"internal/redis/eval/format.go",              // the front end parses every option, to refuse the later ones
	"internal/redis/search/schema/parse.go",      // a stored definition has passed the grammar of its format
	"internal/cli/scratch/scratch.go",            // no replica: a tool's own store
	"internal/sim/mirror/mirror.go",              // no replica: the simulator replays the feed into it
	"internal/redis/command/memview/memview.go",  // no replica: the view of tests
	"internal/replica/statemachine/data.go",      // reads outside the log, which no replica compares
	"internal/replica/statemachine/read_view.go", // the same
	"internal/replica/statemachine/preview.go",   // the same
	"internal/serving/hot/view.go",               // the same
}

// A write that is evaluated in the newest format instead of its tablet's makes the replicas of two versions differ. A comparison with
// a number is a difference that the list for users lacks.
func TestCodeAsksForFormatRules(t *testing.T) {
	for dir, p := range packages(t, "internal", "cmd") {
		for name, file := range p.files {
			ast.Inspect(file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.SelectorExpr:
					if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "format" && n.Sel.Name == "Newest" && !slices.Contains(mayNameFormats, name) {
						t.Errorf("%s names format.Newest: use the format of the tablet or of the cluster", p.set.Position(n.Pos()))
					}
				case *ast.BinaryExpr:
					number, ok := n.Y.(*ast.BasicLit)
					if ok && number.Kind == token.INT && isFormat(n.X) && number.Value != "0" && (number.Value != "1" || n.Op != token.LSS) &&
						dir != "internal/base/format" {
						t.Errorf("%s compares a format with a number: add a row to internal/base/format/rules.go", p.set.Position(n.Pos()))
					}
				}
				return true
			})
		}
	}
}

// isFormat reports whether an expression is a field or a call with the name Format.
func isFormat(x ast.Expr) bool {
	if call, ok := x.(*ast.CallExpr); ok {
		x = call.Fun
	}
	field, ok := x.(*ast.SelectorExpr)
	return ok && field.Sel.Name == "Format"
}

// An operator reads before a raise what it changes. The page has the newest format, and links to the rules of the others.
func TestTheManualListsTheFormatRules(t *testing.T) {
	var want strings.Builder
	fmt.Fprintf(&want, "## Format %d\n", format.Newest)
	for _, r := range format.Newest.Changes() {
		fmt.Fprintf(&want, "- %s\n", r.Change)
	}
	want.WriteString("\n")
	checkGenerated(t, "doc/formats.md", want.String())
}
