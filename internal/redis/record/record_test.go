package record_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"pgregory.net/rapid"
)

// After the first release, every later version must be able to read these bytes.
func TestFormatOnDisk(t *testing.T) {
	key := record.AppendKey(nil, 3, slot.Of([]byte("key")), []byte("key"))
	if want := "\x830\xfb\xbb\xea\rc\xa0Qe\xe3key"; string(key) != want {
		t.Errorf("stored key: %q, want %q", key, want)
	}
	r := record.Record{Kind: record.String, ExpireAt: 258, Version: 772, Value: []byte("value")}
	got := r.Append(nil, key)
	want := "\x01\x01\x00\x00\x00\x00\x00\x00\x03\x04\x00\x00\x00\x00\x00\x00\x01\x02value"
	if string(got[:len(got)-4]) != want {
		t.Errorf("record: %q, want %q and a checksum", got, want)
	}
	r.ExpireAt = 0
	got = r.Append(nil, key)
	if want := "\x01\x00\x00\x00\x00\x00\x00\x00\x03\x04value"; string(got[:len(got)-4]) != want {
		t.Errorf("record without expiry: %q, want %q and a checksum", got, want)
	}
	r.Moves, r.Written = 2, 129
	got = r.Append(nil, key)
	if want := "\x01\x40\x00\x00\x00\x00\x00\x00\x03\x04\x02\x81\x01value"; string(got[:len(got)-4]) != want {
		t.Errorf("record that has moved: %q, want %q and a checksum", got, want)
	}
}

// The time of an early entry is in the store, and in no copy of the record that leaves its tablet.
func TestOnlyAStoredRecordNamesItsEntry(t *testing.T) {
	r := record.Record{Kind: record.String, ExpireAt: 0x0201, Indexed: 0x0180, Version: 3, Value: []byte("value")}
	stored := r.AppendStored(nil, nil)
	if want := "\x81\x01\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x02\x01\x81\x01value"; string(stored[:len(stored)-4]) != want {
		t.Errorf("stored record: %q, want %q and a checksum", stored, want)
	}
	if got, err := record.Decode(nil, stored); err != nil || !cmp.Equal(got, r) {
		t.Errorf("it is decoded as %+v, %v", got, err)
	}
	if got, err := record.Decode(nil, r.Append(nil, nil)); err != nil || got.IndexedAt() != r.ExpireAt {
		t.Errorf("a copy is decoded as %+v, %v", got, err)
	}
}

// A record with a flipped bit, or under a wrong key, is never served.
func TestDamageIsNoticed(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		some := rapid.SliceOfN(rapid.Byte(), 0, 40)
		r := record.Record{
			Kind: record.Kind(rapid.ByteMax(byte(record.LastKind)).Draw(rt, "kind")), ExpireAt: rapid.Int64().Draw(rt, "expiry"),
			Version: rapid.Uint64().Draw(rt, "version"), Value: some.Draw(rt, "value"),
			PartsExpireAt: rapid.Int64().Draw(rt, "part"),
			Elements:      record.Elements{Slot: rapid.Uint16().Draw(rt, "slot"), Number: rapid.Uint64Min(1).Draw(rt, "number")},
		}
		r.Change = rapid.Uint64().Draw(rt, "change")
		r.Moves, r.Written = rapid.Uint32().Draw(rt, "moves"), rapid.Uint64().Draw(rt, "written")
		if next := some.Draw(rt, "next"); len(next) > 0 {
			r.Elements.Target, r.Elements.Next = rapid.Uint16().Draw(rt, "target"), string(next)
		}
		key := record.AppendKey(nil, 0, 7, some.Draw(rt, "key"))
		stored := r.Append(nil, key)
		if r.Size() != len(stored) || record.HasElements(stored) != (r.Elements.Number != 0) {
			rt.Fatalf("%d bytes have the size %d", len(stored), r.Size())
		}
		got, err := record.Decode(key, stored)
		if diff := cmp.Diff(r, got); err != nil || diff != "" {
			rt.Fatalf("%v\n%s", err, diff)
		}
		all := append(bytes.Clone(key), stored...)
		all[rapid.IntRange(0, len(all)-1).Draw(rt, "byte")] ^= 1 << rapid.IntRange(0, 7).Draw(rt, "bit")
		if _, err := record.Decode(all[:len(key)], all[len(key):]); !errors.Is(err, record.ErrChecksum) {
			rt.Fatalf("a flipped bit: %v", err)
		}
	})
}

