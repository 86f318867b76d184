package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/sessiontoken"
)

// A client can invent a token. It only makes the next read of each tablet ask the leader: after that, the node's replica answers session
// reads again. The same holds for a token without room for all tablets.
func TestInventedTokensDoNoHarm(t *testing.T) {
	w := newRing(t, 1400, 3)
	w.must(w.nodes[0], "SET", key(0), "v")
	w.run(time.Second)
	n := w.nodes[0]
	if n == w.Leader(0) {
		n = w.nodes[1]
	}
	read := func() bool {
		c := n.AskAt(request.Level{Kind: request.Session}, "GET", key(0))
		w.until(time.Second, "an answer", c.Over)
		if !c.OK() || c.Reply() != "$1\r\nv\r\n" {
			t.Fatalf("GET: %s", c.Reply())
		}
		return c.Direct()
	}
	w.must(n, "GET", key(0))
	w.run(time.Second)
	if !read() {
		t.Fatal("the node's replica does not answer")
	}
	cluster := n.Core().Membership().Cluster()
	for _, positions := range [][]sessiontoken.Position{{{Tablet: 0, Index: 1 << 50}}, {{Tablet: 5, Index: 1 << 50}}, {{Tablet: 0}}} {
		n.Do(func(c *core.Core) {
			if err := c.AdoptSession([]byte(sessiontoken.Encode(cluster, 0, positions))); err != nil {
				t.Error(err)
			}
		})
		w.run(time.Millisecond)
		if read() {
			t.Errorf("%+v: the replica answers before the leader was asked", positions)
		}
		w.run(100 * time.Millisecond)
		if !read() {
			t.Errorf("%+v: the replica does not answer although the leader has", positions)
		}
	}
	if err := n.Core().AdoptSession([]byte("x")); err == nil {
		t.Error("any text is accepted")
	}
}

// A node that has led a tablet since its start, and loses all others, goes on to answer session reads like any other replica.
func TestFormerLeaderAnswersSessionReads(t *testing.T) {
	w := newRing(t, 1410, 3)
	w.must(w.Leader(0), "SET", key(0), "v")
	alone := w.Leader(0)
	for _, n := range w.nodes {
		if n != alone {
			n.Kill()
		}
	}
	w.run(3 * time.Second)
	if c := alone.AskAt(request.Level{Kind: request.Session}, "GET", key(0)); !c.OK() || !c.Direct() {
		t.Errorf("GET: %q", c.Reply())
	}
}
