package keycopy

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// A source that cannot list its indexes still has them. To take it for one without would drop them at the target.
func TestReadIndexes(t *testing.T) {
	unknown, format := ReplyError("ERR unknown command 'X'"), ReplyError("ERR 'ft._list' needs format 4, and the cluster uses format 3")
	for _, c := range []struct {
		replies []any
		want    string // whether they are defined, their names, LacksSearch and NeedsFormat
	}{
		{[]any{[]any{[]any{"FT.CREATE", "a", "SCHEMA", "t", "TAG"}}, []any{"a"}}, "true [a] false false"},
		{[]any{[]any{}, []any{}}, "true [] false false"},
		{[]any{unknown, []any{"a", "b"}}, "false [a b] false false"},
		{[]any{unknown, unknown}, "false [] true false"},
		{[]any{format, format}, "false [] false true"},
		{[]any{ReplyError("TRYAGAIN no leader"), []any{}}, "TRYAGAIN"},
		{[]any{ReplyError(beyondLimit), []any{}}, beyondLimit},
		{[]any{[]any{[]any{"FLUSHALL"}}, []any{}}, "syntax error"},
	} {
		x, err := ReadIndexes(t.Context(), func(context.Context, [][]any) ([]any, error) { return c.replies, nil })
		got := fmt.Sprint(x.Defined != nil, x.Names, x.LacksSearch(), x.NeedsFormat())
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%v: %s, want %s", c.replies, got, c.want)
		}
	}
}

// Users keep exports, and write such lines themselves.
func TestLinesOfIndexes(t *testing.T) {
	for line, want := range map[string]string{
		`{"index":"a","definition":["PREFIX",1,"u:","SCHEMA","t","TAG"],"aliases":["b"]}`: `[["FT.CREATE" "a" "PREFIX" "1" "u:" "SCHEMA" "t" "TAG"] ["FT.ALIASADD" "b" "a"]]`,
		`{"index":"/w==","definition":["U0NIRU1B","dA==","VEFH"],"base64":true}`:          `[["FT.CREATE" "\xff" "SCHEMA" "t" "TAG"]]`,
		`{"index":"a","definition":["SCHEMA","s","GEOSHAPE"]}`:                            "GEOSHAPE is not supported",
		`{"index":"a","definition":"SCHEMA t TAG"}`:                                       "the words of its definition",
		`{"index":"a","definition":["?"],"base64":true}`:                                  "base64",
		`{"library":"a"}`: ErrNoIndex.Error(),
	} {
		c, err := ParseIndex([]byte(line))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%q", catalog.Empty.Commands(c))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func FuzzParseIndex(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := ParseIndex(b)
		if err != nil {
			return
		}
		line, err := AppendIndex(nil, c.Indexes[0], c.AliasesOf(c.Indexes[0].Name))
		if again, err2 := ParseIndex(line); err != nil || err2 != nil || again.Digest != c.Digest {
			t.Fatalf("%q became %q: %v, %v", b, line, err, err2)
		}
	})
}
