package router

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

func coordinated(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }

// A client that gets no reply in time sends its write again. So news of progress prevents further attempts, and gives no time.
func TestARequestThatMovesUpKeepsItsDeadline(t *testing.T) {
	n := newFollower(t)
	cl := n.enqueue(coordinated, "a")
	sent, _ := n.admitted()
	for cl.ends == 0 && n.now < time.Minute {
		n.HandleResponse(a, &wire.Response{ID: sent[0].ID, Outcome: request.Accepted})
		n.At(n.now + attemptTimeout/2)
		n.Tick()
	}
	if again := n.take(); len(again) > 0 || n.now != timeoutOfRequests || cl.outcome() != request.Unknown {
		t.Errorf("%d further messages, and after %v: %v", len(again), n.now, cl.Failure)
	}
}

// The rest of a merged request returns to the backlog after each batch. The replies to others must not renew its timeout.
func TestTheTimeInTheBacklogCountsForTheCoordinator(t *testing.T) {
	n := newFollower(t)
	var clients []*client
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		clients = append(clients, n.enqueue(coordinated, key))
	}
	for range 3 {
		sent, _ := n.admitted()
		if want := timeoutOfRequests - n.now; len(sent) != 1 || sent[0].Left != want {
			t.Fatalf("after %v the requests are %+v, want one with %v left", n.now, sent, want)
		}
		n.At(n.now + time.Second)
		n.reply(sent[0], "A", string(txn.AppendPositions(nil, nil)))
	}
	sent, _ := n.admitted()
	n.HandleResponse(a, wire.Refusal(sent[0].ID, request.Overdue))
	for _, cl := range clients[3:] {
		if cl.outcome() != request.Busy || cl.Deadline != n.now || !strings.HasSuffix(cl.Failure.Message, "nothing was applied within 3s") {
			t.Errorf("an overdue write ends with %v, and the deadline %v", cl.Failure, cl.Deadline)
		}
	}
}

// Urgent writes keep their order, and pass no urgency to others. Only a coordinator of format 8 is told of it.
func TestUrgentWritesPassTheBacklog(t *testing.T) {
	for _, f := range []format.Number{format.UrgentRequests.Since - 1, format.UrgentRequests.Since} {
		n := newFollower(t)
		n.older = f
		urgent := func(r *request.Request) { coordinated(r); r.Urgent = true }
		n.enqueue(coordinated, "a")
		n.enqueue(urgent, "b")
		n.enqueue(coordinated, "c")
		n.enqueue(urgent, "d")
		sent, keys := n.admitted()
		if keys != "b d|a c" {
			t.Fatalf("format %d: the requests are %q", f, keys)
		}
		if sent[0].Urgent != f.Has(format.UrgentRequests) || sent[1].Urgent || sent[0].First || sent[1].First {
			t.Errorf("format %d: the requests are %+v and %+v", f, sent[0], sent[1])
		}
	}
}

// TRYAGAIN names the cause of the delay, and is never the reply to a write that an earlier coordinator may have executed.
func TestAnOverdueRequestTellsOfItsEarlierAttempts(t *testing.T) {
	for earlier, want := range map[request.Outcome]string{
		request.TabletUnavailable: request.TabletUnavailable.Reason().Text,
		request.Unknown:           "may or may not have been applied",
	} {
		n := newFollower(t)
		cl := n.enqueue(coordinated, "a")
		sent, _ := n.admitted()
		n.HandleResponse(a, wire.Refusal(sent[0].ID, earlier))
		n.pass(lastBackoff)
		n.HandleResponse(a, wire.Refusal(n.asks(a).ID, request.Overdue))
		if cl.Failure == nil || !strings.Contains(cl.Failure.Message, want) {
			t.Errorf("after %v: %v", earlier, cl.Failure)
		}
	}
}
