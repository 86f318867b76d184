package router

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// read submits a request with a GET for each key.
func (n *node) read(change func(*request.Request), keys ...string) *client {
	cl := &client{}
	cl.Request = request.Request{Owner: cl}
	for _, k := range keys {
		cl.Commands = append(cl.Commands, request.NewCommand([]byte("GET"), []byte(k)))
	}
	if change != nil {
		change(&cl.Request)
	}
	n.Submit(&cl.Request)
	return cl
}

// readTogether submits a read for each key, and returns their clients.
func (n *node) readTogether(keys ...string) (clients []*client) {
	n.Together(true, func() {
		for _, k := range keys {
			clients = append(clients, n.read(nil, k))
		}
	})
	return clients
}

// Each client gets the replies to its own reads, also if the leader stops within the request.
func TestMergedReadsKeepTheirReplies(t *testing.T) {
	n := newFollower(t)
	var x, y, z *client
	n.Together(true, func() { x, y, z = n.read(nil, "a", "b"), n.read(nil, "c", "d"), n.read(nil, "e") })
	sent, keys := n.admitted()
	if keys != "a b c d e" || !IsMergedRead(sent[0], x.Commands) {
		t.Fatalf("sent %q, %+v", keys, sent)
	}
	n.reply(sent[0], "1", "2", "3")
	if sent, keys = n.admitted(); keys != "e" || sent[0].Yields {
		t.Fatalf("then sent %q, %+v", keys, sent)
	}
	n.reply(sent[0], "5")
	if got := x.replies() + y.replies() + z.replies(); got != "1: [1 2]1: [3]1: [5]" || n.Pending() > 0 {
		t.Errorf("the replies are %s, and %d requests are under way", got, n.Pending())
	}
}

// A read keeps its level, its deadline and its view of the tablet, and a long one delays no other.
func TestSpecialReadsStayApart(t *testing.T) {
	for name, change := range map[string]func(*request.Request){
		"level":    func(r *request.Request) { r.Level.Kind = request.Session },
		"deadline": func(r *request.Request) { r.Deadline = attemptTimeout },
		"gives up": func(r *request.Request) { r.GiveUp = attemptTimeout },
		"layout":   func(r *request.Request) { r.Layout = 7 },
		"end":      func(r *request.Request) { r.TabletEnd = 7 },
		"slow":     func(r *request.Request) { r.Commands[0] = request.NewCommand([]byte("HGETALL"), []byte("b")) },
		"many":     func(r *request.Request) { r.Commands = slices.Repeat(r.Commands, maxMergedWords/3) },
		"long key": func(r *request.Request) { r.Commands[0].Args[1] = []byte(strings.Repeat("b", maxMergedBytes)) },
	} {
		n := newFollower(t)
		n.Together(true, func() { n.read(nil, "a"); n.read(change, "b") })
		if sent, keys := n.admitted(); len(sent) != 2 {
			t.Errorf("%s: sent %q", name, keys)
		}
	}
	n := newFollower(t)
	n.readTogether(slices.Repeat([]string{"a"}, maxMergedWords)...)
	if sent, keys := n.admitted(); len(sent) != 2 || strings.Count(keys, "a") != maxMergedWords {
		t.Errorf("beyond the bound: sent %q", keys)
	}
	n.replica.Leading = true
	if n.readTogether("a", "b"); len(n.served) != 2 {
		t.Errorf("the node's own replica has got %d requests", len(n.served))
	}
}

// No read fails because of another one, and none takes longer than its timeout.
func TestAFailedMergeOfReadsIsTriedApart(t *testing.T) {
	answer := func(o request.Outcome) func(*node, *wire.Request) {
		return func(n *node, m *wire.Request) { n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: o}) }
	}
	for name, fail := range map[string]func(*node, *wire.Request){
		"locks":      answer(request.Busy),
		"too long":   answer(request.Invalid),
		"moved":      answer(request.Moved),
		"unknown":    answer(request.Unknown),
		"silence":    func(n *node, _ *wire.Request) { n.pass(attemptTimeout + 2*firstBackoff) },
		"connection": func(n *node, _ *wire.Request) { n.NodeDown(a); n.pass(2 * firstBackoff) },
	} {
		n := newFollower(t)
		clients := n.readTogether("a", "b")
		fail(n, n.asks(a))
		n.readTogether("c", "d")
		if _, keys := n.admitted(); keys != "a|b|c|d" {
			t.Errorf("%s: then sent %q", name, keys)
		}
		n.pass(timeoutOfRequests - n.now)
		for _, c := range clients {
			if c.ends != 1 || c.outcome() != request.NotLeader {
				t.Errorf("%s: at its deadline a read has ended %d times, with %v", name, c.ends, c.outcome())
			}
		}
	}
}

// A node that stops ends every read.
func TestStopEndsMergedReads(t *testing.T) {
	n := newFollower(t)
	clients := n.readTogether("a", "b")
	n.Stop(tooMany)
	for _, c := range clients {
		if c.ends != 1 || c.Failure != tooMany {
			t.Errorf("a read has ended %d times, with %v", c.ends, c.Failure)
		}
	}
}
