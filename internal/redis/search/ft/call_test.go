package ft

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// A user would not learn what is wrong with a command, or an option would be ignored silently.
func TestRefusals(t *testing.T) {
	newCluster(t, 1, jsonDefinition).check([]exchange{
		{"FT.SEARCH idx", "ERR wrong number of arguments for FT.SEARCH, FT.AGGREGATE, FT.INFO or FT.TAGVALS"},
		{"FT.SEARCH idx * nonsense", "Unknown argument `nonsense` for FT.SEARCH"},
		{"FT.SEARCH idx * WITHCURSOR", "Unknown argument `WITHCURSOR` for FT.SEARCH"},
		{"FT.AGGREGATE idx * RETURN 0", "Unknown argument `RETURN` for FT.AGGREGATE"},
		{"FT.SEARCH idx * highlight", "HIGHLIGHT is not supported"},
		{"FT.SEARCH idx * SUMMARIZE LEN 3", "SUMMARIZE is not supported"},
		{"FT.SEARCH idx * WITHSCORES EXPLAINSCORE", "EXPLAINSCORE is not supported"},
		{"FT.SEARCH idx * FORMAT EXPAND", "FORMAT EXPAND is not supported"},
		{"FT.SEARCH idx word SCORER DISMAX", "SCORER DISMAX is not supported: use BM25STD, TFIDF or TFIDF.DOCNORM"},
		{"FT.AGGREGATE idx word SCORER HAMMING ADDSCORES", "SCORER HAMMING is not supported: use BM25STD, TFIDF or TFIDF.DOCNORM"},
		{"FT.TAGVALS idx none", "No such field"},
		{"FT.TAGVALS idx name", "Not a tag field"},
		{"FT.SEARCH idx * LIMIT 0", "Bad arguments for LIMIT: Expected an argument, but none provided"},
		{"FT.SEARCH idx * LIMIT -1 1", "Bad arguments for LIMIT: expected an integer of at least 0, got `-1`"},
		{"FT.SEARCH idx * LIMIT 1 0", "The `offset` of the LIMIT must be 0 when `num` is 0"},
		{"FT.SEARCH idx * LIMIT 0 1000001", "LIMIT exceeds maximum of 1000000"},
		{"FT.SEARCH idx * LIMIT 1000001 1", "OFFSET exceeds maximum of 1000000"},
		{"FT.SEARCH idx * TIMEOUT 1.5", "Bad arguments for TIMEOUT: expected an integer of at least 0, got `1.5`"},
		{"FT.SEARCH idx * DIALECT 5", "DIALECT requires a non negative integer >=1 and <= 4"},
		{"FT.SEARCH idx * SORTBY lacks", "Property `lacks` not loaded nor in schema"},
		{"FT.SEARCH idx * SORTBY n SORTBY name", "Multiple SORTBY steps are not allowed"},
		{"FT.SEARCH idx * RETURN 3 a b", "Bad arguments for RETURN: Expected 3 arguments, but 2 follow"},
		{"FT.SEARCH idx * RETURN 2 a AS", "RETURN path AS name - must be accompanied with NAME"},
		{"FT.SEARCH idx * RETURN 4097" + strings.Repeat(" a", 4097), "RETURN may name at most 4096 fields"},
		{"FT.SEARCH idx * RETURN 20" + strings.Repeat(" $."+strings.Repeat("a", 60_000), 20), "The JSON paths of the command are too long or too complex"},
		{"FT.SEARCH idx * PARAMS 1 a", "Parameters must be specified in PARAM VALUE pairs"},
		{"FT.SEARCH idx * PARAMS 4 a 1 a 2", "Duplicate parameter `a`"},
		{"FT.SEARCH idx * PARAMS 0 PARAMS 0", "Multiple PARAMS are not allowed. Parameters can be defined only once"},
		{"FT.SEARCH idx * FILTER n x 1", "Bad lower range: x"},
		{"FT.AGGREGATE idx * GROUPBY 0 LOAD *", "LOAD cannot be applied after projectors or reducers"},
		{"FT.AGGREGATE idx * SORTBY 1 @__score", "Property `__score` not loaded nor in schema"},
		{"FT.AGGREGATE idx * LIMIT 1", "LIMIT requires two arguments"},
		{"FT.AGGREGATE idx * WITHCURSOR COUNT 0", "Bad arguments for COUNT: expected an integer of at least 1, got `0`"},
	}...)
}

