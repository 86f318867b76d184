package router

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// nodeOver returns a node whose links are all alike. It takes a for the leader.
func nodeOver(t *testing.T, link links.Link) *node {
	n := newNode(t, 1)
	n.cfg.Links = &links.Table{Measure: func(ident.NodeID) links.Link { return link }}
	n.cfg.Links.SetLongest(link.RoundTrip)
	n.Learn(0, a, descriptor(1, a, b, c))
	return n
}

// Between near nodes, a long write to a leader that hangs is repeated as soon as a short one.
func TestLongWriteIsRepeatedBetweenNearNodes(t *testing.T) {
	for roundTrip, want := range map[time.Duration]bool{100 * time.Microsecond: true, 20 * time.Millisecond: false} {
		n, cl := nodeOver(t, links.Link{RoundTrip: roundTrip}), &client{}
		cl.Request = request.Request{Write: true, Owner: cl, Commands: []request.Command{request.NewCommand([]byte("SET"), []byte("k"), make([]byte, 4<<20))}}
		n.Submit(&cl.Request)
		n.asks(a)
		n.Learn(0, b, descriptor(2, a, b, c))
		n.pass(attemptTimeout * 3 / 2)
		if repeated := n.Sent() > 1; repeated != want {
			t.Errorf("at a round trip of %v, the write is repeated: %t", roundTrip, repeated)
		}
	}
}

// A request waits while the link to its leader is occupied, but not if another node leads by now.
func TestOccupiedLinkDoesNotHideANewLeader(t *testing.T) {
	n := nodeOver(t, links.Link{Occupied: true})
	n.submit(true)
	n.asks(a)
	n.pass(attemptTimeout * 3 / 2)
	if n.Sent() != 1 {
		t.Fatal("the request was repeated over an occupied link")
	}
	n.Learn(0, b, descriptor(2, a, b, c))
	n.pass(attemptTimeout)
	n.asks(b)
}

// Forwarded requests without an answer do not pile up while a link stays occupied.
func TestForwardedRequestEndsOnAnOccupiedLink(t *testing.T) {
	n := nodeOver(t, links.Link{Occupied: true})
	n.Redirect(b, b, &wire.Request{ID: 1, Forward: true})
	n.pass(timeoutOfRequests)
	if n.Idle() {
		t.Fatal("the request was dropped while its answer may be crossing")
	}
	n.pass(2 * attemptTimeout)
	if !n.Idle() {
		t.Error("the request is kept after its timeout")
	}
}
