package schema

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var exported = cmp.Options{cmpopts.IgnoreUnexported(Index{}), cmpopts.IgnoreFields(Field{}, "JSONPath")}

func mustParse(t *testing.T, definition string) *Index {
	t.Helper()
	x, err := Parse("idx", strings.Fields(definition))
	if err != nil {
		t.Fatalf("%.200s: %v", definition, err)
	}
	return x
}

// A library that cannot create its index does not start.
func TestDefinitionsOfLibraries(t *testing.T) {
	hnsw := VectorOptions{Algorithm: HNSW, Dimensions: 4, Metric: Cosine, M: 16, EFConstruction: 200, EFRuntime: 10, Epsilon: 0.01}
	for _, c := range []struct {
		library, definition string
		want                Index
	}{
		{
			"Redis OM for node",
			`ON JSON PREFIX 1 boat: STOPWORDS 0 SCHEMA $["name"] AS name TAG SEPARATOR | $["ports"][*] AS ports TAG SEPARATOR | CASESENSITIVE
			$["log"] AS log TEXT NOSTEM WEIGHT 2 SORTABLE UNF $["built"] AS built NUMERIC SORTABLE NOINDEX $["home"] AS home GEO`,
			Index{On: JSON, Prefixes: []string{"boat:"}, StopWords: []string{}, Fields: []Field{
				{Path: `$["name"]`, Name: "name", Type: Tag, Separator: '|'},
				{Path: `$["ports"][*]`, Name: "ports", Type: Tag, Separator: '|', CaseSensitive: true},
				{Path: `$["log"]`, Name: "log", Weight: 2, NoStem: true, Sortable: true, Unnormalized: true},
				{Path: `$["built"]`, Name: "built", Type: Numeric, Sortable: true, Unnormalized: true, NoIndex: true},
				{Path: `$["home"]`, Name: "home", Type: Geo},
			}},
		},
		{
			"Redis OM for Python",
			`ON HASH PREFIX 1 :fleet.Boat: SCHEMA pk TAG SEPARATOR | SORTABLE CASESENSITIVE log TAG SEPARATOR | log AS log_fts TEXT SORTABLE
			weight NUMERIC`,
			Index{Prefixes: []string{":fleet.Boat:"}, Fields: []Field{
				{Path: "pk", Name: "pk", Type: Tag, Separator: '|', CaseSensitive: true, Sortable: true, Unnormalized: true},
				{Path: "log", Name: "log", Type: Tag, Separator: '|'},
				{Path: "log", Name: "log_fts", Weight: 1, Sortable: true},
				{Path: "weight", Name: "weight", Type: Numeric},
			}},
		},
		{
			"RedisVL and redis-py",
			`ON HASH PREFIX 1 cache SCORE 1.0 SCHEMA text TEXT WEIGHT 1.0 WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING SORTABLE tag TAG SEPARATOR ,
			vector VECTOR HNSW 14 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 16 EF_CONSTRUCTION 200 EF_RUNTIME 10 EPSILON 0.01`,
			Index{Prefixes: []string{"cache"}, Fields: []Field{
				{Path: "text", Name: "text", Weight: 1, WithSuffixTrie: true, IndexEmpty: true, IndexMissing: true, Sortable: true},
				{Path: "tag", Name: "tag", Type: Tag, Separator: ','},
				{Path: "vector", Name: "vector", Type: Vector, Vector: hnsw},
			}},
		},
		{
			"LangChain",
			`ON HASH PREFIX 1 doc:notes: SCHEMA content_vector VECTOR HNSW 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE content TEXT
			metadata.topic TAG SEPARATOR ,`,
			Index{Prefixes: []string{"doc:notes:"}, Fields: []Field{
				{Path: "content_vector", Name: "content_vector", Type: Vector, Vector: hnsw},
				{Path: "content", Name: "content", Weight: 1},
				{Path: "metadata.topic", Name: "metadata.topic", Type: Tag, Separator: ','},
			}},
		},
		{
			"LangGraph",
			`ON JSON PREFIX 1 store_vectors: SCHEMA $.prefix AS prefix TEXT $.type AS type TAG
			$.embedding AS embedding VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2`,
			Index{On: JSON, Prefixes: []string{"store_vectors:"}, Fields: []Field{
				{Path: "$.prefix", Name: "prefix", Weight: 1},
				{Path: "$.type", Name: "type", Type: Tag},
				{Path: "$.embedding", Name: "embedding", Type: Vector, Vector: VectorOptions{Dimensions: 4}},
			}},
		},
		{
			"node-redis and go-redis",
			`MAXTEXTFIELDS NOHL SCHEMA title TEXT INDEXMISSING NOSTEM UNF
			v VECTOR FLAT 10 TYPE INT8 DIM 3 DISTANCE_METRIC IP INITIAL_CAP 100 BLOCK_SIZE 50 INDEXMISSING`,
			Index{Prefixes: []string{""}, MaxTextFields: true, NoHighlights: true, Fields: []Field{
				{Path: "title", Name: "title", Weight: 1, IndexMissing: true, NoStem: true},
				{Path: "v", Name: "v", Type: Vector, IndexMissing: true, Vector: VectorOptions{
					Type: Int8, Dimensions: 3, Metric: IP, InitialCapacity: 100, BlockSize: 50,
				}},
			}},
		},
	} {
		c.want.Name, c.want.Score, c.want.Language = "idx", 1, "english"
		if diff := cmp.Diff(&c.want, mustParse(t, c.definition), exported); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.library, diff)
		}
	}
}

