package statemachine

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/residence"
)

// A kind of state that a split does not know would be lost in one half, or stay behind in the other.
func TestEveryKindOfStateIsDeclaredForSplits(t *testing.T) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	prefixes := len(record.Areas) + 1 // backlog.Prefix
	for _, name := range names {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			c, ok := n.(*ast.ValueSpec)
			if !ok || !strings.HasPrefix(c.Names[0].Name, "prefix") {
				return true
			}
			prefixes++
			value, _, _, err := strconv.UnquoteChar(strings.Trim(c.Values[0].(*ast.BasicLit).Value, "'"), '\'')
			if _, declared := storedKinds[byte(value)]; err != nil || !declared {
				t.Errorf("%s is not in storedKinds: %v", c.Names[0].Name, err)
			}
			return true
		})
	}
	if prefixes != len(storedKinds) {
		t.Errorf("%d prefixes of stored keys are named prefix..., and %d kinds are declared", prefixes, len(storedKinds))
	}
	for prefix, k := range storedKinds {
		if k.division != bySlot && k.division != copied {
			t.Errorf("keys with %q belong neither to a slot nor to a tablet", prefix)
		}
		// Tx.checksum represents a value by the checksum with which it ends.
		if k.check([]byte{prefix}, []byte("a value without a checksum")) == nil {
			t.Errorf("the values of keys with %q have no checksum", prefix)
		}
	}
	for f := range reflect.TypeFor[State]().Fields() {
		if tag := f.Tag.Get("split"); tag != "copy" && tag != "own" {
			t.Errorf("State.%s has the tag %q", f.Name, tag)
		}
	}
}

// The store takes all resident keys between two keys of a tablet for that tablet's own (kv.Derived). With another division, a crash could
// leave a replica with changes that its head does not include.
func TestResidentKindsAreDividedBySlot(t *testing.T) {
	for first := range 256 {
		if k, _ := kindOf([]byte{byte(first), 0, 0}); Residence(byte(first)) != residence.None && k.division != bySlot {
			t.Errorf("keys with the first byte %#x may be resident, but are not divided by their slot", first)
		}
	}
}
