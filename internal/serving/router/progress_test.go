package router

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// moveUp lets a request move up at the coordinator for twice its timeout.
func (n *node) moveUp(deadline time.Duration) (*client, *wire.Request) {
	cl := n.enqueue(func(r *request.Request) { r.Coordinated, r.Layout, r.Deadline = true, request.AnyLayout, deadline }, "a")
	sent, _ := n.admitted()
	for now := time.Duration(0); now <= 2*timeoutOfRequests; now += attemptTimeout / 2 {
		n.At(now)
		n.Tick()
		n.HandleResponse(a, &wire.Response{ID: sent[0].ID, Outcome: request.Accepted})
	}
	if again := n.take(); len(again) > 0 || cl.Failure != nil {
		n.t.Fatalf("%d messages were sent meanwhile, and the failure is %v", len(again), cl.Failure)
	}
	return cl, sent[0]
}

func TestARequestThatMovesUpOutlastsItsTimeout(t *testing.T) {
	for _, deadline := range []time.Duration{0, timeoutOfRequests * 3 / 4} {
		n := newFollower(t)
		cl, sent := n.moveUp(deadline)
		n.reply(sent, "A", string(txn.AppendPositions(nil, nil)))
		if got := cl.replies(); got != "1: [A]" {
			t.Errorf("with the deadline %v: %s", deadline, got)
		}
	}
}

func TestARequestThatStopsMovingUpEnds(t *testing.T) {
	n := newFollower(t)
	cl, _ := n.moveUp(0)
	n.At(3 * timeoutOfRequests)
	n.Tick()
	if cl.outcome() != request.Unknown {
		t.Errorf("with a silent coordinator: %v", cl.Failure)
	}

	n = newFollower(t)
	cl, sent := n.moveUp(0)
	n.At(3*timeoutOfRequests - attemptTimeout/2)
	n.HandleResponse(a, wire.Refusal(sent.ID, request.CoordinatorBehind))
	if cl.outcome() != request.Busy {
		t.Errorf("after a refusal shortly before the deadline: %v", cl.Failure)
	}
}

func TestALateRequestIsRepeatedOnlyAFewTimes(t *testing.T) {
	for _, o := range []request.Outcome{request.TabletUnavailable, request.CoordinatorBehind} {
		n := newFollower(t)
		cl, sent := n.moveUp(0)
		refusals := 0
		for ; cl.Failure == nil && refusals < 100; refusals++ {
			n.HandleResponse(a, wire.Refusal(sent.ID, o))
			n.At(n.now + lastBackoff)
			n.Tick()
			n.HandleResponse(a, &wire.Response{ID: sent.ID, Outcome: request.Accepted})
		}
		if refusals != maxLateRefusals+1 || cl.outcome() != request.Busy {
			t.Errorf("%v: %v after %d refusals", o, cl.Failure, refusals)
		}
	}
}

func TestMovingUpDoesNotGiveBackTheTimeOfAnOutage(t *testing.T) {
	n := newFollower(t)
	cl := n.enqueue(func(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }, "a")
	sent, _ := n.admitted()
	for now := time.Duration(0); now <= timeoutOfRequests; now += 100 * time.Millisecond {
		n.At(now)
		n.Tick()
		if now < timeoutOfRequests*3/4 {
			n.HandleResponse(a, wire.Refusal(sent[0].ID, request.TabletUnavailable))
		} else {
			n.HandleResponse(a, &wire.Response{ID: sent[0].ID, Outcome: request.Accepted})
		}
	}
	if cl.Failure == nil {
		t.Error("the request has outlasted its timeout")
	}
}

// The parts inherit the deadline. On their own, they could not move up for half a timeout before it.
func TestThePartsOfAMergeDoNotPayForItsTimeInTheQueue(t *testing.T) {
	n := newFollower(t)
	coordinated := func(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }
	clients := []*client{n.enqueue(coordinated, "a"), n.enqueue(coordinated, "b")}
	sent, _ := n.admitted()
	moveUpUntil := func(end time.Duration) {
		for n.now < end {
			n.At(n.now + 100*time.Millisecond)
			n.Tick()
			for _, m := range sent {
				n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: request.Accepted})
			}
		}
	}
	moveUpUntil(timeoutOfRequests/2 - 100*time.Millisecond)
	n.At(n.now + attemptTimeout/2)
	n.HandleResponse(a, wire.Refusal(sent[0].ID, request.TabletUnavailable))
	sent, _ = n.admitted()
	moveUpUntil(2 * timeoutOfRequests)
	for i, cl := range clients {
		n.reply(sent[i], "A", string(txn.AppendPositions(nil, nil)))
		if cl.Failure != nil || cl.replies() != "1: [A]" {
			t.Errorf("part %d: %s, %v", i, cl.replies(), cl.Failure)
		}
	}
}

func TestAShortWaitInTheQueueLeavesTheTimeoutForAStall(t *testing.T) {
	for _, queued := range []time.Duration{500 * time.Millisecond, 2 * time.Second} {
		n := newFollower(t)
		cl := n.enqueue(func(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }, "a")
		sent, _ := n.admitted()
		for cl.Failure == nil && n.now < time.Minute {
			n.At(n.now + 100*time.Millisecond)
			n.Tick()
			if n.now <= queued {
				n.HandleResponse(a, &wire.Response{ID: sent[0].ID, Outcome: request.Accepted})
			}
		}
		if want := timeoutOfRequests + min(queued, maxCredit); n.now != want {
			t.Errorf("after %v in the queue, the request ends at %v, want %v", queued, n.now, want)
		}
	}
}