// Keywords have any case, but names, prefixes and stop words keep theirs. A field may have the name of an option.
func TestKeywordsAndNames(t *testing.T) {
	got := mustParse(t, `on hash prefix 2 A: schema language German score 0.5 stopwords 2 Der SCHEMA schema
		Title text weight numeric title tag separator as Schema text phonetic tag schema tag`)
	want := &Index{
		Name: "idx", Prefixes: []string{"A:", "schema"}, Score: 0.5, Language: "german", StopWords: []string{"Der", "SCHEMA"},
		Fields: []Field{
			{Path: "Title", Name: "Title", Weight: 1},
			{Path: "weight", Name: "weight", Type: Numeric},
			{Path: "title", Name: "title", Type: Tag, Separator: ','},
			{Path: "separator", Name: "Schema", Weight: 1},
			{Path: "phonetic", Name: "phonetic", Type: Tag, Separator: ','},
			{Path: "schema", Name: "schema", Type: Tag, Separator: ','},
		},
	}
	if diff := cmp.Diff(want, got, exported); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for name, want := range map[string]int{"Title": 0, "title": 2, "Schema": 3, "separator": -1, "TITLE": -1} {
		if position, ok := got.Field(name); ok != (want >= 0) || ok && position != want {
			t.Errorf("Field(%q) = %d, %v, want %d", name, position, ok, want)
		}
	}
}

// A key that Holds misses is never found.
func TestHolds(t *testing.T) {
	some, all := mustParse(t, "PREFIX 2 a: bb SCHEMA t TEXT"), mustParse(t, "PREFIX 0 SCHEMA t TEXT")
	for key, want := range map[string]bool{"a:": true, "a:1": true, "bbb": true, "a": false, "A:1": false, "b": false, "": false} {
		if some.Holds([]byte(key)) != want || !all.Holds([]byte(key)) {
			t.Errorf("%q: %v with prefixes and %v without, want %v and true", key, some.Holds([]byte(key)), all.Holds([]byte(key)), want)
		}
	}
}

