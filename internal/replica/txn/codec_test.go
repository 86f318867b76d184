package txn

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// again decodes a message of a kind and encodes it again.
func again(kind uint8, b []byte) ([]byte, error) {
	switch kind % 8 {
	case 0:
		m, err := DecodeFetch(b)
		return m.Append(nil), err
	case 1:
		m, err := DecodeAnswer(b)
		return m.Append(nil), err
	case 2:
		m, err := DecodePrepare(b)
		return m.Append(nil), err
	case 3:
		m, err := DecodeChanges(b)
		return m.Append(nil), err
	case 4:
		m, err := DecodeFinish(b)
		return m.Append(nil), err
	case 5:
		m, err := DecodeQuestion(b)
		return m.Append(nil), err
	case 6:
		m, err := DecodePositions(b)
		return AppendPositions(nil, m), err
	}
	r := codec.NewReader(b)
	l := DecodeLocks(&r)
	return l.Append(nil), end(&r)
}

// examples returns a message of each kind, in which no field is zero, unless its encoding is optional.
func examples() [][]byte {
	id, key, within, basis := ID{3, 1 << 40}, Key{15, "key", true, 0}, Range{"a", "b"}, Basis{16384, 2, 3, 4}
	r, elements := &record.Record{Kind: record.Hash, ExpireAt: 5, Version: 6, Value: []byte("v")}, []Element{{[]byte("k"), []byte("v")}}
	p := &Prepare{id, 1, basis, 7, 8, false, []Check{{key, true, true, 9}}, []byte("changes"), 0}
	return [][]byte{
		(&Fetch{id, Whole, []Want{{Neighbours, key, within, true, 100}, {Key: Key{15, "stranded", false, 16384}}}, nil}).Append(nil),
		(&Answer{basis, 7, 8, 9, 3, []Size{{2, 1}}, []Found{{r, false, 6, within, elements}}, 0, 0}).Append(nil),
		p.Append(nil),
		(&Changes{7, 5, []Change{{key, r, OldElements, []Edit{{DeleteRange, []byte("a"), []byte("b")}}, 0}}, [][2]uint8{{1, 2}}, true, elements, []Stamp{{16383, []byte("name")}}, 1 << 15, []byte("share")}).Append(nil),
		Finish{id, true, nil}.Append(nil),
		Question{id, 1024}.Append(nil),
		AppendPositions(nil, []Position{{1024, 2048, 7, 8}}),
		NewLocks(p, 7).Append(nil),
	}
}

func TestMessagesAreDecodedWholeOrRefused(t *testing.T) {
	for kind, b := range examples() {
		if got, err := again(uint8(kind), b); err != nil || !bytes.Equal(got, b) {
			t.Errorf("kind %d: %x has become %x, %v", kind, b, got, err)
		}
		for n := range b {
			if _, err := again(uint8(kind), b[:n]); err == nil {
				t.Errorf("kind %d: %d of %d bytes are decoded", kind, n, len(b))
			}
		}
	}
}

// A record without its value must not pass for one with an empty value.
func TestAnAnswerNamesItsShortRecords(t *testing.T) {
	r := &record.Record{Kind: record.String}
	sent := Answer{Basis: Basis{End: 1}, Format: 3, Found: []Found{{Record: r}, {Record: r, Short: true}, {}}}
	got, err := DecodeAnswer(sent.Append(nil))
	if err != nil || got.Format != 3 || got.Found[0].Short || !got.Found[1].Short {
		t.Errorf("%+v, %v", got, err)
	}
	for _, index := range []byte{2, 3} {
		if _, err := DecodeAnswer(append(sent.Append(nil), index)); err == nil {
			t.Errorf("there is no record %d, and it is short", index)
		}
	}
}

// TIME rises across tablets only if both messages carry it.
func TestMicrosTravelWithABatch(t *testing.T) {
	found := []Found{{Record: &record.Record{Kind: record.String}, Short: true}}
	a, err := DecodeAnswer((&Answer{Basis: Basis{End: 1}, Found: found, Format: 8, Micros: 7001}).Append(nil))
	if err != nil || a.Micros != 7001 || !a.Found[0].Short {
		t.Errorf("%+v, %v", a, err)
	}
	if p, err := DecodePrepare((&Prepare{Basis: Basis{End: 1}, Micros: 7001}).Append(nil)); err != nil || p.Micros != 7001 {
		t.Errorf("%+v, %v", p, err)
	}
}

// A carrier cannot read its changes with a part of their tail.
func TestATailIsDecodedWholeOrRefused(t *testing.T) {
	f := Finish{ID{3, 4}, true, nil}
	without := f.Append(nil)
	f.Tail = bytes.Repeat([]byte("t"), MaxTail)
	whole := f.Append(nil)
	if got, err := DecodeFinish(whole); err != nil || !bytes.Equal(got.Tail, f.Tail) {
		t.Errorf("the tail has %d bytes, %v", len(got.Tail), err)
	}
	f.Tail = append(f.Tail, 't')
	for name, b := range map[string][]byte{"cut": whole[:len(whole)-1], "empty": append(without, 0), "too long": f.Append(nil)} {
		if _, err := DecodeFinish(b); err == nil {
			t.Errorf("a tail that is %s is decoded", name)
		}
	}
}

func FuzzMessages(f *testing.F) {
	f.Add(uint8(4), Finish{ID{3, 4}, true, []byte("tail")}.Append(nil))
	for kind, b := range examples() {
		f.Add(uint8(kind), b)
	}
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		first, err := again(kind, b)
		if err != nil {
			return
		}
		if second, err := again(kind, first); err != nil || !bytes.Equal(first, second) {
			t.Fatalf("%x has become %x, %v", first, second, err)
		}
	})
}

func TestManyKeysLockTheWholeTablet(t *testing.T) {
	p := &Prepare{Checks: []Check{{Key: Key{Database: 1, Name: "a"}}}}
	if l := NewLocks(p, 1); !l.Has(1, []byte("a")) || l.Has(0, []byte("a")) || l.Has(1, []byte("b")) {
		t.Errorf("the locks of one key are %+v", l)
	}
	p.Checks = make([]Check, maxLockedKeys+1)
	if l := NewLocks(p, 1); !l.Has(1, []byte("b")) || len(l.Append(nil)) > 16 {
		t.Errorf("the locks of many keys are %+v", l)
	}
}
