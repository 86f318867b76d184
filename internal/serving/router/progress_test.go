package router

import (
	"strings"
	"testing"
	"time"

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
