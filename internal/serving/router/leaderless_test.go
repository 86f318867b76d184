package router

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

const giveUp = 500 * time.Millisecond

// impatient submits a request that gives up, and answers its attempts with what answer returns for their time, until it has ended. The
// outcome request.Accepted stands for silence.
func (n *node) impatient(write bool, answer func(time.Duration) request.Outcome) *client {
	cl := &client{}
	cl.Request = request.Request{Write: write, Owner: cl, GiveUp: giveUp, Commands: []request.Command{request.NewCommand([]byte("INCR"), []byte("k"))}}
	n.LookedUp(0, n.Members()[1:])
	for n.Submit(&cl.Request); cl.ends == 0; n.pass(3 * time.Millisecond) {
		for _, s := range n.take() {
			if m, ok := s.m.(*wire.Request); ok && answer(n.now) != request.Accepted {
				n.HandleResponse(s.to, &wire.Response{ID: m.ID, Outcome: answer(n.now)})
			}
		}
	}
	return cl
}

func TestRequestsGiveUpOnlyWithoutALeader(t *testing.T) {
	always := func(o request.Outcome) func(time.Duration) request.Outcome {
		return func(time.Duration) request.Outcome { return o }
	}
	then := func(first request.Outcome) func(time.Duration) request.Outcome {
		return func(now time.Duration) request.Outcome {
			if now < 900*time.Millisecond {
				return first
			}
			return request.NotLeader
		}
	}
	for name, c := range map[string]struct {
		write  bool
		answer func(time.Duration) request.Outcome
		want   request.Outcome
		end    time.Duration // about
	}{
		"no leader":                 {true, always(request.NotLeader), request.NotLeader, giveUp},
		"no majority":               {true, always(request.NoMajority), request.NotLeader, giveUp},
		"a busy leader":             {true, always(request.Busy), request.Busy, timeoutOfRequests},
		"a full leader":             {true, always(request.OutOfMemory), request.OutOfMemory, 0},
		"a busy leader, then none":  {true, then(request.Busy), request.NotLeader, 900*time.Millisecond + giveUp},
		"a write without an answer": {true, then(request.Accepted), request.Unknown, timeoutOfRequests},
		"a read without an answer":  {false, then(request.Accepted), request.NotLeader, attemptTimeout + giveUp},
	} {
		n := newNode(t, 1)
		cl := n.impatient(c.write, c.answer)
		if cl.outcome() != c.want || (cl.Failure == request.NoLeader) != (c.want == request.NotLeader) || n.now < c.end || n.now > c.end+2*lastBackoff {
			t.Errorf("%s: %v after %v; want %v after %v", name, cl.Failure, n.now, c.want, c.end)
		}
	}
}

// Writes that may give up share an entry, and do so together. They do not wait for room behind writes that cannot.
func TestQueuedWritesGiveUp(t *testing.T) {
	impatient := func(r *request.Request) { r.GiveUp = giveUp }
	for _, before := range []int{1, maxAdmitted} {
		n := newFollower(t)
		var others []*client
		for range before {
			others = append(others, n.enqueue(func(r *request.Request) { r.Named = true }, "a"))
		}
		first, second, patient := n.enqueue(impatient, "b"), n.enqueue(impatient, "c"), n.enqueue(nil, "d")
		sent, keys := n.admitted()
		if before == 1 && keys != "a|b c|d" {
			t.Errorf("the requests are %q", keys)
		}
		for _, m := range sent {
			n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: request.NoMajority})
		}
		for ; first.ends == 0; n.pass(3 * time.Millisecond) {
			for _, s := range n.take() {
				if m, ok := s.m.(*wire.Request); ok {
					n.HandleResponse(s.to, &wire.Response{ID: m.ID, Outcome: request.NoMajority})
				}
			}
		}
		if first.Failure != request.NoLeader || second.Failure != request.NoLeader || n.now < giveUp || n.now > giveUp+2*lastBackoff {
			t.Errorf("behind %d writes: %v and %v after %v", before, first.Failure, second.Failure, n.now)
		}
		if patient.ends+others[0].ends > 0 {
			t.Errorf("behind %d writes: a write has ended that must not give up", before)
		}
	}
}
