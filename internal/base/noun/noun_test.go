package noun

import "testing"

// Scripts search the output for these texts.
func TestPlurals(t *testing.T) {
	for _, c := range []struct {
		n         int
		one, want string
	}{{0, "key", "0 keys"}, {1, "library", "1 library"}, {2, "library", "2 libraries"}, {2, "index", "2 indexes"}, {1000, "node", "1000 nodes"}} {
		if got := Count(c.n, c.one); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
