package jsonpath_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

func newDocument(t testing.TB, src string, work int64) *jsondoc.Document {
	t.Helper()
	m := &jsontext.Meter{Left: jsontext.MaxWork}
	text, err := jsontext.Parse([]byte(src), m)
	if err != nil {
		t.Fatal(err)
	}
	d := jsondoc.Open(nil, nil, m)
	d.SetRoot(text)
	m.Left = work
	return &d
}

// matches returns the texts of the matches, with spaces between them. It checks that the steps of each match lead to it.
func matches(t testing.TB, d *jsondoc.Document, path string) (string, error) {
	t.Helper()
	p, err := jsonpath.Compile([]byte(path), d.Meter)
	if err != nil {
		return "", err
	}
	var texts []string
	p.Each(d, func(steps []jsondoc.Step, v jsondoc.Value) bool {
		reached := d.Root
		for _, s := range steps {
			reached = d.Child(reached, s)
		}
		if string(reached) != string(v) {
			t.Fatalf("%s: the steps %v lead to %.50q, not to %.50q", path, steps, reached, v)
		}
		texts = append(texts, string(d.Text(v)))
		return true
	})
	return strings.Join(texts, " "), d.Err()
}

const sample = `{"a":[1,2.0,3],"a-b":{"it's":true,"é\n":null},"$c":"Fig","1":[{"n":"Oak","m":"^O"},{"n":"ash","k":[5,7]}]}`

// These cases have the syntax that the model does not generate.
func TestSyntax(t *testing.T) {
	for path, want := range map[string]string{
		"a[0]": "1", ".a[-1]": "3", `["a"][1]`: "2.0", "$c": `"Fig"`, "..k.[0]": "5", "$.1[0].n": `"Oak"`,
		`$.a-b['it\'s']`: "true", `$.a-b["\u00e9\n"]`: "null", "$.a-b['é\n']": "null", "$[ 'a' ] [ 0 , 2 ] ": "1 3",
		"$.a[99999999999999999999]": "", "$.a[-9]": "1", "$.a[?@ == 2e0]": "2.0",
		`$.1[?(@.n =~ "(?i)^A")].n`: `"ash"`, `$.1[?@.n =~ @.m].n`: `"Oak"`, `$.1[?@.n =~ "("]`: "",
		`$.1[?match(@.n, "a|ak")].n`: "", `$.1[?search(@.n, "ak")].n`: `"Oak"`,
		"$.1[?length(@.k) == 2].n": `"ash"`, "$.1[?count(@.k.*) == 0].n": `"Oak"`, "$.1[?value(@.k.*) == 5].n": "",

		"":           "Error occurred at position 0, expected a name, '*' or '['",
		"$.a[":       "Error occurred at position 4, expected a name in quotes, an index, a slice, '*' or '?'",
		"$.a b":      "Error occurred at position 4, expected '.' or '['",
		"$['a":       "Error occurred at position 4, expected '''",
		`$['\q']`:    "Error occurred at position 5, the string before it has an invalid escape",
		"$[01]":      "Error occurred at position 4, expected an integer",
		"$[?@ == x]": "Error occurred at position 9, expected '@', '$', a string, a number, true, false or null",

		"$\n.a[0]": "1", "$ .a[0]": "", "$. a[-0]": "1", "$.a\n[::-1] ": "3 2.0 1", "$.a[-0::9007199254740992]": "1", "$.a[?!(@ > 1)]": "1", `$.1[?!search(@.n, "O")].n`: `"ash"`,

		"$.\ta":               "Error occurred at position 2, expected a name, '*' or '['",
		"$.a\n":               "Error occurred at position 4, expected '.' or '['",
		"$[-0::-1]":           "Error occurred at position 8, a slice whose step is not positive wants integers below 2^53, and no -0",
		`$["a\'"]`:            "Error occurred at position 4, only the quote of its string may be escaped",
		"$[?length\t(@) > 0]": "Error occurred at position 9, expected '('",

		"$.a[?!@ == 1]": "2.0 3", "$.a[?!@ == 1 && @ < 3]": "2.0", "$.1[?!!@.k].n": `"ash"`, "$.1[?length(@.k)].n": `"ash"`, "$.a[?count(7) == 1]": "1 2.0 3",
		"$.1[?length(@.*) == 3].n": `"Oak" "ash"`, "$.1[?length (@.k) == 2].n": `"ash"`, `$.1[?match(@.*, "a.h")].n`: `"ash"`, "$.1[?!value(@.k)].n": `"Oak"`,

		"$[?" + strings.Repeat("(", 1000):              "Error occurred at position 35, a filter may be nested 32 deep",
		"$." + strings.Repeat("a", jsonpath.MaxLength): "Error occurred at position 65536, a path may take at most 65536 bytes",
	} {
		got, err := matches(t, newDocument(t, sample, jsontext.MaxWork), path)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%.50s: %s, want %s", path, got, want)
		}
	}
}

// Each of these paths would take years, or all memory.
func TestTheWorkOfAPathIsBounded(t *testing.T) {
	deep := strings.Repeat("[", 100) + `"` + strings.Repeat("a", 100_000) + `"` + strings.Repeat("]", 100)
	for _, path := range []string{
		"$" + strings.Repeat("..*", 20) + ".x",
		"$" + strings.Repeat("[0,0,0,0]", 50) + ".x",
		"$" + strings.Repeat("..[?$", 15) + ".x" + strings.Repeat("]", 15),
		`$..[?@ =~ "(a?){1000}b"]`,
		`$..[?@ =~ @]`,
	} {
		if _, err := matches(t, newDocument(t, deep, 1<<24), path); !errors.Is(err, jsontext.ErrWork) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func FuzzPath(f *testing.F) {
	f.Add(`$..[?(@.n =~ 'a' || !@.k[-1:0:-1]) && length(@) >= $.a[1], "a", 0].*`)
	f.Fuzz(func(t *testing.T, path string) {
		_, err := matches(t, newDocument(t, sample, 1<<22), path)
		if syntax := new(jsonpath.SyntaxError); err != nil && !errors.As(err, &syntax) && !errors.Is(err, jsontext.ErrWork) {
			t.Fatalf("%q: %v", path, err)
		}
	})
}
