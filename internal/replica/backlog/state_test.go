package backlog

import "testing"

// A cluster keeps no less history because its tablets are larger, and a flush does not trim the changes that could undo it.
func TestBound(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct{ size, before, want uint64 }{
		{0, 0, 512}, {1024, 1, 512}, {1025, 512, 1024}, {4096, 0, 2048}, {4097, 0, 4096}, {100_000, 0, 4096}, {0, 2048, 2048},
	} {
		s := State{Settings: Settings{Bytes: c.before * mib}}
		if got := s.Bound(int64(c.size * mib)); got != c.want*mib {
			t.Errorf("%+v: the bound is %d MiB", c, got/mib)
		}
	}
}
