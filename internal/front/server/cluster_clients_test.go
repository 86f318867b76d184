package server

import (
	"math"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// BullMQ finds its workers in CLIENT LIST. An id from that list must never kill another client, also one from before the raise.
func TestClientListShowsTheNamedClientsOfOtherNodes(t *testing.T) {
	ownNode, peerNode := newFakeNode(t, 1), newFakeNode(t, 1)
	ownNode.format, peerNode.format = format.ClusterClients.Since-1, format.ClusterClients.Since-1
	peer := newTestServer(t, Config{NodeID: "peer"}, peerNode)
	ownNode.peer = peer.Server
	own := newTestServer(t, Config{}, ownNode)
	own.SetMember(1, 3)
	peer.SetMember(maxNumber, 3)
	c := own.dial()
	peer.dial().want(`"OK"`, "CLIENT", "SETNAME", "early")
	wantList := func(want string, filter ...string) {
		t.Helper()
		var got []string
		for _, m := range regexp.MustCompile(`id=(\d+) .*? name=(\w*) .*? capa=( node=\w+)?`).FindAllStringSubmatch(c.do(append([]string{"CLIENT", "LIST"}, filter...)...), -1) {
			got = append(got, m[1]+" "+m[2]+m[3])
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("CLIENT LIST %s has %q, want %s", filter, got, want)
		}
	}
	wantList("1 ")

	ownNode.raised.Store(true)
	peerNode.raised.Store(true)
	peer.dial().want("(integer) 9007194959773698", "CLIENT", "ID") // it has no name
	peer.dial().want(`"OK"`, "CLIENT", "SETNAME", "late")
	wantList("1 ; 9007194959773697 early node=peer; 9007194959773699 late node=peer")
	wantList("9007194959773699 late node=peer", "NAME", "late")
	c.want("(integer) 0", "CLIENT", "KILL", "ID", "9007194959773697", "SKIPME", "no", "NOT-NAME", "early")
	c.want(`"OK"`, "CONFIG", "SET", "clients", "own")
	wantList("1 ")

	if lines := peer.namedClients(500); strings.Count(string(lines), "node=peer") != 1 {
		t.Errorf("500 bytes of room have %q", lines)
	}
	peer.mu.Lock()
	peer.lastCount = math.MaxUint32
	peer.mu.Unlock()
	peer.dial().want("(integer) 9007194959773700", "CLIENT", "ID")
}

// Behind a load balancer, a program ends the wait of its worker through any node.
func TestAnIDReachesItsNode(t *testing.T) {
	ownNode := newFakeNode(t, 1)
	peer := newTestServer(t, Config{}, newFakeNode(t, 1))
	ownNode.peer = peer.Server
	own := newTestServer(t, Config{}, ownNode)
	own.SetMember(1, 3)
	peer.SetMember(2, 3)
	c, worker := own.dial(), peer.dial()
	worker.do("CLIENT", "SETNAME", "worker")
	id := strings.TrimPrefix(worker.do("CLIENT", "ID"), "(integer) ")
	c.want("(integer) 0", "CLIENT", "UNBLOCK", id)
	worker.send([]byte("BLPOP q 0\r\n"))
	peer.waitForBlocked(1)
	c.want("(integer) 1", "CLIENT", "UNBLOCK", id, "ERROR")
	worker.told("(error) UNBLOCKED client unblocked via CLIENT UNBLOCK")
	c.want("(integer) 0", "CLIENT", "KILL", "NAME", "worker")
	c.want("(integer) 0", "CLIENT", "KILL", "ID", "1", "12884901889") // the same count without a node, and at a third one
	c.want("(integer) 1", "CLIENT", "KILL", "ID", id, id, "SKIPME", "no")
	waitFor(t, func() bool { return len(peer.all()) == 0 })

	for reply, form := range map[string][]string{`"OK"`: {"CLIENT", "KILL"}, "(integer) 1": {"CLIENT", "KILL", "ADDR"}} {
		worker = peer.dial()
		worker.do("PING")
		addr := worker.conn.LocalAddr().String()
		c.want("(integer) 0", "CLIENT", "KILL", "ADDR", addr) // CLIENT LIST does not show it
		worker.do("CLIENT", "SETNAME", "worker")
		c.want(reply, append(form, addr)...)
		waitFor(t, func() bool { return len(peer.all()) == 0 })
	}
	c.want(`"PONG"`, "PING")
}

// After a stolen password, one CLIENT KILL USER ends the sessions of the thief at all nodes.
func TestKillingAUserReachesAllNodes(t *testing.T) {
	ownNode := newFakeNode(t, 1)
	peer := newTestServer(t, Config{}, newFakeNode(t, 1))
	ownNode.peer = peer.Server
	own := newTestServer(t, Config{}, ownNode)
	own.SetMember(1, 2)
	peer.SetMember(2, 2)
	c, bystander := own.dial(), peer.dial()
	c.set("app", "on nopass +@all")
	bystander.set("app", "on nopass +@all")
	thieves := []*client{own.as("app"), peer.as("app"), peer.as("app")}
	c.want("(integer) 0", "CLIENT", "KILL", "USER", "app", "TYPE", "pubsub")
	c.want("(integer) 3", "CLIENT", "KILL", "USER", "app")
	for _, thief := range thieves {
		thief.closed()
	}
	c.want("(integer) 0", "CLIENT", "KILL", "NOT-USER", "app")
	bystander.want(`"PONG"`, "PING")
}