// A user must learn which word is wrong or left out, and never get an index that means something else.
func TestRefusedDefinitions(t *testing.T) {
	const flat = "SCHEMA v VECTOR FLAT "
	cases := map[string]string{
		"":                                    "No schema found",
		"ON HASH":                             "No schema found",
		"SCHEMA":                              "Fields arguments are missing",
		"title TEXT":                          "Unknown argument `title`",
		"ſchema t TEXT":                       "Unknown argument `ſchema`",
		"ON SET SCHEMA t TEXT":                "Bad arguments for ON: `SET` is none of HASH, JSON",
		"PREFIX":                              "Bad arguments for PREFIX: Expected an argument, but none provided",
		"PREFIX a: SCHEMA t TEXT":             "Bad arguments for PREFIX: `a:` is no integer from 0 to 1024",
		"PREFIX 5 a: SCHEMA t TEXT":           "Bad arguments for PREFIX: Expected 5 arguments, but got 4",
		"STOPWORDS -1 SCHEMA t TEXT":          "Bad arguments for STOPWORDS: `-1` is no integer from 0 to 1024",
		"SCORE 1.5 SCHEMA t TEXT":             "Bad arguments for SCORE: `1.5` is no number from 0 to 1",
		"SCORE nan SCHEMA t TEXT":             "Bad arguments for SCORE: `nan` is no number from 0 to 1",
		"SCORE 0x1p-1 SCHEMA t TEXT":          "Bad arguments for SCORE: `0x1p-1` is no number from 0 to 1",
		"LANGUAGE chinese SCHEMA t TEXT":      "Invalid language: `chinese` is not supported. Use one of arabic, danish,",
		"SCHEMA t":                            "Field `t` does not have a type",
		"SCHEMA t AS":                         "Bad arguments for AS: Expected an argument, but none provided",
		"SCHEMA t STRING":                     "Invalid field type for field `t`",
		"SCHEMA t\x00 TEXT":                   "Field name cannot contain null bytes",
		"SCHEMA t TEXT u AS t TAG":            "Duplicate field in schema - t",
		"SCHEMA t TEXT WEIGHT -1":             "Bad arguments for weight: `-1` is no number from 0 to 1000000000",
		"SCHEMA t TEXT WEIGHT inf":            "Bad arguments for weight: `inf` is no number",
		"SCHEMA t TAG SEPARATOR ab":           "Tag separator must be a single character. Got `ab`",
		"SCHEMA t TAG NOSTEM":                 "Field `NOSTEM` does not have a type",
		"SCHEMA n NUMERIC INDEXEMPTY":         "Field `INDEXEMPTY` does not have a type",
		"SCHEMA t TAG NOINDEX INDEXMISSING":   "Field cannot be defined with both `NOINDEX` and `INDEXMISSING`: `t`",
		"ON JSON SCHEMA $.a[ AS a TAG":        "Invalid JSONPath '$.a[' in attribute 'a': Error occurred at position 4",
		"SCHEMA t TEXT PHONETIC dm:en":        "ERR PHONETIC is not supported",
		"SCHEMA s GEOSHAPE FLAT":              "ERR GEOSHAPE is not supported",
		"SCHEMA v VECTOR SVS-VAMANA 2 DIM 2":  "ERR SVS-VAMANA is not supported",
		"SCHEMA v VECTOR IVF 0":               "Bad arguments for vector similarity algorithm: `IVF` is none of FLAT, HNSW",
		flat + "6 TYPE FLOAT32":               "Bad arguments for vector similarity number of parameters: Expected 6 arguments, but got 2",
		flat + "4 TYPE FLOAT32 DIM 2":         "Missing mandatory parameter: cannot create FLAT index without specifying DISTANCE_METRIC argument",
		flat + "3 TYPE FLOAT32 DIM 2":         "Bad arguments for vector similarity FLAT index `DIM`: Expected an argument",
		flat + "2 DIM 0":                      "Bad arguments for vector similarity FLAT index `DIM`: `0` is no integer from 1 to 32768",
		flat + "2 DIM 32769":                  "Bad arguments for vector similarity FLAT index `DIM`: `32769` is no integer",
		flat + "2 TYPE INT32":                 "Bad arguments for vector similarity FLAT index `TYPE`: `INT32` is none of FLOAT32,",
		"FILTER @a> SCHEMA t TAG":             "Invalid expression in FILTER: Syntax error at offset 3",
		"FILTER $p SCHEMA t TAG":              "Invalid expression in FILTER: No such parameter `p`",
		"SCORE_FIELD $[ ON JSON SCHEMA t TAG": "Invalid JSONPath '$[' in attribute 'SCORE_FIELD'",
		flat + "2 M 16":                       "Bad arguments for algorithm FLAT: M",
		"SCHEMA " + strings.Repeat("n", 1025): "ERR a word in the definition of an index may have at most 1024 bytes: `nnn",
		strings.Repeat("NOHL ", MaxSize/5+1):  "ERR the definition of an index may have at most 262144 bytes",
	}
	for _, option := range strings.Fields("TEMPORARY SKIPINITIALSCAN PAYLOAD_FIELD NOOFFSETS NOFIELDS NOFREQS") {
		cases[strings.ToLower(option)+" 1 SCHEMA t TEXT"] = "ERR " + option + " is not supported"
	}
	for definition, want := range cases {
		if _, err := Parse("idx", strings.Fields(definition)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.100s: %v, want %s", definition, err, want)
		}
	}
	for _, name := range []string{"", strings.Repeat("n", MaxName+1)} {
		if _, err := Parse(name, []string{"SCHEMA", "t", "TEXT"}); err == nil {
			t.Errorf("an index has a name of %d bytes", len(name))
		}
	}
}

