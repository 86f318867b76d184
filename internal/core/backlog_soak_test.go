//go:build soak

package core_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/sim"
)

// If the due jobs of a queue cannot be moved at once, every pop fails and the backlog only grows.
func TestALargeBacklogMoves(t *testing.T) {
	for _, tablets := range []int{1, 16} {
		t.Run(fmt.Sprint(tablets, " tablets"), func(t *testing.T) {
			moveBacklog(newCluster(t, sim.Config{Seed: 364, Tablets: tablets, Quiet: true}, 3), 40_000)
		})
	}
}
