package jsondump_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsondump"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// payload returns a payload with items: an int, a float64 or a string each.
func payload(version int, items ...any) []byte {
	w := rdb.BeginModule(nil, rdb.JSONType, version)
	for _, item := range items {
		switch item := item.(type) {
		case int:
			w.Unsigned(uint64(item))
		case float64:
			w.Double(item)
		case string:
			w.Text([]byte(item))
		}
	}
	return w.End()
}

func read(payload []byte) ([]byte, error) {
	v, err := rdb.Parse(payload, 1<<20)
	if err != nil {
		return nil, err
	}
	return jsondump.Read(v.Module(), &jsontext.Meter{Left: 1 << 24}, jsondump.Exact)
}

func TestEncodings(t *testing.T) {
	malformed := jsondump.ErrMalformed.Error()
	for _, c := range []struct {
		payload []byte
		want    string
	}{
		{jsondump.Append(nil, []byte("12")), "12"},
		{payload(3, `{"a": 1E2}`), `{"a":100.0}`},
		{payload(2, `[1]`, 0), `[1]`},
		{payload(2, `[1]`, 1, "index", "id"), `[1]`},
		{payload(0, 32, 2, 128, "a\"", 64, 3, 1, 16, "1", 8, -5, 128, "b", 4, 0.5), `{"a\"":[null,true,-5],"b":0.5}`},
		{payload(4, "\xa2\x61b\x84\xf4\xf6\x38\x63\x19\x03\xe8\x61a\x62\n!"), `{"b":[false,null,-100,1000],"a":"\n!"}`},
		{payload(4, "\x83\xf9\xbe\x00\xfa\x47\xc3\x50\x00\xfb\x3f\xf1\x99\x99\x99\x99\x99\x9a"), `[-1.5,100000.0,1.1]`},
		{payload(4, "\x83\xd8\x40\x42\x01\xff\xd8\x48\x41\xff\xd8\x4d\x42\x00\x80"), `[[1,255],[-1],[-32768]]`},
		{payload(4, "\x83\xd8\x54\x42\xcd\x34\xd8\x55\x44\x9a\x99\x99\x3e\xda\x00\x01\x00\x00\x42\x9a\x3e"), `[[0.300048828125],[0.30000001192092896],[0.30078125]]`},

		{payload(5, "1"), "the JSON document has the unknown encoding 5"},
		{payload(3, "1", "2"), malformed},
		{payload(0, 64, -1), malformed},
		{payload(4, "\x9b\xff\xff\xff\xff\xff\xff\xff\xff"), malformed},
		{payload(4, "\xd8\x55\x41\x00"), malformed},
		{payload(4, strings.Repeat("\x81", 1000)), jsontext.ErrTooDeep.Error()},
	} {
		got, err := read(c.payload)
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != c.want {
			t.Errorf("%.60q: %s, want %s", c.payload, got, c.want)
		}
	}
}

// Redis packs 300.25 into 16 bits by itself. Format 3 has shortened it, and its logs must give the same document for ever.
func TestPackedNumbers(t *testing.T) {
	v, err := rdb.Parse(payload(4, "\x83\xd8\x54\x42\xb1\x5c\xd8\x55\x44\x9a\x99\x99\x3e\xda\x00\x01\x00\x00\x42\x9a\x3e"), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	for packed, want := range map[jsondump.Packed]string{
		jsondump.Exact: "[[300.25],[0.30000001192092896],[0.30078125]]", jsondump.Shortened: "[[300.2],[0.3],[0.3]]",
	} {
		if got, err := jsondump.Read(v.Module(), &jsontext.Meter{Left: 1 << 24}, packed); string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

// FuzzRead takes its input as CBOR, and as the items of version 0.
func FuzzRead(f *testing.F) {
	f.Add([]byte("\xa1\x61a\x82\xd8\x54\x42\xcd\x34\xf9\x3c\x00"))
	f.Add([]byte("\x20\x01\x80a\x40\x02\x01\x04\xff"))
	f.Fuzz(func(t *testing.T, input []byte) {
		var items []any
		for _, b := range input {
			switch {
			case b > 128:
				items = append(items, float64(b)/3)
			case b > 64 && b < 128:
				items = append(items, string(b))
			default:
				items = append(items, int(b))
			}
		}
		for _, p := range [][]byte{payload(4, string(input)), payload(0, items...)} {
			text, err := read(p)
			if err != nil {
				continue
			}
			if again, err := read(jsondump.Append(nil, text)); !json.Valid(text) || string(again) != string(text) {
				t.Fatalf("%q is read as %q, and then as %q: %v", p, text, again, err)
			}
		}
	})
}
