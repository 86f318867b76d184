package membership

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/redis/acl"
)

// A node accepts the members that its registry lists, by their keys, and new nodes with a join token (package
// jointoken). Each side introduces itself with its token, if it has one. The acceptor also answers the introduction of
// the dialler if it knows that token, which proves to a new node that the cluster is the right one.
//
// Nodes that create a cluster together are in no registry yet. They recognise each other by the token that all of them
// were given. A node that knows no connected member, because it was away while all of them were replaced, is in the
// same position as a new one: it needs a join token, and believes only nodes that know this token.

// Contact is a node that has proved its key on a new connection.
type Contact struct {
	Node    ident.NodeID
	Cluster ident.ClusterID
	// Dialled is true if this node opened the connection.
	Dialled bool
	// Expected is the node that the dialler expects at the address, or zero.
	Expected ident.NodeID
	// Binding identifies the connection.
	Binding []byte
	// Proof is the result of the other node's Prove.
	Proof string
}

// Prove returns this node's proof for a connection: its introduction and, if the other node has dialled, the answer to
// that node's introduction. Both may be missing.
func (m *Membership) Prove(c *Contact) string {
	var proof []byte
	if !m.cfg.Token.IsZero() {
		proof = m.cfg.Token.Introduce(c.Binding, m.self)
	}
	if introduction, _ := splitProof(c.Proof); !c.Dialled {
		if v, ok := m.verifier(introduction); ok {
			proof = append(proof, v.Answer(c.Binding)...)
		}
	}
	return string(proof)
}

// splitProof returns the parts of a proof. A missing or invalid part is refused where it is checked.
func splitProof(proof string) (introduction, answer []byte) {
	if len(proof) < jointoken.IntroductionSize {
		return nil, []byte(proof)
	}
	return []byte(proof[:jointoken.IntroductionSize]), []byte(proof[jointoken.IntroductionSize:])
}

// verifier returns the join token in an introduction if it is valid.
func (m *Membership) verifier(introduction []byte) (jointoken.Verifier, bool) {
	key := jointoken.KeyOf(introduction)
	if reg := m.Registry(); reg != nil {
		t, ok := reg.JoinToken(key)
		return t.Verifier, ok
	}
	own := m.cfg.Token.Verifier()
	return own, !m.cfg.Token.IsZero() && own.Key.Equal(key)
}

// AsksForToken reports whether a node that is no member needs a join token: by Config.AsksForToken, or because the clients of the
// cluster have to log in. A member reads and changes all keys.
func (m *Membership) AsksForToken() bool {
	reg := m.Registry()
	if m.cfg.AsksForToken || reg == nil {
		return m.cfg.AsksForToken
	}
	if user := reg.Users().Of(acl.Default); user.Revision != 0 {
		return !user.IsOpen()
	}
	return reg.Parameters()["requirepass"] != "" // in format 1
}

// CheckContact returns nil if a node has proved that it may connect. Otherwise it must not get an answer.
func (m *Membership) CheckContact(c *Contact) error {
	if m.IsMember(c.Node) || !m.AsksForToken() {
		return nil
	}
	introduction, _ := splitProof(c.Proof)
	v, known := m.verifier(introduction)
	switch {
	case known && v.Introduced(c.Binding, c.Node, introduction):
	case !c.Dialled && m.hasRemoved(c.Node):
		return nil // CheckPeer refuses it with the reason, so that it stops
	case !c.Dialled && !c.Expected.IsZero() && c.Expected != m.self:
		return fmt.Errorf("it is no member, and has no valid join token. It looks for node %s of cluster %s at this address: if this "+
			"machine was that node, it has lost its disk and must join that cluster with a new directory", c.Expected, c.Cluster)
	case !c.Dialled:
		return errors.New("it is no member, and has no valid join token")
	case m.cfg.Token.IsZero():
		return errors.New("this node does not know it as a member, and has no join token to check whether it belongs to the cluster")
	case !m.knowsOwnToken(c):
		return fmt.Errorf("it does not know this node's join token, %s: it belongs to another cluster, or the token has ended", m.cfg.Token)
	case len(m.Others()) > 0 && (c.Cluster.IsZero() || c.Cluster == m.Cluster()):
		return errors.New("it is no member, and has no valid join token") // a removed node can answer, too
	}
	if m.knowsOwnToken(c) {
		m.peer(c.Node).knowsToken = true
	}
	return nil
}

// knowsOwnToken reports whether a node has proved that it knows the join token with which this node was started.
func (m *Membership) knowsOwnToken(c *Contact) bool {
	if m.cfg.Token.IsZero() {
		return false
	}
	v := m.cfg.Token.Verifier()
	introduction, answer := splitProof(c.Proof)
	return v.Introduced(c.Binding, c.Node, introduction) || c.Dialled && v.Answered(c.Binding, answer)
}

// believes reports whether this node accepts a registry from another node. It believes members. If none of them is
// connected, because they may have been replaced while this node was away, it believes a node that knows its join token.
func (m *Membership) believes(id ident.NodeID) bool {
	switch {
	case m.IsMember(id) || m.Registry() == nil:
		return true
	case len(m.Others()) > 0:
		return false
	case !m.AsksForToken():
		return true
	}
	p := m.peers[id]
	return p != nil && p.knowsToken
}

// hasRemoved reports whether the registry records the removal of a node.
func (m *Membership) hasRemoved(id ident.NodeID) bool {
	if m.Registry() == nil {
		return false
	}
	_, removed := m.Registry().Removed(id)
	return removed
}

// removedDetail is the Detail of the Refusal for a removed node.
const removedDetail = "removed"
