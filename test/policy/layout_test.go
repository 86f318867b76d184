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

// layout is the import graph: each package, its kind, and the packages of this module that it may import, by their
// short names. A new entry is a design decision.
var layout = map[string]struct {
	kind kind
	may  string
}{
	"internal/base/codec":    {pure, ""},
	"internal/base/role":     {pure, ""},
	"internal/base/format":   {pure, ""},
	"internal/base/duration": {pure, ""},
	"internal/base/ident":    {pure, ""},
	"internal/base/slot":     {pure, "codec"},
	"internal/base/prefetch": {pure, ""},
	"internal/base/admin":    {pure, "role"},
	"internal/base/eventlog": {pure, ""},
	"internal/base/loop":     {shell, ""},
	"internal/base/costly":   {support, ""},
	"internal/base/freeport": {support, ""},
	"internal/base/seed":     {support, ""},
	"internal/base/short":    {support, ""},

	"internal/storage/kv":              {pure, "codec"},
	"internal/storage/store/memstore":  {pure, "kv"},
	"internal/storage/store":           {shell, "codec kv prefetch store/journal store/leaves store/badsector store/hungdisk"}, // the last two only with the build tag testdisk
	"internal/storage/store/journal":   {shell, "codec kv"},
	"internal/storage/store/leaves":    {shell, "prefetch"},
	"internal/storage/store/storetest": {support, "kv"},
	"internal/storage/store/hungdisk":  {support, ""},
	"internal/storage/store/badsector": {support, ""},
	"internal/storage/store/powercut":  {support, ""},

	"internal/redis/record":           {pure, "codec format kv slot"},
	"internal/redis/resp":             {pure, ""},
	"internal/redis/lua/elementary":   {pure, ""},
	"internal/redis/lua":              {pure, "lua/elementary"},
	"internal/redis/tuning":           {pure, ""},
	"internal/redis/script":           {pure, "lua resp"},
	"internal/redis/pages":            {pure, "codec kv prefetch"},
	"internal/redis/collection":       {pure, "codec format pages record"},
	"internal/redis/longstring":       {pure, "codec collection format record"},
	"internal/redis/acl":              {pure, ""},
	"internal/redis/recorder":         {pure, "codec collection command eval format history longstring parts record resp search/catalog sketch types/json types/sparse types/stream"},
	"internal/redis/history":          {pure, "codec record resp slot"},
	"internal/redis/eviction":         {pure, "collection format kv record slot"},
	"internal/redis/quota":            {pure, "codec eval record slot"},
	"internal/redis/ledger":           {pure, "codec collection ident slot"},
	"internal/redis/rdb":              {pure, ""},
	"internal/redis/parts":            {pure, "codec collection record slot"},
	"internal/redis/geo":              {pure, "lua/elementary"},
	"internal/redis/murmur":           {pure, ""},
	"internal/redis/hyperloglog":      {pure, "murmur"},
	"internal/redis/bloom":            {pure, "lua/elementary murmur rdb"},
	"internal/redis/sketch":           {pure, "bloom murmur parts rdb record"},
	"internal/redis/jsontext":         {pure, ""},
	"internal/redis/jsondoc":          {pure, "codec jsontext"},
	"internal/redis/jsonpath":         {pure, "jsondoc jsontext"},
	"internal/redis/jsondump":         {pure, "jsontext rdb"},
	"internal/redis/watch":            {pure, "codec record slot"},
	"internal/redis/eval":             {pure, "acl codec collection format parts rdb record resp script slot"},
	"internal/redis/types/str":        {pure, "eval format hyperloglog longstring parts rdb record resp"},
	"internal/redis/types/hash":       {pure, "collection eval format parts rdb record resp"},
	"internal/redis/types/list":       {pure, "collection eval format parts rdb record resp"},
	"internal/redis/types/set":        {pure, "collection eval format parts rdb record resp"},
	"internal/redis/types/zset":       {pure, "collection eval format geo parts rdb record resp"},
	"internal/redis/types/stream":     {pure, "collection eval format parts rdb record resp"},
	"internal/redis/types/json":       {pure, "collection eval format jsondoc jsondump jsonpath jsontext lua/elementary parts rdb record resp"},
	"internal/redis/types/bf":         {pure, "bloom eval format resp sketch types/sparse"},
	"internal/redis/types/cf":         {pure, "eval format resp sketch types/sparse"},
	"internal/redis/types/cms":        {pure, "eval format resp sketch types/sparse"},
	"internal/redis/types/topk":       {pure, "eval format lua/elementary resp sketch types/sparse"},
	"internal/redis/types/sparse":     {pure, "bloom codec collection eval format parts rdb record resp sketch"},
	"internal/redis/search/schema":    {pure, "format jsonpath jsontext search/aggregate"},
	"internal/redis/search/catalog":   {pure, "codec format search/schema"},
	"internal/redis/search/text":      {pure, "search/schema"},
	"internal/redis/search/query":     {pure, "geo search/schema search/text"},
	"internal/redis/search/scan":      {pure, ""},
	"internal/redis/search/aggregate": {pure, "geo lua/elementary resp"},
	"internal/redis/search/shard":     {pure, "geo lua/elementary search/query search/scan search/schema search/text"},
	"internal/redis/search/document":  {pure, "collection eval geo jsondoc jsonpath jsontext record search/aggregate search/schema search/shard"},
	"internal/redis/search/ft":        {pure, "codec eval jsontext record resp search/aggregate search/catalog search/document search/query search/scan search/schema search/shard"},
	"internal/redis/search/exchange":  {pure, "codec resp"},
	"internal/redis/command":          {pure, "acl codec collection eval eviction format ledger longstring lua parts quota rdb record resp role script search/catalog search/schema slot types/bf types/cf types/cms types/hash types/json types/list types/set types/str types/stream types/topk types/zset watch worklog"},
	"internal/redis/command/memview":  {pure, "collection command eval format record script slot"},
	"internal/redis/command/manual":   {pure, "command eval format"},
	"internal/redis/command/gen":      {pure, "command hyperloglog rdb resp"},
	"internal/redis/hint":             {pure, "codec command eval ident record request resp role slot"},
	"internal/redis/worklog":          {pure, "eval record"},
	"internal/redis/request":          {pure, "command eval"},

	"internal/cluster/jointoken":  {pure, "ident"},
	"internal/cluster/links":      {pure, "ident"},
	"internal/cluster/ring":       {pure, "codec ident"},
	"internal/cluster/placement":  {pure, "ident ring slot"},
	"internal/cluster/bootstrap":  {pure, "codec ident"},
	"internal/cluster/registry":   {pure, "acl admin format ident jointoken kv placement policy ring role slot"},
	"internal/cluster/growth":     {pure, "slot"},
	"internal/cluster/policy":     {pure, "eviction request slot"},
	"internal/cluster/pubsub":     {pure, "codec ident links slot"},
	"internal/cluster/upgrade":    {pure, "admin format ident registry wire"},
	"internal/cluster/wire":       {pure, "bootstrap codec ident links request ring slot"},
	"internal/cluster/membership": {pure, "bootstrap eventlog format ident jointoken kv links registry ring wire"},
	"internal/cluster/failover":   {pure, "ident links wire"},
	"internal/cluster/peer":       {shell, "codec ident links loop"},

	"internal/replica/tabletime":    {pure, ""},
	"internal/replica/deletions":    {pure, "codec kv"},
	"internal/replica/txn":          {pure, "codec command eval format record request resp role slot watch"},
	"internal/replica/statemachine": {pure, "backlog codec collection command deletions eval eviction format growth hint history ident kv ledger longstring pages parts quota record recorder request resp role script slot txn watch worklog"},
	"internal/replica/tablet":       {pure, "backlog codec eval eviction format hint ident kv links pages quota request role slot statemachine tabletime txn"},
	"internal/replica/recovery":     {pure, "ident kv membership registry request slot statemachine tablet"},
	"internal/replica/backlog":      {pure, "codec history kv request resp slot txn"},
	"internal/replica/survey":       {pure, "codec ident slot tablet"},

	"internal/serving":              {pure, "eventlog ident links membership placement registry request router slot statemachine tablet wire"},
	"internal/serving/surveys":      {pure, "ident serving survey tablet wire"},
	"internal/serving/outage":       {pure, "admin ident kv membership placement registry serving survey surveys tablet"},
	"internal/serving/clocks":       {pure, "admin serving tablet tabletime wire"},
	"internal/serving/layouts":      {pure, "admin command eval fanout ident limits mover policy registry request resp serving slot wire"},
	"internal/serving/locate":       {pure, "admin ident localread membership placement policy registry request ring serving slot wire"},
	"internal/serving/audience":     {pure, "command eval lua pubsub request script statemachine"},
	"internal/serving/notices":      {pure, "audience codec command eval format ident pubsub registry request resp slot statemachine tablet txn"},
	"internal/serving/readiness":    {pure, "ident kv outage placement registry serving survey surveys tablet"},
	"internal/serving/sessiontoken": {pure, "codec ident slot"},
	"internal/serving/pipeline":     {pure, "command eval request resp script slot txn"},
	"internal/serving/router":       {pure, "command eval format ident links request slot statemachine tablet txn wire"},
	"internal/serving/participant":  {pure, "format hint kv request serving statemachine tablet txn"},
	"internal/serving/coordinator":  {pure, "acks backlog codec collection command eval format ident links notices participant pubsub record request resp script serving slot statemachine tablet txn watch"},
	"internal/serving/witness":      {pure, "ident request resp serving wire"},
	"internal/serving/hints":        {pure, "clocks codec eval eventlog format hint ident kv registry request resp role serving slot statemachine tablet wire"},
	"internal/serving/waits":        {pure, "command eval ident request resp router serving statemachine tablet types/stream"},
	"internal/serving/acks":         {pure, "command eval request resp serving tablet"},
	"internal/serving/cut":          {pure, "admin codec history ident kv parts request resp serving slot tablet wire"},
	"internal/serving/feed":         {pure, "backlog codec command eval history request slot"},
	"internal/serving/family":       {pure, "eval record slot"},
	"internal/serving/census":       {pure, "admin codec ident indexing serving slot tablet wire"},
	"internal/serving/disks":        {pure, "admin format ident membership placement registry serving survey surveys tablet wire"},
	"internal/serving/distance":     {pure, "admin ident links placement registry serving wire"},
	"internal/serving/lag":          {pure, "admin ident serving tablet wire"},
	"internal/serving/fetching":     {pure, "serving statemachine tablet"},
	"internal/serving/heavy":        {pure, "ident request serving statemachine tablet"},
	"internal/serving/limits":       {pure, "admin codec eviction format ident kv policy quota record request slot statemachine tablet"},
	"internal/serving/mover":        {pure, "command eval fanout format pipeline registry request resp serving slot"},
	"internal/serving/hot":          {pure, "admin collection command eval format record request resp script slot"},
	"internal/serving/localread":    {pure, "eviction format kv request slot statemachine tablet txn"},
	"internal/serving/indexing":     {pure, "command eval kv record request resp search/catalog search/document search/exchange search/ft search/scan search/schema search/shard serving slot statemachine tablet"},
	"internal/serving/fanout":       {pure, "format pipeline request slot"},
	"internal/serving/blocking":     {pure, "command eval fanout pipeline request resp slot types/stream"},
	"internal/serving/watching":     {pure, "command eval fanout format pipeline request slot"},
	"internal/serving/definitions":  {pure, "allkeys command eval fanout gather pipeline record request resp script search/catalog search/schema slot watching"},
	"internal/serving/fencing":      {pure, "command fanout request role"},
	"internal/serving/promotion":    {pure, "admin role"},
	"internal/serving/allkeys":      {pure, "command eval fanout format record request resp search/catalog slot"},
	"internal/serving/gather":       {pure, "eval fanout format pipeline request resp search/catalog search/exchange search/ft search/schema slot"},
	"internal/serving/longread":     {pure, "collection eval ident kv longstring record request serving statemachine tablet"},
	"internal/serving/spread":       {pure, "codec eval ident pipeline record request resp serving slot statemachine tablet wire"},
	"internal/serving/scrub":        {pure, "admin codec kv tablet wire"},
	"internal/serving/quorum":       {pure, "ident longread request resp serving statemachine tablet wire"},

	"internal/core": {
		pure,
		`acks admin backlog census clocks collection command coordinator cut disks distance eval eventlog eviction failover family fetching format growth heavy hint hints history ident indexing
		kv lag layouts limits links localread locate longread membership mover notices outage pages participant pipeline placement policy pubsub quorum quota
		readiness record recovery registry request resp ring router scrub serving sessiontoken slot spread statemachine survey surveys tablet tabletime txn upgrade
		waits wire witness worklog`,
	},
	"internal/core/driver": {pure, "core ident kv membership notices request"},

	"internal/front/auth":      {shell, ""},
	"internal/front/cursors":   {shell, ""},
	"internal/front/budget":    {shell, ""},
	"internal/front/socket":    {shell, "loop"},
	"internal/front/input":     {shell, "budget loop socket"},
	"internal/front/operator":  {shell, "admin command cut duration eval eviction family fanout feed format hint history jointoken ledger policy registry request resp slot upgrade wire"},
	"internal/front/users":     {shell, "acl admin auth command eval format resp"},
	"internal/front/audit":     {shell, "ident"},
	"internal/front/report":    {shell, "acl admin command eval record resp role"},
	"internal/front/usage":     {shell, "admin command eval fanout record request resp slot"},
	"internal/front/latency":   {pure, "admin"},
	"internal/front/process":   {shell, ""},
	"internal/front/topology":  {pure, "resp slot"},
	"internal/front/server":    {shell, "acl admin allkeys audit auth blocking budget command cursors definitions eval eviction family fanout fencing format gather hot indexing input ledger loop operator pipeline policy process pubsub record report request resp role script search/catalog search/ft search/schema secure slot socket topology tuning usage users watching latency worklog"},
	"internal/front/sentinel":  {shell, "command eval failover ident resp secure"},
	"internal/front/httpd":     {shell, "secure"},
	"internal/front/web":       {shell, "admin command httpd jsontext rdb report resp server sketch slot usage"},
	"internal/front/secure":    {shell, "socket"},
	"internal/front/authority": {shell, "admin registry"},

	"internal/node/config": {shell, "duration eviction jointoken slot"},
	"internal/node": {
		shell,
		`acl admin audit authority census command config core driver eval failover family format hints hot httpd ident indexing jointoken kv layouts ledger links loop membership mover
		notices operator peer pipeline policy pubsub recovery registry request resp ring role search/ft secure sentinel server slot statemachine store topology web
		wire disks placement latency`,
	},

	"internal/sim/carts":  {pure, ""},
	"internal/sim/mirror": {pure, "format history kv longstring parts request resp slot statemachine store/memstore"},
	"internal/sim/serial": {pure, "resp"},
	"internal/sim": {
		pure,
		`admin allkeys blocking carts collection command core cut definitions driver eval eventlog eviction fanout feed format gather history hot ident kv links membership mirror mover notices parts pipeline placement
		policy pubsub record recovery registry request resp ring search/schema script serial slot statemachine store/memstore tablet watching wire`,
	},

	"internal/cli/bucket/mocks3": {support, ""},
	"internal/cli/tempdir":       {shell, ""},

	"internal/cli/keycopy":    {pure, "bloom jsondump jsontext rdb search/catalog sketch"},
	"internal/cli/bench":      {shell, "resp"},
	"internal/cli/bucket":     {shell, ""},
	"internal/cli/backup":     {shell, "admin bucket client eval format keycopy ledger parts pattern record search/catalog slot target tempdir"},
	"internal/cli/archive":    {shell, "admin backup bucket client codec command format history keycopy moment parts record scratch slot target tempdir"},
	"internal/cli/moment":     {shell, "duration"},
	"internal/cli/pattern":    {shell, "eval"},
	"internal/cli/writerkey":  {shell, ""},
	"internal/cli/client":     {shell, "keycopy resp"},
	"internal/cli/deployment": {shell, "admin client keycopy pattern slot"},
	"internal/cli/target":     {shell, "admin client deployment parts role"},
	"internal/cli/scratch":    {shell, "eval format keycopy kv parts record request resp search/catalog slot statemachine store tempdir types/json"},
	"internal/cli/redisfile":  {shell, "bloom command keycopy rdb resp scratch search/catalog search/schema sketch slot types/stream"},
	"internal/cli/migrate":    {shell, "client deployment format keycopy pattern rdb record redisfile role scratch search/catalog search/schema target tempdir"},
	"internal/cli/redisconf":  {shell, "acl auth command config eviction node resp server tuning"},
	"internal/cli/rdbsave":    {shell, "admin bloom client collection jsondump parts rdb server sketch target types/sparse"},
	"internal/cli/lineage":    {pure, ""},
	"internal/cli/standalone": {shell, "client config eviction lineage migrate node operator rdb rdbsave record redisconf redisfile store tempdir"},
	"internal/cli/standby":    {shell, "admin archive backup client keycopy migrate moment promotion record role target"},
}

