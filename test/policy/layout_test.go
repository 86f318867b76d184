package policy

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/quorddb/quord"

// kind separates the packages with protocols from those with I/O.
type kind int

const (
	// pure packages are deterministic functions of their input: no clock, no random source of their own, no files,
	// sockets, goroutines or logging. They run unchanged in production and in the simulator.
	pure kind = iota + 1
	// shell packages do the I/O.
	shell
	// support packages exist for tests and may do either.
	support
)

// layers lists the folders of internal/ from the bottom to the top. A package imports only from its own layer and from
// lower ones.
var layers = []string{"base", "storage", "redis", "cluster", "replica", "serving", "core", "front", "node", "sim", "cli"}

// shellLayers hold shell packages. The packages of the other layers are pure.
var shellLayers = []string{"front", "node", "cli"}

// exceptions lists the packages of another kind than their layer.
var exceptions = map[string]kind{
	"internal/base/durable":             shell,
	"internal/base/loop":                shell,
	"internal/storage/store":            shell,
	"internal/storage/store/fileguard":  shell,
	"internal/storage/store/journal":    shell,
	"internal/storage/store/leaves":     shell,
	"internal/storage/store/memkey":     shell,
	"internal/storage/store/overlay":    shell,
	"internal/storage/store/valuecache": shell,
	"internal/cluster/peer":             shell,

	"internal/front/latency":  pure,
	"internal/front/quota":    pure,
	"internal/front/topology": pure,
	"internal/cli/keycopy":    pure,
	"internal/cli/lineage":    pure,

	"internal/base/costly":             support,
	"internal/base/freeport":           support,
	"internal/base/seed":               support,
	"internal/base/short":              support,
	"internal/storage/store/storetest": support,
	"internal/storage/store/hungdisk":  support,
	"internal/storage/store/badsector": support,
	"internal/storage/store/powercut":  support,
	"internal/cli/bucket/mocks3":       support,
}

// kindOf returns the kind of the package in a directory of the repository.
func kindOf(dir string) kind {
	if k, listed := exceptions[dir]; listed {
		return k
	}
	if !strings.HasPrefix(dir, "internal/") || slices.Contains(shellLayers, layerOf(dir)) {
		return shell
	}
	return pure
}

// confined lists the dependencies that only the named packages may import, so that each can be replaced in one place.
var confined = map[string][]string{
	"github.com/cockroachdb/pebble":       {"internal/storage/store", "internal/storage/store/fileguard", "internal/storage/store/journal", "internal/storage/store/badsector", "internal/storage/store/hungdisk", "internal/storage/store/powercut"}, // the others use its file systems
	"go.etcd.io/raft":                     {"internal/replica/tablet"},
	"github.com/minio/minio-go":           {"internal/cli/bucket"},
	"gopkg.in/ini.v1":                     {"internal/cli/bucket"},
	"github.com/pierrec/lz4":              {"internal/cli/redisfile"},
	"golang.org/x/text":                   {"internal/base/textfile"},
	"filippo.io/age":                      {"internal/cli/backup"},
	"github.com/knadh/koanf":              {"internal/node/config"},
	"go.yaml.in/yaml":                     {"internal/node/config"},
	"github.com/spf13":                    {"internal/node/config", "cmd/quord", "cmd/quordsim"},
	"github.com/prometheus/client_golang": {"internal/front/httpd"},
}

// A release contains no code that exists for tests, such as a disk that fails on purpose.
func TestOnlyTestsImportSupport(t *testing.T) {
	for dir, pkg := range packages(t, "internal", "cmd") {
		if kindOf(dir) == support {
			continue
		}
		for file, imported := range pkg.imports(dir) {
			inside, ok := strings.CutPrefix(imported, module+"/")
			if ok && kindOf(inside) == support && !needsTestDisk(pkg.files[file]) {
				t.Errorf("%s: %s is for tests", file, inside)
			}
		}
	}
}

// needsTestDisk reports whether a file is only compiled with the build tag testdisk.
func needsTestDisk(file *ast.File) bool {
	return len(file.Comments) > 0 && file.Comments[0].List[0].Text == "//go:build testdisk"
}

// The folders tell a reader what a package can depend on.
func TestImportsPointDownwards(t *testing.T) {
	for dir, pkg := range packages(t, "internal") {
		own := slices.Index(layers, layerOf(dir))
		if own < 0 {
			t.Errorf("%s lies in none of the layers %v", dir, layers)
			continue
		}
		for file, imported := range pkg.imports(dir) {
			inside, ok := strings.CutPrefix(imported, module+"/")
			if !ok {
				continue
			}
			if slices.Index(layers, layerOf(inside)) > own {
				t.Errorf("%s imports %s, which lies in a higher layer", file, inside)
			}
			if kindOf(dir) == pure && kindOf(inside) != pure {
				t.Errorf("%s is pure, and imports %s, which is not", file, inside)
			}
		}
	}
}

// layerOf returns the layer of a directory below internal/.
func layerOf(dir string) string {
	layer, _, _ := strings.Cut(strings.TrimPrefix(dir, "internal/"), "/")
	return layer
}

// shortName returns a package's path within its layer, or the layer's name for the package that is the layer itself.
func shortName(dir string) string {
	layer, rest, nested := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(dir, "internal/"), "cmd/"), "/")
	if nested {
		return rest
	}
	return layer
}