// FT.ALTER must add fields without changing those that exist.
func TestAlter(t *testing.T) {
	words := slices.Grow(strings.Fields("PREFIX 1 a: SCHEMA title TEXT"), 20)
	once, err := Alter("idx", words, strings.Fields("schema add weight NUMERIC SORTABLE"))
	if err != nil {
		t.Fatal(err)
	}
	twice, err := Alter("idx", once, strings.Fields("SCHEMA ADD a TAG b GEO"))
	if err != nil {
		t.Fatal(err)
	}
	for alter, want := range map[string]string{
		"":                                 "ALTER must be followed by SCHEMA",
		"SCHEMA DROP title":                "Unknown action passed to ALTER SCHEMA",
		"SCHEMA ADD":                       "No fields provided",
		"SCHEMA ADD SORTABLE":              "Field `SORTABLE` does not have a type",
		"SCHEMA ADD title TAG":             "Duplicate field in schema - title",
		"SKIPINITIALSCAN SCHEMA ADD a TAG": "ERR SKIPINITIALSCAN is not supported",
	} {
		if _, err := Alter("idx", words, strings.Fields(alter)); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", alter, err, want)
		}
	}
	for want, got := range map[string][]string{
		"PREFIX 1 a: SCHEMA title TEXT weight NUMERIC SORTABLE":             once,
		"PREFIX 1 a: SCHEMA title TEXT weight NUMERIC SORTABLE a TAG b GEO": twice,
	} {
		if !reflect.DeepEqual(mustParse(t, want), mustParse(t, strings.Join(got, " "))) {
			t.Errorf("%s defines another index than %s", got, want)
		}
	}
}

// The largest schema that Redis allows can be created, and FT.ALTER does not lead beyond it.
func TestTheMostFields(t *testing.T) {
	definition := "ON JSON SCHEMA"
	for i := range MaxFields {
		definition += fmt.Sprintf(" $.customer.address_%d.street AS street_%[1]d TEXT WEIGHT 1.0 NOSTEM INDEXEMPTY SORTABLE", i)
	}
	if position, _ := mustParse(t, definition).Field("street_1023"); position != 1023 {
		t.Errorf("the last field is at %d", position)
	}
	_, err := Alter("idx", strings.Fields(definition), strings.Fields("SCHEMA ADD more TAG"))
	if err == nil || err.Error() != "Schema is limited to 1024 fields" {
		t.Errorf("one field more: %v", err)
	}
}

// Go's Unicode tables change with its versions. Replicas that read them in the log could disagree on whether an index exists.
func TestNoUnicodeTablesAreRead(t *testing.T) {
	entries, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), ".go") || strings.HasSuffix(entry.Name(), "_test.go") {
			continue
		}
		source, err := os.ReadFile(entry.Name())
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(source)) {
			code, _, _ := strings.Cut(line, "//")
			for _, reads := range []string{`"unicode"`, `"regexp"`, `/search/text"`, "strings.To", "strings.EqualFold", "strconv.Quote", "%q"} {
				if strings.Contains(code, reads) {
					t.Errorf("%s has %s", entry.Name(), reads)
				}
			}
		}
	}
}

// No definition may crash the replicas, or give an index that breaks what the other packages rely on.
func FuzzParse(f *testing.F) {
	f.Add("ON JSON PREFIX 1 a: STOPWORDS 1 x SCHEMA $.t AS t TEXT WEIGHT 2 SORTABLE $.g[*] AS g TAG SEPARATOR ;")
	f.Add("FILTER year(@n)>2000 SCORE_FIELD $.s LANGUAGE_FIELD $.l ON JSON SCHEMA $.n AS n NUMERIC")
	f.Add("LANGUAGE dutch SCORE 0.5 SCHEMA v VECTOR HNSW 8 TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2 EPSILON 1 n NUMERIC NOINDEX")
	f.Fuzz(func(t *testing.T, definition string) {
		words := strings.Split(definition, " ")
		x, err := Parse("idx", words)
		if err != nil {
			if len(err.Error()) > 1000 {
				t.Fatalf("the error has %d bytes", len(err.Error()))
			}
			return
		}
		if len(x.Prefixes) == 0 || len(x.Fields) == 0 || !(x.Score >= 0 && x.Score <= 1) || !slices.Contains(languages, x.Language) {
			t.Fatalf("%+v", x)
		}
		for i, field := range x.Fields {
			position, _ := x.Field(field.Name)
			if position != i || field.Name == "" || (field.Type == Vector) != (field.Vector.Size() > 0) || !(field.Weight >= 0) {
				t.Fatalf("field %d: %+v", i, field)
			}
		}
		altered, err := Alter("idx", words, []string{"SCHEMA", "ADD", "NOINDEX", "AS", "added", "GEO"})
		if err != nil {
			return
		}
		y, err := Parse("idx", altered)
		if err != nil || len(y.Fields) != len(x.Fields)+1 || !cmp.Equal(y.Fields[:len(x.Fields)], x.Fields, exported) {
			t.Fatalf("altered to %+v, %v", y, err)
		}
	})
}
