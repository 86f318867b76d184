package keycopy

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// Otherwise an import that follows Redis would write each document again in every pass.
func TestADocumentEqualsItsCopyInAnotherEncoding(t *testing.T) {
	key := func(payload []byte) *Key { return &Key{Type: rdb.JSONType, Elements: []string{string(payload)}} }
	cbor := rdb.BeginModule(nil, rdb.JSONType, 4)
	cbor.Text([]byte("\x82\x01\xf5"))
	d := Differ{From: &Reader{}, To: &Reader{}}
	original := key(cbor.End())
	for text, want := range map[string]bool{"[1,true]": true, "[1,false]": false} {
		if got := d.same(original, key(jsondump.Append(nil, []byte(text)))); got != want {
			t.Errorf("%s is the same: %v", text, got)
		}
	}
}

func TestPayloadsFillAPipeline(t *testing.T) {
	var pipelines []int
	w := Writer{Ask: func(_ context.Context, _ int, commands [][]any) ([]any, error) {
		pipelines = append(pipelines, len(commands))
		return make([]any, len(commands)), nil
	}}
	payload := string(jsondump.Append(nil, []byte(`"`+strings.Repeat("x", maxBytes/2)+`"`)))
	for i := range 4 {
		if err := w.Write(t.Context(), &Key{Name: fmt.Sprint(i), Type: rdb.JSONType, Elements: []string{payload}}); err != nil {
			t.Fatal(err)
		}
	}
	if fmt.Sprint(pipelines) != "[2 2]" {
		t.Errorf("the pipelines have %v commands", pipelines)
	}
}

// A cluster of format 3 would store 300.2.
func TestPackedNumbersAreSentAsText(t *testing.T) {
	cbor := rdb.BeginModule(nil, rdb.JSONType, 4)
	cbor.Text([]byte("\xd8\x54\x42\xb1\x5c"))
	k := Key{Type: rdb.JSONType, Elements: []string{string(cbor.End())}}
	if got := k.payload(); got != string(jsondump.Append(nil, []byte("[300.25]"))) {
		t.Errorf("the payload is %q", got)
	}
}

// An import names each document that loses digits, and no other.
func TestLongNumbers(t *testing.T) {
	for numbers, want := range map[string]bool{
		"0 -0.0 1.10 1E2 0e5 18446744073709551615 100000000000000000000000 0.10000000000000001 0.30000000000000004 5e-324 1.500000000000000000": false,
		"18446744073709551616 -9223372036854775809 9007199254740993.0 0.1234567890123456789 1e-400 1234567890123456.78":                         true,
	} {
		for number := range strings.FieldsSeq(numbers) {
			k := Key{Type: rdb.JSONType, Elements: []string{string(jsondump.Append(nil, []byte(`{"\"1e-400":[true,`+number+`]}`)))}}
			if got := k.LongNumber(); want && got != number || !want && got != "" {
				t.Errorf("%s: the long number is %q", number, got)
			}
		}
	}
}

// No document that Quord has stored counts as rounded.
func FuzzNumbers(f *testing.F) {
	f.Fuzz(func(t *testing.T, text []byte) {
		for number := range Numbers(text) {
			if stored, err := jsontext.Parse(number, unbounded()); IsLong(number) && err != nil || IsLong(stored) {
				t.Errorf("%s is stored as %s, %v", number, stored, err)
			}
		}
	})
}
