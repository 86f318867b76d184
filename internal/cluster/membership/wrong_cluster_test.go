package membership

import (
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
)

// One node of --join has made a cluster of its own. The others stay ready, also if --join has names and the registry IP
// addresses.
func TestOneStrangerDoesNotMakeOthersUnready(t *testing.T) {
	w := newWorld(t, 3)
	n, other := w.nodes[0], w.nodes[1]
	n.Membership.cfg.Join = []string{"a:1", "b:1", "c:1"}
	foreign := &OtherClusterError{Own: n.Cluster(), Other: ident.ClusterID{1, 2, 3}}
	n.JoinResult("a:1", n.id, nil)
	n.JoinResult("b:1", other.id, nil)
	n.JoinResult("c:1", ident.NodeID{}, foreign)
	if err := n.WrongCluster(); err != nil {
		t.Errorf("one stranger of three: %v", err)
	}
	n.JoinResult("b:1", ident.NodeID{}, foreign)
	if n.WrongCluster() == nil {
		t.Error("it is ready though all others are in another cluster")
	}
}
