package codec_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
)

// Values of every size are decoded as they were encoded. In cut input, the value at the cut and all later ones are zero.
func TestReader(t *testing.T) {
	for _, v := range []uint64{0, 1, 127, 128, 300, math.MaxUint32, math.MaxUint32 + 1, math.MaxUint64} {
		b := binary.AppendUvarint(nil, v)
		b = binary.AppendVarint(b, int64(v))
		b = binary.BigEndian.AppendUint64(b, v)
		b = codec.AppendBlob(append(b, byte(v)), []byte("blob"))
		for n := range len(b) + 1 {
			r := codec.NewReader(b[:n])
			u, i, fixed, one, blob := r.Uvarint(), r.Varint(), r.Uint64(), r.Byte(), r.Blob()
			if n < len(b) {
				if !r.Failed() || r.Done() || blob != nil || r.Uvarint() != 0 || r.Byte() != 0 || r.Count(1) != 0 {
					t.Errorf("%d of %d bytes were decoded", n, len(b))
				}
				continue
			}
			if u != v || i != int64(v) || fixed != v || one != byte(v) || string(blob) != "blob" || !r.Done() {
				t.Errorf("%d became %d, %d, %d, %d, %q", v, u, i, fixed, one, blob)
			}
		}
		r := codec.NewReader(b)
		if got := r.Uvarint32(); r.Failed() != (v > math.MaxUint32) || !r.Failed() && uint64(got) != v {
			t.Errorf("%d in 32 bits became %d", v, got)
		}
	}
}

// A count that the input cannot hold must not lead to an allocation of that size.
func TestCountIsBoundedByTheInput(t *testing.T) {
	in := append([]byte{3}, make([]byte, 12)...)
	for size, want := range map[int]int{1: 3, 4: 3, 5: 0} {
		r := codec.NewReader(in)
		if got := r.Count(size); got != want || r.Failed() != (want == 0) {
			t.Errorf("elements of %d bytes: %d, want %d", size, got, want)
		}
	}
}

// A value under another key, or with any changed byte, is recognised as damaged.
func TestChecksum(t *testing.T) {
	key, value := []byte("key"), []byte("value")
	b := binary.BigEndian.AppendUint32(bytes.Clone(value), codec.KeyedChecksum(key, value))
	if got, ok := codec.CutChecksum(key, b); !ok || !bytes.Equal(got, value) {
		t.Errorf("%q, %v", got, ok)
	}
	if _, ok := codec.CutChecksum([]byte("kez"), b); ok {
		t.Error("a value was accepted under another key")
	}
	for i := range b {
		b[i] ^= 1
		if _, ok := codec.CutChecksum(key, b); ok {
			t.Errorf("a changed byte %d was accepted", i)
		}
		b[i] ^= 1
	}
	if _, ok := codec.CutChecksum(nil, b[:3]); ok {
		t.Error("3 bytes were accepted")
	}
}
