package policy

import (
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

const seedPackage = module + "/internal/base/seed"

// drawsProperties lists the imports with which a test draws cases from rapid.
var drawsProperties = []string{`"pgregory.net/rapid"`, `"` + module + `/internal/storage/store/storetest"`}

// unseeded lists the files that need other numbers in each run.
var unseeded = []string{
	"internal/base/freeport/freeport.go", // processes that run at the same time must try different ports
	"test/chaos/main.go",                 // draws a seed if none is given, and prints it
	"internal/storage/store/bench_test.go",
}

// A test with a fresh seed can pass and fail on the same commit. Only `make soak` tries fresh seeds, and prints them.
func TestTestsHaveFixedSeeds(t *testing.T) {
	draws, seeded := map[string]bool{}, map[string]bool{}
	walk(t, ".", func(name string) {
		dir, isTest := path.Dir(name), strings.HasSuffix(name, "_test.go")
		if !isTest && !strings.HasPrefix(name, "test/") && kindOf(dir) != support || slices.Contains(unseeded, name) {
			return
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			draws[dir] = draws[dir] || isTest && slices.Contains(drawsProperties, spec.Path.Value)
			seeded[dir] = seeded[dir] || spec.Path.Value == `"`+seedPackage+`"`
		}
		for _, c := range impurities(file) {
			if strings.Contains(c.does, "randomness") {
				t.Errorf("%s: a test must not %s: use seed.Rand, or rand.New with a fixed seed", set.Position(c.at), c.does)
			}
		}
	})
	for dir := range draws {
		if draws[dir] && !seeded[dir] && dir != "internal/base/seed" {
			t.Errorf("the property tests of %s have no fixed seed: add a file seed_test.go with `import _ %q`", dir, seedPackage)
		}
	}
}
