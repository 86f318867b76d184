package codec

import (
	"bytes"
	"testing"
)

// Two owners fill their buffers at the same time, again and again. Neither sees the other's bytes, and neither keeps a long buffer.
func TestBuffersAreNeverShared(t *testing.T) {
	var buffers [2][]byte
	for round, size := range []int{100, 3 << 20, 600 << 10, 5 << 20, 20 << 20, 2 << 20} {
		piece := size / 4
		for range 4 {
			for i, b := range buffers {
				buffers[i] = append(GrowBuffer(b, piece), bytes.Repeat([]byte{byte(2*round + i)}, piece)...)
			}
		}
		for i, b := range buffers {
			if len(b) != size || bytes.Count(b, []byte{byte(2*round + i)}) != size {
				t.Fatalf("buffer %d of %d bytes has other content", i, size)
			}
			if buffers[i] = ReuseBuffer(b); len(buffers[i]) != 0 || cap(buffers[i]) > keptBuffer {
				t.Fatalf("after %d bytes, a buffer has %d and room for %d", size, len(buffers[i]), cap(buffers[i]))
			}
		}
	}
}
