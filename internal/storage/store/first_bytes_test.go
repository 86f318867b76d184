package store

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
	"pgregory.net/rapid"
)

// A range with keys that counts as empty would hide them, or keep deleted ones.
func TestFirstBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var f firstBytes
		draw := rapid.SliceOfN(rapid.Byte(), 0, 3)
		keys := rapid.SliceOfN(draw, 0, 5).Draw(t, "keys")
		var ops []kv.Op
		for _, k := range keys {
			ops = append(ops, kv.Op{Kind: kv.Set, Key: k})
		}
		lower, upper := rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "lower"), rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "upper")
		if len(upper) > 0 {
			ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
		}
		left := f.absorb(ops)
		some, same := false, false
		for _, k := range keys {
			some = some || bytes.Compare(k, lower) >= 0 && (len(upper) == 0 || bytes.Compare(k, upper) < 0)
			same = same || len(lower) > 0 && memkey.FirstByte(k) == lower[0]
		}
		if some && (!f.mayContain(lower, upper) || len(left) != len(ops)) {
			t.Fatalf("%x to %x is taken for empty in spite of %x", lower, upper, keys)
		}
		if len(lower) > 0 && len(upper) == 1 && upper[0] == lower[0]+1 && !same && f.mayContain(lower, upper) {
			t.Fatalf("%x to %x is not taken for empty with %x", lower, upper, keys)
		}
	})
}
