//go:build soak

package e2e

import (
	"testing"
	"time"

	"github.com/quorddb/quord/test/slowdisk"
)

// The main job holds if all nodes share a disk on which each read and write takes half a millisecond.
func TestMainJobOnASlowDisk(t *testing.T) {
	disk, err := slowdisk.New(16<<30, 500*time.Microsecond)
	must(t, err)
	t.Cleanup(func() { must(t, disk.Remove()) })
	j := newJobIn(t, "", disk.Dir)
	j.run(func() { j.loadAndKill(j.c.Nodes[0], j.c.Nodes[2]) })
}
