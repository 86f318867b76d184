package jsontext_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/jsontext"
)

func newMeter() *jsontext.Meter { return &jsontext.Meter{Left: jsontext.MaxWork} }

func parse(src string) string {
	text, err := jsontext.Parse([]byte(src), newMeter())
	if err != nil {
		return "error: " + err.Error()
	}
	return string(text)
}

// These bytes are stored and compared between replicas. A change needs a new format.
func TestCanonicalText(t *testing.T) {
	for src, want := range map[string]string{
		" { \"b\" : [ 1 , { } ] ,\r\n\t\"a\" : null } ": `{"b":[1,{}],"a":null}`,
		`{"a":1,"b":{"c":1,"c":2},"\u0061":[3]}`:        `{"a":[3],"b":{"c":2}}`,
		`"\/\u00e9\ud83d\ude00\u000A\u001F\u0022\\"`:    `"/é😀\n\u001f\"\\"`,
		`[0,-0,-0.0,1.0,1.50,1e2,1E+2,0.1e-4,0.000001]`: `[0,-0.0,-0.0,1.0,1.5,100.0,100.0,0.00001,1e-6]`,
		`[1e15,1e16,1.5e300,5e-324,1e-999]`:             `[1000000000000000.0,1e16,1.5e300,5e-324,0.0]`,
		`[18446744073709551615,18446744073709551616]`:   `[18446744073709551615,1.8446744073709552e19]`,
		`[-9223372036854775808,-9223372036854775809]`:   `[-9223372036854775808,-9.223372036854776e18]`,
		`0.30000000000000001`:                           `0.3`,

		``:           "error: EOF while parsing a value at line 1 column 0",
		`hello`:      "error: expected value at line 1 column 1",
		`nul!`:       "error: expected ident at line 1 column 4",
		"[1,\n]":     "error: trailing comma at line 2 column 1",
		`[1`:         "error: EOF while parsing a list at line 1 column 2",
		`{a:1}`:      "error: key must be a string at line 1 column 2",
		`{"a" 1}`:    "error: expected `:` at line 1 column 6",
		`{"a":1]`:    "error: expected `,` or `}` at line 1 column 7",
		`1 2`:        "error: trailing characters at line 1 column 3",
		"1\x00":      "error: trailing characters at line 1 column 2",
		`01`:         "error: invalid number at line 1 column 2",
		`1e999`:      "error: number out of range at line 1 column 5",
		`"\x"`:       "error: invalid escape at line 1 column 3",
		`"\ud83dab"`: "error: lone leading surrogate in hex escape at line 1 column 7",
		"\"\xff\"":   "error: invalid unicode code point at line 1 column 2",
	} {
		if got := parse(src); got != want {
			t.Errorf("%q: %s, want %s", src, got, want)
		}
	}
}

func TestARepeatedNameIsFoundAmongMany(t *testing.T) {
	var members string
	for i := range 200 {
		members += fmt.Sprintf(`,"%d":0`, i)
		if got, want := parse(`{"a":1`+members+`,"a":2}`), `{"a":2`+members+`}`; got != want {
			t.Fatalf("%s, want %s", got, want)
		}
	}
}

// The parser leaves short decimals as they are, without converting them.
func TestEachNumberHasOneText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		src := strconv.FormatFloat(random.NormFloat64()*math.Pow10(random.IntN(26)-9), 'f', 1+random.IntN(16), 64)
		f, _ := strconv.ParseFloat(src, 64)
		if got, want := parse(src), string(jsontext.AppendFloat(nil, f)); got != want {
			t.Fatalf("%s: %s, want %s", src, got, want)
		}
	}
}

// The parser also leaves short numbers with an exponent as they are, and converts subnormal ones by itself.
func TestNumbersWithExponents(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	numbers := strings.Fields(`2e-324 -2e-324 3e-324 2.4703282292062327e-324 2.4703282292062328e-324 2.2250738585072011e-308
		2.2250738585072014e-308 4.4501477170144023e-308 4.4501477170144028e-308 1.7976931348623157e308 0e100 1e016 1e-99999`)
	for exponent := -330; exponent <= 305; exponent++ {
		for digits := range 19 {
			mantissa := strconv.FormatFloat(random.NormFloat64()*5, 'f', digits, 64)
			numbers = append(numbers, fmt.Sprintf("%se%d", mantissa, exponent), fmt.Sprintf("%sE%+d", mantissa, exponent))
		}
	}
	for _, src := range numbers {
		f, _ := strconv.ParseFloat(src, 64)
		want := jsontext.AppendFloat(nil, f)
		if got := parse(src); got != string(want) || jsontext.ReadNumber(want).Float != f {
			t.Fatalf("%s: %s, want %s", src, got, want)
		}
		if work := jsontext.NumberWork(want); work > 100*len(want) {
			t.Fatalf("the canonical number %s takes the work %d", want, work)
		}
	}
}

