package portable

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

const module = "github.com/quorddb/quord/"

// evaluators apply log entries. The checks cover them with all their imports.
var evaluators = []string{module + "internal/replica/statemachine", module + "internal/cluster/registry"}

// exact lists the functions of package math whose results IEEE 754 defines.
var exact = strings.Fields(`Abs Ceil Copysign FMA Float32bits Float32frombits Float64bits Float64frombits Floor Frexp Inf
	IsInf IsNaN Ldexp Max Min Mod Modf NaN Nextafter Remainder Round RoundToEven Signbit Sqrt Trunc`)

// constants lists the beginnings of the names of the constants in package math.
var constants = []string{"MaxInt", "MinInt", "MaxUint", "MaxFloat", "Smallest", "Pi", "Ln", "Sqrt"}

// goForArm64 runs the go command for arm64, whose compiler fuses more operations than that for amd64.
func goForArm64(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	var messages strings.Builder
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %v: %v\n%s", args, err, &messages)
	}
	if args[0] == "build" {
		return messages.String()
	}
	return string(out)
}

// fusions returns the places in the packages and their imports at which the compiler fuses a product and a sum.
func fusions(t *testing.T, packages ...string) (places []string) {
	t.Helper()
	out := goForArm64(t, append([]string{"build", "-gcflags=" + module + "...=-d=fmahash=vy", "-gcflags=-d=fmahash=vy"}, packages...)...)
	for line := range strings.Lines(out) {
		if place, _, ok := strings.Cut(line, " [bisect-match"); ok {
			places = append(places, place)
		}
	}
	return places
}

// A fused multiply-add rounds once where amd64 rounds twice. Replicas on both processors would then diverge.
func TestEvaluationHasNoFusedOperations(t *testing.T) {
	short.Skip(t, short.Program)
	if len(fusions(t, "./testdata/fused")) == 0 {
		t.Fatal("the compiler does not report the fused operation in testdata/fused, so this test can find none")
	}
	for _, place := range fusions(t, evaluators...) {
		t.Errorf("%s: a product and a sum are fused on arm64: write float64(a*b), also around a division by a power of two", place)
	}
}

// The last bit of math.Sin, math.Pow and their like depends on the processor.
func TestEvaluationUsesExactFunctions(t *testing.T) {
	const files = `{{range .GoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	checked := 0
	for line := range strings.Lines(goForArm64(t, append([]string{"list", "-deps", "-f", files}, evaluators...)...)) {
		pkg, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(pkg, module) || filepath.Base(name) == "format1.go" { // format 1 cannot change
			continue
		}
		checked++
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if used, ok := node.(*ast.SelectorExpr); ok && isInexact(used) {
				t.Errorf("%s: math.%s differs between processors: use package lua/elementary", set.Position(used.Pos()), used.Sel.Name)
			}
		}
	}
	if checked == 0 {
		t.Error("no file was checked")
	}
}

func isInexact(used *ast.SelectorExpr) bool {
	pkg, ok := used.X.(*ast.Ident)
	isConstant := slices.ContainsFunc(constants, func(c string) bool { return strings.HasPrefix(used.Sel.Name, c) })
	return ok && pkg.Name == "math" && !isConstant && !slices.Contains(exact, used.Sel.Name)
}
