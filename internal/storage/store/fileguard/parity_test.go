package fileguard

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
)

// A parity restores any two adjacent sectors, also unreadable ones. It never gives wrong bytes for a table.
func TestParity(t *testing.T) {
	for _, size := range []int{1, sectorBytes, sectorBytes + 1, 5*sectorBytes - 7} {
		file := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(file)
		var written parity
		for part := range slices.Chunk(file, 1500) {
			written.add(part)
		}
		restore := func(flipped, unreadable int) (map[int64][]byte, error) {
			return decodeParity(written.encode(), int64(size)).restore(func(sector []byte, offset int64) (bool, error) {
				if copy(sector, file[offset:]); offset == int64(flipped) {
					sector[len(sector)-1] ^= 4
				}
				return offset != int64(unreadable), nil
			})
		}
		for at := 0; at < size; at += sectorBytes {
			restored, err := restore(at, at+sectorBytes)
			var got []byte
			got = append(append(got, restored[int64(at)]...), restored[int64(at+sectorBytes)]...)
			if err != nil || !bytes.Equal(got, file[at:min(at+2*sectorBytes, size)]) {
				t.Errorf("%d bytes, damaged from %d: %d bytes are restored, %v", size, at, len(got), err)
			}
		}
		if _, err := restore(0, 2*sectorBytes); size > 2*sectorBytes && !errors.Is(err, errBeyondParity) {
			t.Errorf("with two sectors of a stripe: %v", err)
		}
		if decodeParity(written.encode(), int64(size)+1) != nil {
			t.Errorf("%d bytes: the parity fits a longer file", size)
		}
	}
}

func FuzzParity(f *testing.F) {
	var p parity
	p.add([]byte("table"))
	f.Add(p.encode(), uint32(p.size))
	f.Add(p.encode()[:3], uint32(0))
	f.Fuzz(func(t *testing.T, b []byte, size uint32) {
		if p := decodeParity(b, int64(size)); p != nil && !bytes.Equal(p.encode(), b) {
			t.Error("the parity is encoded differently")
		}
	})
}
