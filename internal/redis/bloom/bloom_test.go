package bloom

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"testing"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// The sizes are part of the format, and decide where the bits of an item are. Replicas and Redis must compute the same.
func TestSizes(t *testing.T) {
	for _, c := range []struct {
		capacity uint64
		rate     float64
		grows    bool
		bytes    uint64
		hashes   uint32
	}{
		{100, 0.01, true, 144, 8},
		{100, 0.01, false, 120, 7},
		{1, 0.25, false, 8, 3},
		{1000, 0.001, true, 1984, 11},
		{1000000, 1e-09, true, 5571936, 31},
		{1073741824, 0.001, true, 2123362392, 11},
		{7, 1e-300, false, 1264, 997},
	} {
		f, err := New(c.capacity, c.rate, 2, c.grows)
		if err != nil || f.Bytes() != c.bytes || f.Last().Hashes != c.hashes {
			t.Errorf("%+v: got %+v, %v", c, f, err)
		}
	}
}

// A filter refuses to grow beyond its bounds, and stays valid.
func TestGrowthEnds(t *testing.T) {
	for expansion, want := range map[uint32]error{0: ErrNoLayer, 1: ErrNoLayer, 2: ErrTooLarge, math.MaxUint32: ErrTooLarge} {
		f, err := New(10, 0.01, expansion, true)
		for err == nil {
			err = f.Grow()
		}
		if _, invalid := ParseHeader(f.AppendHeader(nil)); !errors.Is(err, want) || invalid != nil {
			t.Errorf("with the expansion %d, growth ends after %d layers with %v, want %v; the header: %v", expansion, len(f.Layers), err, want, invalid)
		}
	}
}

// The header of a new default filter, byte by byte.
func TestHeader(t *testing.T) {
	f, _ := New(100, 0.01, 2, true)
	const want = "00000000000000000100000005000000020000009000000000000000800400000000000000000000000000007b14ae47e17a743fe9862fb2350e264008000000640000000000000000"
	if got := hex.EncodeToString(f.AppendHeader(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func twoLayers(f *testing.F) Filter {
	shape, err := New(3, 0.1, 2, true)
	if err := errors.Join(err, shape.Grow()); err != nil {
		f.Fatal(err)
	}
	return shape
}

// checkUsable checks that the bits of an item lie within their layers, and that the filter grows or refuses to.
func checkUsable(t *testing.T, f Filter) {
	for _, l := range f.Layers {
		if bit := l.Bit(HashOf([]byte("item")), l.Hashes-1); bit/8 >= l.Bytes {
			t.Fatalf("the bit %d is outside of %+v", bit, l)
		}
	}
	if f.Grow() != nil {
		return
	}
	if _, err := ParseHeader(f.AppendHeader(nil)); err != nil {
		t.Fatalf("after growth, %+v is invalid: %v", f, err)
	}
}

// BF.LOADCHUNK takes a header from any client.
func FuzzHeader(f *testing.F) {
	shape := twoLayers(f)
	f.Add(shape.AppendHeader(nil))
	f.Fuzz(func(t *testing.T, header []byte) {
		shape, err := ParseHeader(header)
		if err != nil {
			return
		}
		if again := shape.AppendHeader(nil); !bytes.Equal(again, header) {
			t.Fatalf("the header becomes %x", again)
		}
		checkUsable(t, shape)
	})
}

// RESTORE takes a payload from any client. The input lacks the footer, so that the checksum does not stop the fuzzer.
func FuzzPayload(f *testing.F) {
	const footer = 10
	shape := twoLayers(f)
	payload := shape.AppendPayload(nil, func(_, size uint64) []byte { return make([]byte, size) })
	f.Add(payload[:len(payload)-footer])
	f.Fuzz(func(t *testing.T, body []byte) {
		withoutChecksum := append(append(bytes.Clone(body), rdb.Redis810), make([]byte, footer-1)...)
		v, err := rdb.Parse(withoutChecksum, 1<<20)
		if err != nil || v.Kind != rdb.Bloom {
			return
		}
		shape, layers, err := ReadPayload(v.Module())
		if err != nil {
			return
		}
		all := bytes.Join(layers, nil)
		v, err = rdb.Parse(shape.AppendPayload(nil, func(offset, size uint64) []byte { return all[offset:][:size] }), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		again, layers, err := ReadPayload(v.Module())
		if err != nil || !bytes.Equal(again.AppendHeader(nil), shape.AppendHeader(nil)) || !bytes.Equal(bytes.Join(layers, nil), all) {
			t.Fatalf("%+v becomes %+v: %v", shape, again, err)
		}
		checkUsable(t, shape)
	})
}
