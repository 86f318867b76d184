package router

import (
	"testing"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// The first attempt of an RPOP is slow, and the second one takes the last job. The dry run of the first one then finds nothing, and the
// client must not get that answer.
func TestALateDryRunIsIgnored(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(1, a, b, c))
	cl := n.submit(true)
	n.HandleResponse(a, &wire.Response{ID: n.asks(a).ID, Outcome: request.NotLeader, Leader: b, Epoch: 1})
	slow := n.asks(b)
	if !slow.First {
		t.Fatal("a write that was only refused may not have a dry run")
	}
	n.pass(attemptTimeout + 3*firstBackoff)
	next := n.take()[0]
	if next.m.(*wire.Request).First {
		t.Error("a write that may have been executed may have a dry run")
	}
	late := done(slow.ID)
	late.Dry = true
	for _, from := range n.Members() {
		n.HandleResponse(from, late)
	}
	if cl.ends > 0 {
		t.Fatal("the dry run of an attempt that was given up has ended the write")
	}
	if n.HandleResponse(next.to, done(slow.ID)); cl.outcome() != request.Done {
		t.Fatalf("the client got %v", cl.outcome())
	}
}

// After an uncertain SET, a DEL has to go through the log, or the key could appear after it. A write that was under way before settles nothing.
func TestNoDryRunPassesAnUncertainWrite(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(1, a, b, c))
	ask := func() *wire.Request {
		n.submit(true)
		return n.asks(a)
	}
	uncertain, beside := ask(), ask()
	n.HandleResponse(a, &wire.Response{ID: uncertain.ID, Outcome: request.Forgotten})
	n.HandleResponse(a, done(beside.ID))
	n.Split(0, 8192)
	next := ask()
	if next.First || n.routes[8192].givenUp == 0 {
		t.Error("a dry run may pass an uncertain write")
	}
	n.HandleResponse(a, done(next.ID))
	if !ask().First {
		t.Error("there are no dry runs after the log has settled an uncertain write")
	}
}
