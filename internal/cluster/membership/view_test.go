package membership

import (
	"runtime"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// Each status leads to a new View. If that copied all nodes, the work of an idle node would grow with the square of their number.
func TestAStatusCopiesFewOfAThousandNodes(t *testing.T) {
	const nodes = 1000
	id := func(i int) ident.NodeID { return ident.NodeID{byte(i), byte(i >> 8), 1} }
	v := newView(ident.NodeID{}, 1)
	for i := range nodes {
		v = v.withNode(id(i), &Node{Status: &wire.NodeStatus{Bytes: 1, DiskFull: i == 7}})
	}
	old, n := v, &Node{Status: &wire.NodeStatus{Bytes: 2}}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range nodes {
		v = v.withNode(id(i), n)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / nodes; each > 4<<10 {
		t.Errorf("a status allocates %d bytes", each)
	}
	if got, _ := old.Node(id(7)); got.Status.Bytes != 1 || old.Stored().Bytes != nodes || !old.DiskFull() {
		t.Errorf("the old view has changed: %+v", old.Stored())
	}
	if v = v.withNode(id(7), nil); v.Stored().Bytes != 2*(nodes-1) || v.DiskFull() || v.Live(id(7)) {
		t.Errorf("the new view has %+v", v.Stored())
	}
}
