package document

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

const pair = "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"

// describe returns the failure of the document at the testPlace, or the values of its fields.
func describe(r *Reader, v *testView) string {
	d, found := r.Read(v, testPlace)
	if !found {
		return "not found"
	}
	fields := []string{d.Failure}
	for _, f := range d.Fields {
		switch {
		case !f.Present:
			fields = append(fields, "missing")
		case len(f.Texts) > 0:
			fields = append(fields, fmt.Sprintf("%.40q", f.Texts))
		case len(f.Points) > 0:
			fields = append(fields, fmt.Sprint(f.Points))
		default:
			fields = append(fields, fmt.Sprint(f.Numbers))
		}
	}
	return strings.TrimSpace(strings.Join(fields, " "))
}

// A hash would be indexed with wrong values, or fail where Redis indexes it.
func TestHashes(t *testing.T) {
	for _, c := range []struct{ field, value, want string }{
		{"f TEXT", "Two words", `["Two words"]`},
		{"f TAG", "", `[""]`},
		{"other TAG", "x", "missing"},
		{"f AS g TAG f AS h NUMERIC", "5", `["5"] [5]`},
		{"f NUMERIC", "-1.5e3", "[-1500]"},
		{"f NUMERIC", "inf", "[+Inf]"},
		{"f NUMERIC", "", "Field `f`: invalid numeric value \"\""},
		{"f NUMERIC", "nan", "Field `f`: invalid numeric value \"nan\""},
		{"f NUMERIC", "1 ", "Field `f`: invalid numeric value \"1 \""},
		{"f NUMERIC NOINDEX", "x", "missing"},
		{"f NUMERIC NOINDEX SORTABLE", "x", "Field `f`: invalid numeric value \"x\""},
		{"f GEO", "13.4,52.5", "[{13.4 52.5}]"},
		{"f GEO", "-1, 2", "[{-1 2}]"},
		{"f GEO", "1 2", "[{1 2}]"},
		{"f GEO", "1,86", "Field `f`: invalid geo string \"1,86\": expected longitude,latitude within ±180 and ±85.05112878"},
		{"f GEO", "1", "Field `f`: invalid geo string \"1\": expected longitude,latitude within ±180 and ±85.05112878"},
		{"f " + pair, float32Blob(1, -0.5), "[1 -0.5]"},
		{"other " + pair, "x", "missing"},
		{"f " + pair, float32Blob(1), "Field `f`: invalid vector: its blob has 4 bytes, expected 8"},
		{"f " + pair, float32Blob(1, float32(math.NaN())), "Field `f`: invalid vector element at index 1: expected a finite number of the type FLOAT32"},
	} {
		if got := describe(NewReader(newIndex(t, "SCHEMA "+c.field), 0), withHash(t, "f", c.value)); got != c.want {
			t.Errorf("%s with %q: got %s, want %s", c.field, c.value, got, c.want)
		}
	}
}

