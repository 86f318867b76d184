package parts

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

// These bytes are in files, so they must mean the same in every later version.
var written = map[string]Type{
	"\x01\x01\x00\x07value":                                 String,
	"\x02\x00\x03\x00\x01a\x00":                             List,
	"\x03\x01\x00\x00\x01a":                                 Set,
	"\x04\x01\x00\x00\x01a\x3f\xf8\x00\x00\x00\x00\x00\x00": SortedSet,
	"\x05\x01\x00\x00\x01f\x01v\x09":                        Hash,
	"\x06\x01\x00\x00e\x01\x02\x02\x01f\x01v" + group + "s\x01\x02\x00\x00\x01": Stream,
}

const group = "g\x01g\x01\x02\x02c\x01c\x04\x01p\x01\x02\x01c\x06\x01"

func TestWrittenPartsAreRead(t *testing.T) {
	for text, want := range written {
		p, err := Parse([]byte(text))
		ok := err == nil && p.Type == want
		switch {
		case !ok:
		case want == String:
			ok = string(p.Texts[0]) == "value" && p.ExpireAt == 7 && p.Last
		case want == List:
			ok = len(p.Texts) == 2 && p.Number == 3 && !p.Last
		case want == SortedSet:
			ok = p.Members[0].Score == 1.5
		case want == Hash:
			ok = string(p.Fields[0].Value) == "v" && p.Fields[0].ExpireAt == 9
		case want == Stream:
			g := p.Groups[0]
			ok = p.Entries[0].ID.Seq == 2 && g.Read == 1 && g.Consumers[0].SeenAt == 2 && g.Consumers[0].ActiveAt == -1 &&
				g.Pending[0].DeliveredAt == 3 && p.Counters.Added == 1
		}
		if !ok {
			t.Errorf("%q: %+v, %v", text, p, err)
		}
	}
}

func TestBadPartsAreRefused(t *testing.T) {
	for why, text := range map[string]string{
		"nothing":                  "",
		"no element":               "\x02\x01\x00\x00",
		"an element that is cut":   "\x02\x01\x00\x00\x05a",
		"a score that is NaN":      "\x04\x01\x00\x00\x01a\x7f\xf8\x00\x00\x00\x00\x00\x01",
		"a stream without its end": "\x06\x01\x00\x00e\x01\x02\x02\x01f\x01v",
		"a field without a value":  "\x06\x00\x00\x00e\x01\x02\x01\x01f",
		"a consumer without group": "\x06\x00\x00\x00c\x01c\x04\x01",
	} {
		if _, err := Parse([]byte(text)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", why, err)
		}
	}
}

func TestLaterContentIsNamed(t *testing.T) {
	_, err := Parse([]byte("\x40\x01\x00\x00a"))
	_, _, err2 := Cut(Item{Kind: endOfKinds}.Append(nil))
	if !errors.Is(err, ErrUnknown) || !errors.Is(err2, ErrUnknown) {
		t.Errorf("%v; %v", err, err2)
	}
}

// Backups keep these bytes.
func TestIndexes(t *testing.T) {
	const body = "\x03\x09FT.CREATE\x01a\x00\x01\x01\xff"
	commands := [][]string{{"FT.CREATE", "a", ""}, {"\xff"}}
	got, err := Item{IndexesItem, []byte(body)}.Indexes()
	if encoded := Indexes(commands).Append(nil); string(encoded) != "\x08\x11"+body || err != nil || !slices.EqualFunc(got, commands, slices.Equal) {
		t.Errorf("the item is %q, and its commands are %q, %v", encoded, got, err)
	}
	for _, damaged := range []string{body[:len(body)-1], body + "\x00"} {
		if _, err := (Item{IndexesItem, []byte(damaged)}).Indexes(); !errors.Is(err, ErrDamaged) {
			t.Errorf("%q: %v", damaged, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for text := range written {
		f.Add(Key{Database: 3, Name: []byte("k"), Part: []byte(text)}.AppendItem(nil))
	}
	f.Add(Key{Name: []byte("k"), Part: []byte(bitmapHead + bitmapRuns)}.AppendItem(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := DecodeCursor(b); err == nil {
			if again, err := DecodeCursor(c.Append(nil)); err != nil || again != c {
				t.Errorf("%+v became %+v: %v", c, again, err)
			}
		}
		item, _, err := Cut(b)
		if err != nil {
			return
		}
		if at, err := item.Time(); err == nil && at < 0 {
			t.Errorf("the time %d", at)
		}
		if commands, err := item.Indexes(); err == nil && len(Indexes(commands).Body) > len(item.Body) {
			t.Errorf("the commands %q in %q", commands, item.Body)
		}
		k, err := item.Key()
		if err != nil {
			return
		}
		item, _, _ = Cut(k.AppendItem(nil))
		if again, err := item.Key(); err != nil || !bytes.Equal(again.Name, k.Name) || !bytes.Equal(again.Part, k.Part) {
			t.Errorf("%q became %q: %v", k, again, err)
		}
		if p, err := Parse(k.Part); err == nil && len(bytes.Join(p.Texts, nil)) > len(k.Part) {
			t.Errorf("the elements %q in %q", p.Texts, k.Part)
		}
	})
}
