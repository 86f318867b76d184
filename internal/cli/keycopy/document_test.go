package keycopy

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondump"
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