// A JSON document would be indexed with wrong values, or fail where Redis indexes it.
func TestJSON(t *testing.T) {
	const cannotHold = "invalid JSON type: a %s field cannot hold the type %s"
	long := strings.Repeat("a\\n", 5000)
	for _, c := range []struct{ path, kind, value, want string }{
		{"$.f", "TEXT", `"a \"b\""`, `["a \"b\""]`},
		{"$.f", "TEXT", `"` + long + `"`, `["` + long[:60] + `"]`},
		{"$.f", "TEXT", `["a",null,"b"]`, `["a" "b"]`},
		{"$.f[*].g", "TEXT", `[{"g":"a"},{"g":null},{},{"g":"b"}]`, `["a" "b"]`},
		{"$.f", "TEXT", `null`, "missing"},
		{"$.f", "TEXT", `[]`, "[]"},
		{"$.g", "TEXT", `1`, "missing"},
		{"$.f", "TEXT", `1`, fmt.Sprintf(cannotHold, "TEXT", "integer")},
		{"$.f", "TEXT", `true`, fmt.Sprintf(cannotHold, "TEXT", "boolean")},
		{"$.f", "TEXT", `{}`, fmt.Sprintf(cannotHold, "TEXT", "object")},
		{"$.f", "TAG", `false`, `["false"]`},
		{"$.f", "TAG", `["a",1.5]`, fmt.Sprintf(cannotHold, "TAG", "number")},
		{"$.f[*]", "TAG", `[["a"],["b"]]`, fmt.Sprintf(cannotHold, "TAG", "array")},
		{"$.f[*]", "TAG", `[["a","b"]]`, `["a" "b"]`},
		{"$.f", "NUMERIC", `[1,2.5,1e30]`, "[1 2.5 1e+30]"},
		{"$.f[*]", "NUMERIC", `[1,2,3]`, "[1 2 3]"},
		{"$.f", "NUMERIC", `"1"`, fmt.Sprintf(cannotHold, "NUMERIC", "string")},
		{"$.f", "GEO", `["1,2","3,4"]`, "[{1 2} {3 4}]"},
		{"$.f", pair, `[1,-2.5e-10]`, fmt.Sprint([]float64{1, float64(float32(-2.5e-10))})},
		{"$.f", pair, `null`, "missing"},
		{"$.f", pair, `"x"`, fmt.Sprintf(cannotHold, "VECTOR", "string")},
		{"$.f", pair, `[]`, "invalid vector length: expected 2, got 0"},
		{"$.f", pair, `[1,2,3]`, "invalid vector length: expected 2, got 3"},
		{"$.f", pair, `[1,"2"]`, "invalid vector element at index 1: expected a finite number of the type FLOAT32"},
		{"$.f", pair, `[1e39,1]`, "invalid vector element at index 0: expected a finite number of the type FLOAT32"},
		{"$.f", pair, `[[1,2],[3,4],[5]]`, "invalid vector length: expected 2, got 1"},
		{"$.f[*]", pair, `[[1,2],3]`, "invalid JSON type: a VECTOR field cannot hold the type integer"},
		{"$.f", "VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2", `[128]`, "invalid vector element at index 0: expected a finite number of the type INT8"},
	} {
		x := newIndex(t, "ON JSON SCHEMA "+c.path+" AS f "+c.kind)
		if got := strings.TrimPrefix(describe(NewReader(x, 0), withJSON(t, `{"f":`+c.value+`}`)), "Field `f`: "); got != c.want {
			t.Errorf("%s %s with %.40s: got %s, want %s", c.path, c.kind, c.value, got, c.want)
		}
	}
}

// A key of another type or slot would be indexed, or a document would get the values of the one before it.
func TestReaderFindsOnlyItsDocument(t *testing.T) {
	r := NewReader(newIndex(t, "SCHEMA a TAG n NUMERIC"), 0)
	for _, c := range []struct {
		view *testView
		want string
	}{
		{withHash(t, "a", "x", "n", "1"), `["x"] [1]`},
		{withHash(t, "n", "2"), "missing [2]"},
		{withHash(t, "a", "y", "n", "x"), "Field `n`: invalid numeric value \"x\""},
		{withHash(t, "other", "1"), "missing missing"},
		{withJSON(t, `{"a":"x"}`), "not found"},
		{new(testView).do(t, "SET", testPlace.Key, "x"), "not found"},
		{new(testView), "not found"},
	} {
		if got := describe(r, c.view); got != c.want || c.view.gets != 1 {
			t.Errorf("got %s after %d reads of the key, want %s after one", got, c.view.gets, c.want)
		}
	}
	if _, found := r.Read(withHash(t, "a", "x"), shard.Place{Key: testPlace.Key, Slot: 8}); found {
		t.Error("a key is found in another slot")
	}
}

// A search would find a document after its expiry, or by a field that has expired.
func TestExpiries(t *testing.T) {
	r := NewReader(newIndex(t, "SCHEMA a TAG b TAG"), 0)
	v := withHash(t, "a", "x", "b", "y").do(t, "PEXPIREAT", "key", "30")
	v.do(t, "HPEXPIREAT", "key", "10", "FIELDS", "1", "a").do(t, "HPEXPIREAT", "key", "20", "FIELDS", "1", "b")
	if d, _ := r.Read(v, testPlace); d.ExpireAt != 30 || d.FieldsExpireAt != 10 {
		t.Errorf("the key expires at %d, and a field at %d", d.ExpireAt, d.FieldsExpireAt)
	}
	for i, want := range []string{`["x"] ["y"]`, `missing ["y"]`, "not found"} {
		v.Time = 10 * int64(i)
		if got := describe(r, v); got != want {
			t.Errorf("at %d: got %s, want %s", v.Time, got, want)
		}
	}
}

