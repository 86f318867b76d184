package router

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// newDelaying returns a follower at which the keys that begin with c wait for evictions.
func newDelaying(t *testing.T) *node {
	n := newFollower(t)
	n.cfg.Delays = func(commands []request.Command) bool { return commands[0].Args[1][0] == 'c' }
	return n
}

// Writes to a cache take all numbers, or all bytes. Once they are refused, jobs pass them, and still share an entry.
func TestOthersPassWritesThatWaitForEvictions(t *testing.T) {
	for writes, key := range map[int]string{maxAdmitted: "c", maxAdmittedBytes / maxWeight: strings.Repeat("c", maxWeight)} {
		n := newDelaying(t)
		var waiting []*client
		for range writes {
			waiting = append(waiting, n.enqueue(nil, key))
		}
		refused, _ := n.admitted()
		n.enqueue(nil, "j")
		n.enqueue(nil, "k")
		if len(refused) != writes || n.HasWork() {
			t.Fatalf("%d requests for %d writes; there is room for more: %v", len(refused), writes, n.HasWork())
		}
		for _, m := range refused {
			n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: request.Busy})
		}
		jobs, keys := n.admitted()
		if keys != "j k" {
			t.Fatalf("beside %d waiting writes, the requests are %q", writes, keys)
		}
		n.reply(jobs[0], "J", "K")
		n.cfg.Delays = nil
		n.pass(lastBackoff)
		again, _ := n.admitted()
		for _, m := range again {
			if n.reply(m, "C"); m.Number <= jobs[0].Number {
				t.Fatalf("a write has the number %d, which the tablet may have forgotten", m.Number)
			}
		}
		for _, c := range waiting {
			if c.replies() != "1: [C]" {
				t.Fatalf("a write that has waited has the replies %s", c.replies())
			}
		}
		if route := n.routes[0]; route.backlog.bytes != 0 || len(route.sequence.inFlight) != 0 {
			t.Errorf("%d bytes and %d numbers are left", route.backlog.bytes, len(route.sequence.inFlight))
		}
	}
}

// Under another number it could be executed twice.
func TestAWaitingWriteKeepsItsNumberIfItMayHaveBeenExecuted(t *testing.T) {
	n := newDelaying(t)
	n.enqueue(nil, "c")
	first, _ := n.admitted()
	for _, o := range []request.Outcome{request.Unknown, request.Busy} {
		n.HandleResponse(a, &wire.Response{ID: first[0].ID, Outcome: o})
		delays := n.cfg.Delays
		n.cfg.Delays = nil // the evictions have caught up
		n.pass(lastBackoff)
		n.cfg.Delays = delays
		if m := n.asks(a); m.Number != first[0].Number {
			t.Errorf("after %v, the number %d has become %d", o, first[0].Number, m.Number)
		}
	}
}

// While the keyspace is behind, attempts would use up the numbers, and burden the leader that should evict.
func TestAWaitingWriteIsTriedOnceASecond(t *testing.T) {
	for _, named := range []bool{false, true} {
		n := newDelaying(t)
		c := n.enqueue(func(r *request.Request) { r.Named = named }, "c")
		attempts := 0
		for end := n.now + n.cfg.Timeout + lastBackoff; n.now < end; n.pass(10 * time.Millisecond) {
			sent, _ := n.admitted()
			for _, m := range sent {
				attempts++
				n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: request.Busy})
				if n.pending[m.ID].encoded != nil || len(n.routes[0].sequence.inFlight) != 0 {
					t.Fatalf("named: %v; a waiting write keeps its copy or its number", named)
				}
			}
		}
		if want := int(n.cfg.Timeout / asideRetry); attempts != want {
			t.Errorf("named: %v; %d attempts, want %d", named, attempts, want)
		}
		if c.Failure == nil || c.Failure.Outcome != request.Busy || !strings.Contains(c.Failure.Message, "being evicted") {
			t.Errorf("named: %v; it ends with %v", named, c.Failure)
		}
	}
}
