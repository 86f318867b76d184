package rdb

import (
	"bytes"
	"testing"
)

// A long string has the same bytes, and the same damage, as if it were decompressed at once.
func FuzzPassCompressed(f *testing.F) {
	for _, zeros := range []int{1, 2, 3, 4, 9, 10, 265, 266, 267, 3 * readAhead} {
		f.Add(appendZeros([]byte("\x01ab"), zeros), uint32(2+zeros))
	}
	farthest := append(appendZeros([]byte("\x02abc"), maxDistance-3), bytes.Repeat([]byte("\xff\xff\xff"), 600)...)
	f.Add(farthest, uint32(maxDistance+600*maxReference))
	f.Fuzz(func(t *testing.T, stored []byte, length uint32) {
		var got []byte
		r := reader{b: stored, long: func(_, offset int, b []byte) bool {
			got = append(got[:offset], b...)
			return true
		}}
		want := make([]byte, length%(1<<20))
		r.passCompressed(len(stored), len(want))
		if valid := decompress(want, stored); valid != (r.err == nil) || valid && !bytes.Equal(got, want) {
			t.Errorf("%d bytes of %d, %v; the input is valid: %t", len(got), len(want), r.err, valid)
		}
	})
}

func TestZerosAreCompressed(t *testing.T) {
	for zeros := range 600 {
		got := bytes.Repeat([]byte("x"), 1+zeros)
		if !decompress(got, appendZeros([]byte("\x00a"), zeros)) || string(bytes.TrimRight(got, "\x00")) != "a" {
			t.Fatalf("%d zeros become %q", zeros, got)
		}
	}
}
