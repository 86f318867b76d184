package history

import (
	"reflect"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

var someCursor = Cursor{History: 0x1122334455667788, Tablets: []Position{{0, 17}, {4096, 300}}, Inside: Inside{Position{4096, 300}, 1800000000000, 9}}

// Programs and archives keep cursors for later versions. A cursor that has lost a character must not skip a tablet.
func TestCursorText(t *testing.T) {
	const text = "AREiM0RVZneIAgARgCCsAoAgrAKAoPHCsTQJkbS9Cw"
	if got := someCursor.String(); got != text {
		t.Fatalf("the text is %s, want %s", got, text)
	}
	if c, err := ParseCursor(text); err != nil || !reflect.DeepEqual(c, someCursor) {
		t.Errorf("parsed as %+v, %v", c, err)
	}
	for i := range text {
		if _, err := ParseCursor(text[:i] + text[i+1:]); err == nil {
			t.Errorf("the cursor is accepted without its character %d", i)
		}
	}
}

// A restore skips exactly the transactions that its backup has.
func TestCursorHas(t *testing.T) {
	for p, want := range map[Position]bool{{0, 17}: true, {0, 18}: false, {4096, 1}: true, {2048, 1}: false, {8192, 1}: false} {
		if someCursor.Has(p) != want {
			t.Errorf("Has(%v) is not %v", p, want)
		}
	}
}

func plain(v resp.Value) any {
	switch v.Kind {
	case ':':
		n, _ := v.Int()
		return n
	case '*':
		all := make([]any, len(v.Elems))
		for i := range all {
			all[i] = plain(v.Elems[i])
		}
		return all
	}
	return string(v.Text)
}

var someReply = Reply{"cursor", 12, []Transaction{
	{Position{0, 5}, 10, false, []Command{{Database: 3, Args: [][]byte{[]byte("DEL"), {}}}}},
	{Position{4096, 7}, 11, true, []Command{}},
}}

// A reader gets what the node has sent.
func TestReply(t *testing.T) {
	v, _, _ := resp.Parse(someReply.Append(nil))
	if got, err := ParseReply(plain(v)); err != nil || !reflect.DeepEqual(got, someReply) {
		t.Errorf("parsed as %+v, %v", got, err)
	}
}

func FuzzParseReply(f *testing.F) {
	f.Add(someReply.Append(nil))
	f.Add(replyWithCauses.AppendWithCauses(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		v, _, err := resp.Parse(b)
		if err != nil {
			return
		}
		if r, err := ParseReply(plain(v)); err == nil {
			v, _, _ = resp.Parse(r.AppendWithCauses(nil))
			if again, err := ParseReply(plain(v)); err != nil || !reflect.DeepEqual(again, r) {
				t.Errorf("%+v became %+v, %v", r, again, err)
			}
		}
	})
}

func FuzzParseCursor(f *testing.F) {
	f.Add(someCursor.String())
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := ParseCursor(text); err == nil {
			if again, err := ParseCursor(c.String()); err != nil || !reflect.DeepEqual(again, c) {
				t.Errorf("%+v became %+v, %v", c, again, err)
			}
		}
	})
}
