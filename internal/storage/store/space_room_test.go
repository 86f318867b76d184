package store

import "testing"

func TestACompactionWaitsForRoom(t *testing.T) {
	for _, c := range []struct {
		data int64
		free uint64
		want bool
	}{{700 << 20, 64 << 20, false}, {10 << 20, 64 << 20, true}, {1 << 40, 1 << 30, true}} {
		if got := roomToCompact(c.data, c.free); got != c.want {
			t.Errorf("%d bytes of data, %d free: %t, want %t", c.data, c.free, got, c.want)
		}
	}
}
