package membership

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

var testToken = jointoken.Token{7}

// meet lets a node dial another one. It returns the decisions of both; the dialler decides only if it gets an answer.
func meet(dialler, acceptor *Membership) (accepts, dials error) {
	binding := bytes.Repeat([]byte{1}, 32)
	in := Contact{Node: dialler.self, Cluster: dialler.Cluster(), Binding: binding, Proof: dialler.Prove(&Contact{Dialled: true, Binding: binding})}
	if err := acceptor.CheckContact(&in); err != nil {
		return err, nil
	}
	out := Contact{Node: acceptor.self, Cluster: acceptor.Cluster(), Dialled: true, Binding: binding, Proof: acceptor.Prove(&in)}
	return nil, dialler.CheckContact(&out)
}

// closed makes a node ask for tokens, and gives it one.
func closed(n *node, token jointoken.Token) *Membership {
	n.cfg.AsksForToken, n.cfg.Token = true, token
	if n.Membership == nil {
		n.start()
	}
	n.Membership.cfg.AsksForToken, n.Membership.cfg.Token = true, token
	return n.Membership
}

// A stranger that got an answer could read the list of members, and a new node that joined a stranger would hand its
// clients to it.
func TestWhoMayConnect(t *testing.T) {
	w := newWorld(t, 2)
	none := jointoken.Token{}
	reg := w.registry.Clone()
	if err := reg.Apply(registry.Command{AddJoinToken: &registry.AddJoinToken{Verifier: testToken.Verifier()}}, epoch).Err(); err != nil {
		t.Fatal(err)
	}
	member, other := closed(w.nodes[0], testToken), closed(w.nodes[1], testToken)
	member.Adopt(reg)
	with, without, wrong := closed(w.add(), testToken), closed(w.add(), none), closed(w.add(), jointoken.Token{8})
	for name, c := range map[string]struct {
		dialler, acceptor *Membership
		accepts, dials    bool
	}{
		"two members":                       {other, member, true, true},
		"a new node with a token":           {with, member, true, true},
		"one with a token that has ended":   {with, other, false, false}, // the other member does not know it
		"one with another token":            {wrong, member, false, false},
		"one without":                       {without, member, false, false},
		"a member that finds a new node":    {member, with, true, true},
		"one to which the token is unknown": {other, with, true, false},
		"two new nodes with the same token": {closed(w.add(), testToken), with, true, true},
		"two new nodes with different ones": {wrong, with, false, false},
		"two new nodes without tokens":      {closed(w.add(), none), without, false, false},
	} {
		accepts, dials := meet(c.dialler, c.acceptor)
		if accepts == nil != c.accepts || accepts == nil && dials == nil != c.dials {
			t.Errorf("%s: the acceptor says %v, the dialler %v", name, accepts, dials)
		}
	}
	// The members of another cluster may look for a node that has lost its disk. They cannot prove it, but the log says so.
	lost := member.CheckContact(&Contact{Node: ident.NodeID{9}, Expected: ident.NodeID{8}})
	if lost == nil || !strings.Contains(lost.Error(), "looks for node "+ident.NodeID{8}.String()) {
		t.Errorf("a member of another cluster: %v", lost)
	}
	// A node between the two has another connection with each of them.
	binding, elsewhere := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	seen := with.Prove(&Contact{Dialled: true, Binding: binding})
	if member.CheckContact(&Contact{Node: ident.NodeID{9}, Binding: elsewhere, Proof: seen}) == nil {
		t.Error("a member accepts a proof from another connection")
	}
	// A stranger that a new node has dialled can only return the node's own proof.
	if with.CheckContact(&Contact{Node: ident.NodeID{9}, Dialled: true, Binding: binding, Proof: seen}) == nil {
		t.Error("a new node accepts its own proof from a stranger")
	}
	member.cfg.Token = none
	answer := member.Prove(&Contact{Binding: elsewhere, Proof: seen})
	if with.CheckContact(&Contact{Node: ident.NodeID{9}, Dialled: true, Binding: binding, Proof: answer}) == nil {
		t.Error("a new node accepts an answer from another connection")
	}
	// A removed node has the cluster's part of the tokens.
	member.cfg.Token = testToken
	stolen := string(testToken.Verifier().Answer(binding))
	if member.CheckContact(&Contact{Node: ident.NodeID{9}, Dialled: true, Binding: binding, Proof: stolen}) == nil {
		t.Error("a member accepts a node that has no token")
	}
}

// A node that reaches no member believes only a node that knows the join token with which it was started. Its registry
// may still list a token that has ended since.
func TestForgedRegistry(t *testing.T) {
	w := newWorld(t, 3)
	n, stranger := closed(w.nodes[2], jointoken.Token{}), closed(w.add(), testToken)
	reg := w.registry.Clone()
	add := registry.Command{AddJoinToken: &registry.AddJoinToken{Verifier: testToken.Verifier()}}
	if err := reg.Apply(add, epoch).Err(); err != nil {
		t.Fatal(err)
	}
	n.Adopt(reg)
	w.split(w.nodes[2], true)
	forged := reg.Clone()
	if err := forged.Apply(registry.Command{Remove: &registry.Remove{ID: w.nodes[0].id, Force: true}}, epoch).Err(); err != nil {
		t.Fatal(err)
	}
	for _, token := range []jointoken.Token{{}, {8}, testToken} {
		n.cfg.Token = token
		if accepts, _ := meet(stranger, n); accepts != nil {
			t.Fatal(accepts)
		}
		n.PeerUp(stranger.self, stranger.Process(), epoch, true)
		n.Receive(stranger.self, &wire.NodeStatus{Revision: forged.Revision()})
		n.Receive(stranger.self, &wire.Registry{Encoded: forged.Encode()})
		if believed := n.Registry().Revision() == forged.Revision(); believed != (token == testToken) {
			t.Errorf("a node with the token %s believes a node with the token %s: %v", token, testToken, believed)
		}
		n.PeerDown(stranger.self)
	}
}

// A node that was removed while it was away ends when it reaches a member, although it has no token.
func TestRemovedNodeIsTold(t *testing.T) {
	w := newWorld(t, 3)
	gone, member := closed(w.nodes[2], jointoken.Token{}), closed(w.nodes[0], jointoken.Token{})
	reg := w.registry.Clone()
	if err := reg.Apply(registry.Command{Remove: &registry.Remove{ID: gone.self, Force: true}}, epoch).Err(); err != nil {
		t.Fatal(err)
	}
	w.nodes[2].stop()
	member.Adopt(reg)
	w.nodes[2].start()
	gone = closed(w.nodes[2], jointoken.Token{})
	if accepts, dials := meet(gone, member); accepts != nil || dials != nil {
		t.Fatalf("it gets no answer: %v, %v", accepts, dials)
	}
	refusal, ok := member.CheckPeer(gone.self, gone.Cluster(), gone.Process()).(*Refusal)
	if !ok {
		t.Fatal("it may connect")
	}
	if member.NodeExpected(gone.self, ident.ClusterID{9}, ident.NodeID{9}); member.WrongCluster() != nil {
		t.Error("a removed node makes a member doubt its cluster")
	}
	gone.RefusedBy(ident.NodeID{9}, refusal.Detail())
	if gone.phase == phaseRemoved {
		t.Error("it believes a stranger")
	}
	gone.RefusedBy(member.self, refusal.Detail())
	if gone.phase != phaseRemoved {
		t.Error("it goes on")
	}
}