func TestBounds(t *testing.T) {
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	for _, c := range []struct {
		src  string
		work int64
		want error
	}{
		{nested(jsontext.MaxDepth), jsontext.MaxWork, nil},
		{nested(jsontext.MaxDepth + 1), jsontext.MaxWork, jsontext.ErrTooDeep},
		{`"` + strings.Repeat("x", jsontext.MaxSize-1) + `"`, jsontext.MaxWork, jsontext.ErrTooLarge},
		{"[" + strings.Repeat("2.2250738585072011360574e-308,", 100) + "0]", 1 << 20, jsontext.ErrWork},
	} {
		if _, err := jsontext.Parse([]byte(c.src), &jsontext.Meter{Left: c.work}); !errors.Is(err, c.want) {
			t.Errorf("%.20s: %v, want %v", c.src, err, c.want)
		}
	}
}

func TestRound(t *testing.T) {
	const src = `{"[1]":[[0.1,3.14159265358979,2049],[],[1,true],1.25]}`
	for p, want := range map[*jsontext.Precision]string{
		jsontext.BFloat16: "0.1,3.14,2048.0", jsontext.Float16: "0.1,3.14,2048.0",
		jsontext.Float32: "0.1,3.1415927,2049.0", jsontext.Float64: "0.1,3.14159265358979,2049.0",
	} {
		if got, err := p.Round([]byte(src), newMeter()); string(got) != `{"[1]":[[`+want+`],[],[1,true],1.25]}` {
			t.Errorf("%v: %s, %v", p, got, err)
		}
	}
	if got, err := jsontext.Float16.Round([]byte("[65520]"), newMeter()); err == nil {
		t.Errorf("16 bits hold %s", got)
	}
}

// Go 1.26 rounds this tie up, and Go 1.27 to an even digit. Replicas of both must store the same text.
func TestATieInSinglePrecision(t *testing.T) {
	if got, err := jsontext.Float32.Round([]byte("[0.000244140625,-0.000244140625]"), newMeter()); string(got) != "[0.00024414063,-0.00024414063]" {
		t.Errorf("got %s, %v", got, err)
	}
}

// FuzzParse compares the parser and the readers of its result with encoding/json.
func FuzzParse(f *testing.F) {
	f.Add([]byte(`{"a": [1.50, -0, "\u00e9\n\\"], "a": {"": null}, "b": [[], true]}`))
	f.Fuzz(func(t *testing.T, src []byte) {
		text, err := jsontext.Parse(src, newMeter())
		if err != nil {
			stricter := !utf8.Valid(src) || strings.Contains(err.Error(), "surrogate") || strings.Contains(err.Error(), "out of range")
			if syntax := new(jsontext.SyntaxError); errors.As(err, &syntax) && json.Valid(src) && !stricter {
				t.Fatalf("%q: %v", src, err)
			}
			return
		}
		var want any
		if err := json.Unmarshal(src, &want); err != nil || !reflect.DeepEqual(decode(text), want) {
			t.Fatalf("%q became %q: %v", src, text, err)
		}
		if again := parse(string(text)); again != string(text) || jsontext.End(text) != len(text) {
			t.Fatalf("%q is not canonical: %q", text, again)
		}
		var indented bytes.Buffer
		layout := jsontext.Layout{Newline: []byte("\n"), Indent: []byte("\t"), Space: []byte(" ")}
		if got, _ := layout.Apply(text, math.MaxInt); json.Indent(&indented, text, "", "\t") != nil || indented.String() != string(got) {
			t.Fatalf("%q is laid out as %q", text, got)
		}
		if rounded, err := jsontext.Float16.Round(text, newMeter()); err == nil && parse(string(rounded)) != string(rounded) {
			t.Fatalf("%q is rounded to %q", text, rounded)
		}
	})
}

// decode returns the value of a text as encoding/json would.
func decode(text []byte) any {
	switch jsontext.KindOf(text) {
	case jsontext.Null:
		return nil
	case jsontext.Boolean:
		return text[0] == 't'
	case jsontext.String:
		return string(jsontext.Unquote(text))
	case jsontext.Array:
		array := []any{}
		for c := jsontext.Children(text); c.Next(); {
			array = append(array, decode(c.Value))
		}
		return array
	case jsontext.Object:
		object := map[string]any{}
		for c := jsontext.Children(text); c.Next(); {
			object[string(jsontext.Unquote(c.Name))] = decode(c.Value)
		}
		return object
	}
	return jsontext.ReadNumber(text).Float
}