// One document would take a node's memory or hold up the indexing of its tablet, or a large hash would be read as a whole.
func TestLargeDocuments(t *testing.T) {
	var fields []string
	for i := range 20_000 {
		fields = append(fields, fmt.Sprint("f", i), fmt.Sprint(i))
	}
	v := withHash(t, fields...)
	v.Reads = 0
	if got := describe(NewReader(newIndex(t, "SCHEMA f1 NUMERIC f19999 NUMERIC g TAG"), 0), v); got != "[1] [19999] missing" || v.Reads > 12 {
		t.Errorf("got %s after %d reads of elements", got, v.Reads)
	}

	var copies, descents string
	for i := range 17 {
		copies += fmt.Sprintf(" $.f AS f%d TAG", i)
	}
	for range 6 {
		descents += "..*"
	}
	mebibyte := strings.Repeat("x", 1<<20)
	nested := strings.Repeat("[", 100) + `"` + mebibyte[:3000] + `"` + strings.Repeat("]", 100)
	for _, c := range []struct {
		index *schema.Index
		view  *testView
		want  error
	}{
		{newIndex(t, "SCHEMA"+copies), withHash(t, "$.f", mebibyte), errNoMemory},
		{newIndex(t, "ON JSON SCHEMA"+copies), withJSON(t, `{"f":"`+mebibyte+`"}`), errNoMemory},
		{newIndex(t, "ON JSON SCHEMA"+copies), withJSON(t, `{"f":[`+strings.Repeat(`"",`, 40_000)+`""]}`), errNoMemory},
		{newIndex(t, "ON JSON SCHEMA $.f[*] AS f "+pair), withJSON(t, `{"f":[`+strings.Repeat(`[1,2],`, 270_000)+`[1,2]]}`), errNoMemory},
		{newIndex(t, "ON JSON SCHEMA $"+descents+".f TAG"), withJSON(t, nested), errTooSlow},
	} {
		if got := describe(NewReader(c.index, 4<<20), c.view); !strings.HasSuffix(got, c.want.Error()) {
			t.Errorf("got %.200s, want %v", got, c.want)
		}
	}
	for i := 17; i < 257; i++ {
		copies += fmt.Sprintf(" $.f AS f%d TAG", i)
	}
	if got := describe(NewReader(newIndex(t, "SCHEMA"+copies), 1<<40), withHash(t, "$.f", mebibyte)); !strings.HasSuffix(got, errTooLarge.Error()) {
		t.Errorf("got %.200s, want %v", got, errTooLarge)
	}
}

// A search would miss a large JSON document because an ordinary path runs out of work.
func TestTheWorkOfPathsGrowsWithTheDocument(t *testing.T) {
	const items = 400_000
	v := withJSON(t, `{"items":[`+strings.Repeat(`{"n":1,"t":"a"},`, items)+`{}]}`)
	x := newIndex(t, "ON JSON SCHEMA $.items[*].n AS n NUMERIC $..t AS t TAG $.items[?(@.n>0)].t AS u TAG")
	if d, _ := NewReader(x, 0).Read(v, testPlace); d.Failure != "" || len(d.Fields[0].Numbers) != items || len(d.Fields[2].Texts) != items {
		t.Errorf("the document fails: %s", d.Failure)
	}
}

// Each index of each replica has a Reader. Idle ones would keep their last documents, beyond --search-memory.
func TestAReaderKeepsNoLargeDocument(t *testing.T) {
	r := NewReader(newIndex(t, "SCHEMA a TAG"), 0)
	d, _ := r.Read(withHash(t, "a", strings.Repeat("x", maxKept)), testPlace)
	if len(d.Fields[0].Texts[0]) != maxKept || r.fields != nil || r.document.Fields != nil {
		t.Errorf("the document has %d bytes, and the reader keeps its fields", len(d.Fields[0].Texts[0]))
	}
	if got := describe(r, withHash(t, "a", "y")); got != `["y"]` {
		t.Errorf("the next document is %s", got)
	}
}
