package exchange

import (
	"bytes"
	"reflect"
	"testing"
)

// Nodes of different versions exchange these bytes.
func TestFormats(t *testing.T) {
	q := Question{Kind: Rows, Index: "i", Catalog: 258, Room: 300, Counts: []byte("c"), Args: [][]byte{[]byte("FT.INFO"), []byte("alias")}}
	args := q.Command()
	if got := string(bytes.Join(args, []byte(" "))); got != "_search i \x02\x00\x00\x00\x00\x00\x00\x01\x02\xac\x02c FT.INFO alias" {
		t.Errorf("the question is %q", got)
	}
	if got, err := ParseQuestion(args); err != nil || !reflect.DeepEqual(got, q) {
		t.Errorf("it is parsed as %+v, %v", got, err)
	}
	q.Kind, q.First, q.End = Page, 5, 7
	if got, err := ParseQuestion(q.Command()); err != nil || !reflect.DeepEqual(got, q) || !bytes.HasSuffix(q.Command()[2], []byte("\xac\x02\x05\x07c")) {
		t.Errorf("the question %q is parsed as %+v, %v", q.Command(), got, err)
	}
	q.Pool = 9
	if got, err := ParseQuestion(q.Command()); err != nil || !reflect.DeepEqual(got, q) || q.Command()[2][0] != 0x84 {
		t.Errorf("the question %q is parsed as %+v, %v", q.Command(), got, err)
	}
	a := Answer{Status: NeedsRoom, Layout: 3, Version: 4, Catalog: 258, Number: 300, Body: []byte("b")}
	reply := a.Append(nil)
	if string(reply) != "$14\r\n\x02\x03\x04\x00\x00\x00\x00\x00\x00\x01\x02\xac\x02b\r\n" {
		t.Errorf("the answer is %q", reply)
	}
	if got, err := ParseAnswer(reply); err != nil || !reflect.DeepEqual(got, a) {
		t.Errorf("it is parsed as %+v, %v", got, err)
	}
}

func FuzzParse(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		if q, err := ParseQuestion([][]byte{nil, nil, b, b}); err == nil {
			if again, err := ParseQuestion(q.Command()); err != nil || !reflect.DeepEqual(again, q) {
				t.Fatalf("%+v becomes %+v: %v", q, again, err)
			}
		}
		if a, err := ParseAnswer(b); err == nil {
			if again, err := ParseAnswer(a.Append(nil)); err != nil || !reflect.DeepEqual(again, a) {
				t.Fatalf("%+v becomes %+v: %v", a, again, err)
			}
		}
	})
}