// commands may import any package of the module except those for tests.
var commands = []string{"cmd/quord", "cmd/quordsim"}

// confined lists the dependencies that only the named packages may import, so that each can be replaced in one place.
var confined = map[string][]string{
	"github.com/cockroachdb/pebble":       {"internal/storage/store", "internal/storage/store/journal", "internal/storage/store/badsector", "internal/storage/store/hungdisk", "internal/storage/store/powercut"}, // the others use its file systems
	"go.etcd.io/raft":                     {"internal/replica/tablet"},
	"github.com/minio/minio-go":           {"internal/cli/bucket"},
	"gopkg.in/ini.v1":                     {"internal/cli/bucket"},
	"github.com/pierrec/lz4":              {"internal/cli/redisfile"},
	"filippo.io/age":                      {"internal/cli/backup"},
	"github.com/knadh/koanf":              {"internal/node/config"},
	"go.yaml.in/yaml":                     {"internal/node/config"},
	"github.com/spf13":                    {"internal/node/config", "cmd/quord", "cmd/quordsim"},
	"github.com/prometheus/client_golang": {"internal/front/httpd"},
}

// An unwanted dependency makes every package above it harder to test and to move.
func TestImportGraph(t *testing.T) {
	for dir, pkg := range packages(t, "internal", "cmd") {
		entry, listed := layout[dir]
		isCommand := slices.Contains(commands, dir)
		if !listed && !isCommand {
			t.Errorf("%s is not in the layout: add its kind and its allowed imports to layout_test.go", dir)
			continue
		}
		for file, imported := range pkg.imports(dir) {
			inside, ok := strings.CutPrefix(imported, module+"/")
			if !ok {
				continue
			}
			if isCommand {
				if layout[inside].kind == support {
					t.Errorf("%s: %s is for tests", file, inside)
				}
				continue
			}
			if !slices.Contains(strings.Fields(entry.may), shortName(inside)) {
				t.Errorf("%s: %s may not import %s (layout_test.go lists the allowed imports)", file, dir, inside)
			}
		}
	}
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
			if layout[dir].kind == pure && layout[inside].kind != pure {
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

// The layout must not list packages that do not exist, nor imports that are no longer needed.
func TestLayoutNamesOnlyWhatExists(t *testing.T) {
	there := packages(t, "internal", "cmd")
	for _, dir := range slices.Sorted(maps.Keys(layout)) {
		if there[dir] == nil {
			t.Errorf("the layout lists %s, which does not exist", dir)
			continue
		}
		used := map[string]bool{}
		for _, imported := range there[dir].imports(dir) {
			if inside, ok := strings.CutPrefix(imported, module+"/"); ok {
				used[shortName(inside)] = true
			}
		}
		for _, name := range strings.Fields(layout[dir].may) {
			if !used[name] {
				t.Errorf("the layout lets %s import %s, which it does not: remove the permission", dir, name)
			}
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
		if layout[dir].kind != pure {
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