// Libraries would not notice that their index is missing, or that their query or path is wrong.
func TestErrorsThatLibrariesLookFor(t *testing.T) {
	if got := UnknownIndex(split("ft.info idx")).Error(); got != "Unknown index name: Index not found" {
		t.Errorf("FT.INFO: got %s", got)
	}
	got := UnknownIndex(split("FT.SEARCH idx *")).Error()
	if !strings.HasPrefix(got, "No such index idx") || !strings.Contains(got, "no such index") {
		t.Errorf("FT.SEARCH: got %s", got)
	}
	c := newCluster(t, 1, jsonDefinition)
	for command, want := range map[string]string{"FT.SEARCH idx (": "Syntax error", "FT.SEARCH idx * RETURN 1 $[": "Invalid JSONPath '$['"} {
		if got := c.reply(command, false); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", command, got, want)
		}
	}
}

// A search in several tablets would take a second round trip for nothing, or rank by the counts of single tablets.
func TestNeedsCounts(t *testing.T) {
	x := newCluster(t, 1, vectorsDefinition+" text TEXT").index
	for command, want := range map[string]bool{
		"FT.INFO idx":                                                    false,
		"FT.SEARCH idx word":                                             true,
		"FT.SEARCH idx word LIMIT 0 0":                                   false,
		"FT.SEARCH idx word SORTBY n":                                    false,
		"FT.SEARCH idx word SORTBY n WITHSCORES":                         true,
		"FT.SEARCH idx -word WITHSCORES":                                 false,
		"FT.SEARCH idx *":                                                false,
		"FT.SEARCH idx '@kind:{a} @n:[1 2]'":                             false,
		"FT.SEARCH idx '@kind:{a}' WITHSCORES":                           true,
		"FT.SEARCH idx '@kind:{a|b}'":                                    true,
		"FT.SEARCH idx 'word=>[KNN 1 @v $v]'" + atOrigin:                 false,
		"FT.AGGREGATE idx word":                                          false,
		"FT.AGGREGATE idx word ADDSCORES":                                true,
		"FT.AGGREGATE idx word ADDSCORES GROUPBY 1 @kind":                false,
		"FT.AGGREGATE idx '(~word)=>[KNN 1 @v $v]' ADDSCORES" + atOrigin: true,
	} {
		if call, err := Parse(x, split(command)); err != nil || call.NeedsCounts() != want || call.IsInfo() != (command == "FT.INFO idx") {
			t.Errorf("%s: want %v, got the opposite or %v", command, want, err)
		}
	}
}

// TIMEOUT would have no effect, or a large one would overflow and end the search at once.
func TestTimeout(t *testing.T) {
	x := newCluster(t, 1, shopDefinition).index
	for option, want := range map[string]time.Duration{"": 0, "TIMEOUT 0": 0, "TIMEOUT 250": 250 * time.Millisecond, "TIMEOUT 1e18": maxTimeout} {
		if call, err := Parse(x, split("FT.SEARCH idx * "+option)); err != nil || call.Timeout() != want {
			t.Errorf("%q: want %v, got another time or %v", option, want, err)
		}
	}
}

// A node would parse a long query once for each of its tablets, or take the query of another index or client for it.
func TestEqualCommandsAreParsedOnce(t *testing.T) {
	define := func(words string) *catalog.Definition {
		c, err := catalog.Empty.Change("ft.create", strings.Fields(words))
		if err != nil {
			t.Fatal(err)
		}
		return c.Indexes[0]
	}
	var all Commands
	const definition, command = "idx SCHEMA kind TAG", "FT.SEARCH idx @kind:{a|b}"
	held := all.Get(define(definition), split(command))
	first, _ := held.Parse()
	for i := range 5000 {
		if all.Get(held.definition, split(fmt.Sprint(command, i))); i%1000 == 0 {
			runtime.GC()
		}
	}
	if again, err := all.Get(define(definition), split(command)).Parse(); again != first || err != nil {
		t.Errorf("the command was parsed again: %v", err)
	}
	if all.Get(define(definition+" n NUMERIC"), split(command)) == held || len(all.byHash) > 4000 {
		t.Errorf("another definition has the same command, or the %d commands that nobody holds stay", len(all.byHash))
	}
}

// Clients with thousands of tags would take more memory than their admission has counted.
func TestCallBytesCoverAQueryOfManyTags(t *testing.T) {
	tags := make([]string, 10_000)
	for i := range tags {
		tags[i] = fmt.Sprint("user", i)
	}
	c, args := newCluster(t, 1, vectorsDefinition), split("FT.SEARCH idx @kind:{"+strings.Join(tags, "|")+"}")
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // the first one leaves the content of pools
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := heap()
	call, err := Parse(c.index, args)
	if used, counted := heap()-before, CallBytes(args); err != nil || used > counted || counted > 2*used {
		t.Errorf("the call takes %d bytes, and %d are counted: %v", used, counted, err)
	}
	runtime.KeepAlive(call)
}
