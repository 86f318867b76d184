//go:build soak

package e2e

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/longstring"
)

// fullData has collections that exceed a chunk of a backup, and the longest string that a node takes by default.
var fullData = largeData{prefix: "large:", elements: 50_000, members: 300_000, longest: longstring.Usual, longElement: entryBytes + 1}

// The copies of TestLargeDataIsRestored are also whole at greater sizes, and if several nodes are read and written at once.
func TestMoreDataIsRestored(t *testing.T) {
	t.Run("sizes", func(t *testing.T) {
		t.Parallel()
		restoreLargeData(t, fullData, 1)
	})
	t.Run("nodes", func(t *testing.T) {
		t.Parallel()
		restoreLargeData(t, quickData, 3)
	})
}