// Decode returns an error or a valid record for any input. It never panics.
func FuzzDecode(f *testing.F) {
	key := record.AppendKey(nil, 0, 12539, []byte("key"))
	for _, r := range []record.Record{{Kind: record.String, Value: []byte("v")}, {Kind: record.Hash, ExpireAt: 9, Version: 3}} {
		b := r.Append(nil, key)
		f.Add(key, b, true)
		f.Add(key, b[:len(b)-4], false)
	}
	f.Add(key, []byte{1, 1, 1, 0, 0, 0, 0, 0, 0, 0, 1, 7}, false)
	f.Fuzz(func(t *testing.T, key, b []byte, sealed bool) {
		if !sealed { // a right checksum lets the decoder look at the content
			table := crc32.MakeTable(crc32.Castagnoli)
			b = binary.BigEndian.AppendUint32(bytes.Clone(b), crc32.Update(crc32.Checksum(key, table), table, b))
		}
		r, err := record.Decode(key, b)
		if err != nil {
			return
		}
		again, err := record.Decode(key, r.AppendStored(nil, key))
		if diff := cmp.Diff(r, again); err != nil || diff != "" {
			t.Fatalf("%v\n%s", err, diff)
		}
	})
}

// Parsing a stored key and joining its parts again returns the same key, if the parts are consistent.
func FuzzParseKey(f *testing.F) {
	f.Add(record.AppendKey(nil, 3, slot.Of([]byte("key")), []byte("key")))
	f.Add(record.AppendKey(nil, 0, 0, nil))
	f.Add(record.AppendExpiry(nil, 15, 12539, 1_700_000_000_000, []byte("key")))
	f.Add([]byte("\x80"))
	f.Fuzz(func(t *testing.T, stored []byte) {
		area, db, ok := record.AreaOf(stored)
		s, hash, key, err := record.ParseKey(stored)
		if err == nil {
			again := record.AppendKey(nil, db, s, key)
			if !ok || area != record.Head || record.HashOf(key) == hash && !bytes.Equal(again, stored) {
				t.Fatalf("%x comes back as %x", stored, again)
			}
		}
		at, key, err := record.ParseExpiry(stored)
		if err == nil {
			again := record.AppendExpiry(nil, db, record.SlotOf(stored), at, key)
			if !ok || area != record.Expiry || !bytes.Equal(again, stored) {
				t.Fatalf("%x comes back as %x", stored, again)
			}
		}
	})
}

// Each area, database and range of slots has keys of its own, so that a tablet can be copied and a database deleted.
func TestRangesDoNotOverlap(t *testing.T) {
	var last []byte
	for _, a := range record.Areas {
		for db := range record.Database(record.Databases) {
			for _, slots := range [][2]uint16{{0, 8191}, {8192, 16383}} {
				lower, upper := record.Range(a, db, slots[0], slots[1])
				first, end := record.AppendPrefix(nil, a, db, slots[0]), record.AppendPrefix(nil, a, db, slots[1])
				end = append(end, bytes.Repeat([]byte{0xff}, 20)...)
				if bytes.Compare(last, lower) > 0 || bytes.Compare(first, lower) < 0 || bytes.Compare(end, upper) >= 0 {
					t.Errorf("area %x, database %d, slots %d: %x to %x", a, db, slots, lower, upper)
				}
				last = upper
			}
		}
	}
}