// An exception that outlives its package would silently apply to the next one of that name.
func TestExceptionsNameOnlyWhatExists(t *testing.T) {
	there := packages(t, "internal")
	for dir := range exceptions {
		if there[dir] == nil {
			t.Errorf("layout_test.go has an exception for %s, which does not exist", dir)
		}
	}
}

// A dependency that is used in many places is hard to replace.
func TestDependenciesStayConfined(t *testing.T) {
	for dir, pkg := range packages(t, "internal", "cmd", "client") {
		for file, imported := range pkg.imports(dir) {
			for dependency, where := range confined {
				if imported != dependency && !strings.HasPrefix(imported, dependency+"/") {
					continue
				}
				if !slices.Contains(where, dir) {
					t.Errorf("%s imports %s; only %s may", file, imported, strings.Join(where, ", "))
				}
			}
		}
	}
}

// A protocol that uses a clock or a socket cannot be replayed from a seed, so its rare failures would stay unexplained.
func TestPurePackagesArePure(t *testing.T) {
	for dir, pkg := range packages(t, "internal") {
		if kindOf(dir) != pure {
			continue
		}
		for name, file := range pkg.files {
			for _, complaint := range impurities(file) {
				pos := pkg.set.Position(complaint.at)
				t.Errorf("%s:%d: %s is pure and must not %s", name, pos.Line, dir, complaint.does)
			}
		}
	}
}

// Each package has exactly one package comment, which describes its responsibility and its limits.
func TestOnePackageCommentEach(t *testing.T) {
	for dir, pkg := range packages(t, ".") {
		var with []string
		for name, file := range pkg.files {
			if file.Doc != nil {
				with = append(with, name)
			}
		}
		slices.Sort(with)
		if len(pkg.files) > 0 && len(with) != 1 {
			t.Errorf("%s has %d package comments %v, want exactly one", dir, len(with), with)
		}
	}
}

// complaint is an operation that a pure package must not perform.
type complaint struct {
	at   token.Pos
	does string
}

// forbidden lists the imports that pure packages must not have; a trailing slash covers all packages below.
var forbidden = []string{
	"net", "net/", "os", "os/", "log", "log/", "syscall", "crypto/rand", "io/ioutil", "testing",
	"golang.org/x/sys/", "path/filepath",
}

// processorFeatures only chooses between loops with equal results.
const processorFeatures = "golang.org/x/sys/cpu"

// clockFuncs are the functions of package time that read the machine's clock or wait.
var clockFuncs = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

// seededRand are the names of math/rand and math/rand/v2 that do not use the process's random source.
var seededRand = []string{"New", "NewPCG", "NewChaCha8", "NewSource", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Zipf"}

func impurities(file *ast.File) (found []complaint) {
	names := map[string]string{} // name in this file -> import path
	for _, spec := range file.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			continue // impossible, because the parser has accepted it
		}
		for _, f := range forbidden {
			if imported == f || strings.HasSuffix(f, "/") && strings.HasPrefix(imported, f) && imported != processorFeatures {
				found = append(found, complaint{spec.Pos(), "import " + imported})
			}
		}
		name := path.Base(strings.TrimSuffix(imported, "/v2"))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		names[name] = imported
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			found = append(found, complaint{n.Pos(), "start a goroutine"})
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			if !ok {
				break
			}
			switch names[x.Name] {
			case "time":
				if slices.Contains(clockFuncs, n.Sel.Name) {
					found = append(found, complaint{n.Pos(), "use time." + n.Sel.Name})
				}
			case "math/rand", "math/rand/v2":
				if !slices.Contains(seededRand, n.Sel.Name) {
					found = append(found, complaint{n.Pos(), "draw from the process's randomness with rand." + n.Sel.Name})
				}
			}
		}
		return true
	})
	slices.SortFunc(found, func(a, b complaint) int { return cmp.Compare(a.at, b.at) })
	return found
}

// source holds the files of a package without its tests.
type source struct {
	set   *token.FileSet
	files map[string]*ast.File
}

// imports yields each file of the package with each of its imports.
func (s *source) imports(dir string) func(yield func(file, imported string) bool) {
	return func(yield func(file, imported string) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.files)) {
			for _, spec := range s.files[name].Imports {
				imported, err := strconv.Unquote(spec.Path.Value)
				if err == nil && imported != module+"/"+dir && !yield(name, imported) {
					return
				}
			}
		}
	}
}

// packages parses all packages below the given directories. The keys are slash-separated and relative to the root.
func packages(t *testing.T, roots ...string) map[string]*source {
	t.Helper()
	found := map[string]*source{}
	for _, root := range roots {
		walk(t, root, func(name string) {
			if strings.HasSuffix(name, "_test.go") {
				return
			}
			dir := path.Dir(name)
			if found[dir] == nil {
				found[dir] = &source{set: token.NewFileSet(), files: map[string]*ast.File{}}
			}
			file, err := parser.ParseFile(found[dir].set, name, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			found[dir].files[name] = file
		})
	}
	return found
}

// walk calls fn with each Go file of the repository below root.
func walk(t *testing.T, root string, fn func(name string)) {
	t.Helper()
	if _, err := os.Stat(root); os.IsNotExist(err) {
		return
	}
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (strings.HasPrefix(entry.Name(), ".") || entry.Name() == "testdata" || entry.Name() == "bin"):
			return filepath.SkipDir
		case !entry.IsDir() && strings.HasSuffix(name, ".go"):
			fn(filepath.ToSlash(name))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
