//go:build soak

package e2e

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/longstring"
)

// fullData has no collection that one log entry can store, and the longest string that a node takes by default.
var fullData = largeData{prefix: "large:", elements: 120_000, members: 300_000, longest: longstring.Usual, longElement: entryBytes + 1}

// TestLargeDataIsRestored holds at the sizes of fullData, with three nodes.
func TestFullDataIsRestored(t *testing.T) { restoreLargeData(t, fullData, 3) }
