package store

import "testing"

// A compaction is due when it frees a good part of what it writes, and not again for tables that it could not shrink.
func TestWhenACompactionIsDue(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		name         string
		before       *space
		data, tables int64
		want         bool
	}{
		{"all was deleted", &space{peak: 200 * mb}, 0, 0, true},
		{"a quarter was deleted", &space{peak: 4000 * mb}, 3000 * mb, 4000 * mb, true},
		{"a small part of much data", &space{peak: 4000 * mb}, 3800 * mb, 4000 * mb, false},
		{"all of little data", &space{peak: 10 * mb}, 0, 10 * mb, false},
		{"growth", &space{peak: 100 * mb}, 400 * mb, 600 * mb, false},
		{"a deletion between two calls", &space{}, 0, 200 * mb, true},
		{"tables that a compaction has left", &space{compacted: 200 * mb}, 0, 210 * mb, false},
	} {
		if got := c.before.due(c.data, c.tables, true); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
