package document

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// load returns a value of the document at the testPlace, with a text in quotes, or else the error.
func load(l *Loader, name string, form Form) string {
	f, err := NewField(l.index, name, form, &jsontext.Meter{Left: maxWork})
	var v shard.Value
	if err == nil {
		v, err = l.Value(testPlace, &f)
	}
	if err != nil {
		return err.Error()
	}
	return [...]string{
		shard.Missing: "missing", shard.Null: "null", shard.Number: fmt.Sprint(v.Number), shard.Text: "'" + string(v.Text) + "'",
	}[v.Kind]
}

// RETURN and LOAD would show other values of a JSON document than Redis does in its dialects.
func TestJSONValues(t *testing.T) {
	v := withJSON(t, `{"s":"a\"b","n":1.5,"yes":true,"no":false,"nil":null,"list":[2,3],"none":[],"o":{"k":1}}`)
	l := NewLoader(v, newIndex(t, "ON JSON SCHEMA $.list[*] AS alias NUMERIC"))
	for name, want := range map[string][3]string{
		"$.s":    {`'a"b'`, `'a"b'`, `'["a\"b"]'`},
		"$.n":    {"1.5", "1.5", "'[1.5]'"},
		"$.yes":  {"1", "1", "'[true]'"},
		"$.no":   {"0", "0", "'[false]'"},
		"$.nil":  {"null", "null", "'[null]'"},
		"$.list": {"'[2,3]'", "2", "'[[2,3]]'"},
		"$.none": {"'[]'", "missing", "'[[]]'"},
		"$.o":    {`'{"k":1}'`, `'{"k":1}'`, `'[{"k":1}]'`},
		"alias":  {"2", "2", "'[2,3]'"},
		"$.x":    {"missing", "missing", "missing"},
		"s":      {"missing", "missing", "missing"},
	} {
		if got := [3]string{load(l, name, First), load(l, name, Element), load(l, name, Matches)}; got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
	if l.Close(); v.gets != 1 || v.held != 0 {
		t.Errorf("the key was read %d times, and %d bytes are still held", v.gets, v.held)
	}
}

// RETURN would not find a field by its name in the index, or a search would compare another vector than the stored one.
func TestHashValues(t *testing.T) {
	l := NewLoader(withHash(t, "n", "1.50", "bad", "x", "v", float32Blob(1, 2)), newIndex(t, "SCHEMA n AS price NUMERIC bad NUMERIC NOINDEX v "+pair))
	for name, want := range map[string]string{"price": "1.5", "n": "'1.50'", "bad": "'x'", "other": "missing"} {
		if got := load(l, name, First); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	var names []string
	err := l.EachField(testPlace, func(name, _ []byte) { names = append(names, string(name)) })
	if err != nil || !slices.Equal(names, []string{"n", "bad", "v"}) {
		t.Errorf("the fields are %q: %v", names, err)
	}
	if vector, err := l.Vector(testPlace, 2); err != nil || !slices.Equal(vector, []float64{1, 2}) {
		t.Errorf("the vector is %v: %v", vector, err)
	}
}

// A row would silently lack a value, or one path would take a node's memory.
func TestLoaderErrors(t *testing.T) {
	x := newIndex(t, "ON JSON SCHEMA $.v "+pair)
	nested := withJSON(t, strings.Repeat("[", 100)+`"`+strings.Repeat("x", 3000)+`"`+strings.Repeat("]", 100))
	nested.Limit = 100_000
	for _, c := range []struct {
		view       *testView
		name, want string
	}{
		{new(testView), "$", `ERR internal error: the index has a document that the store lacks (key "key")`},
		{nested, "$..*", `ERR the matches of $..* would take more than 100000 bytes (CONFIG SET command-memory-limit) (key "key")`},
		{nested, "$..*..*..*..*..*.f", `ERR the JSON paths take too much work in this document (key "key")`},
		{nested, "$[", "Error occurred at position 2"},
	} {
		if got := load(NewLoader(c.view, x), c.name, Matches); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %.200s, want %s", c.name, got, c.want)
		}
	}
	if _, err := NewLoader(nested, x).Vector(testPlace, 0); err == nil {
		t.Error("a missing vector is no error")
	}
}
