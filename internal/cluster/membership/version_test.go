package membership

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cluster/registry"
)

// A node rolls only with the previous release. An older member is refused with the advice, until it has been started again.
func TestAMemberOfAnOlderReleaseIsRefused(t *testing.T) {
	for behind, wantRefusal := range []bool{false, false, true, true} {
		w := newWorld(t, 2)
		upgraded, other := w.nodes[0], w.nodes[1]
		upgraded.stop()
		upgraded.cfg.Knows = registry.Format + uint32(behind)
		upgraded.start()
		err := upgraded.CheckPeer(other.id, other.Cluster(), other.Process())
		if (err != nil) != wantRefusal || strings.Contains(fmt.Sprint(err), "stop all nodes, and upgrade them together") != wantRefusal {
			t.Errorf("a member that is %d releases behind gets %v", behind, err)
		}
		other.stop()
		other.cfg.Knows = upgraded.cfg.Knows
		other.start()
		if err := upgraded.CheckPeer(other.id, other.Cluster(), other.Process()); err != nil {
			t.Errorf("a member that was %d releases behind is refused after its upgrade: %v", behind, err)
		}
	}
}
