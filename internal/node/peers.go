package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/peer"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
)

// peerHandler passes the events of connections to the worker, and to the publisher.
type peerHandler struct {
	worker    *worker
	publisher *publisher
}

// Connected implements peer.Handler.
func (l peerHandler) Connected(p peer.Peer) {
	h := p.Hello
	l.publisher.do(func(h *pubsub.Hub) { h.Connected(p.ID) })
	l.publisher.linked()
	l.worker.inbox.call(func(c *core.Core) {
		if c != nil {
			c.Membership().PeerUp(p.ID, processOf(&h), h.WallMillis, !h.Cluster.IsZero())
			// Its join token may have ended since the check: connectMembers closes only the connections of that moment.
			if c.Membership().CheckContact(contactOf(&p)) != nil {
				l.worker.removed[p.ID] = monotonic() + closeAfter
			}
		}
	})
}

// Disconnected implements peer.Handler.
func (l peerHandler) Disconnected(id ident.NodeID, _ error) {
	l.publisher.do(func(h *pubsub.Hub) { h.Disconnected(id) })
	l.publisher.linked()
	l.worker.inbox.call(func(c *core.Core) {
		if c != nil {
			c.Membership().PeerDown(id)
		}
	})
}

// Receive implements peer.Handler.
func (l peerHandler) Receive(from ident.NodeID, frame []byte) {
	if pubsub.IsFrame(frame) {
		l.publisher.receive(from, frame)
		return
	}
	l.worker.inbox.frame(from, frame)
}

// Refused implements peer.Handler. The transport has logged the refusal. The core gets the detail that the other node
// has sent for this one.
func (l peerHandler) Refused(_ string, id ident.NodeID, reason error) {
	r, ok := errors.AsType[*peer.RefusedError](reason)
	if !ok || r.Detail == "" {
		return
	}
	l.worker.inbox.call(func(c *core.Core) {
		if c != nil {
			c.Membership().RefusedBy(id, r.Detail)
		}
	})
}

func processOf(h *peer.Hello) membership.Process {
	return membership.Process{Boot: h.Boot, SyncedAtStart: h.SyncedAtStart, Synced: h.Synced}
}

// contactOf describes a node in a handshake to the membership.
func contactOf(p *peer.Peer) *membership.Contact {
	h := &p.Hello
	return &membership.Contact{Node: p.ID, Cluster: h.Cluster, Dialled: p.Dialled, Expected: h.Expected, Binding: p.Binding, Proof: h.Proof}
}

// hello returns the data that this node sends about itself in a handshake.
func (l peerHandler) hello(to *peer.Peer, address string, boot uint64) peer.Hello {
	h := peer.Hello{Boot: boot, Address: address}
	l.worker.do(context.Background(), func(c *core.Core) {
		p := c.Membership().Process()
		h.Cluster, h.SyncedAtStart, h.Synced = c.Membership().Cluster(), p.SyncedAtStart, p.Synced
		h.WallMillis, h.Proof = wall().UnixMilli(), c.Membership().Prove(contactOf(to))
	})
	return h
}

// check accepts or refuses a node that has proved its identity.
func (l peerHandler) check(p *peer.Peer) error {
	h, err := &p.Hello, errors.New("this node is stopping")
	l.worker.do(context.Background(), func(c *core.Core) {
		m := c.Membership()
		if err = m.CheckContact(contactOf(p)); err != nil {
			err = fmt.Errorf("%w: %w", peer.ErrStranger, err)
			return
		}
		m.NodeExpected(p.ID, h.Cluster, h.Expected)
		err = m.CheckPeer(p.ID, h.Cluster, processOf(h))
	})
	return err
}

// withHint adds a hint to the error of dialling an address in --join. The most likely mistakes are a join token that
// has ended, and the address for clients or for HTTP.
func (n *Node) withHint(addr string, err error) error {
	switch {
	case errors.Is(err, peer.ErrStranger) && !n.cfg.Token.IsZero():
		return fmt.Errorf("%w; this node's join token is %s: `quord token list` at a member shows the valid ones", err, n.cfg.Token)
	case errors.Is(err, peer.ErrStranger):
		return fmt.Errorf("%w; a cluster with a password wants a join token: give --token-file with one of `quord token new`", err)
	case !mayBeWrongAddress(err):
		return err
	}
	return fmt.Errorf("%w; --join wants peer addresses (--peer-addr, by default the port of --addr plus 10000): "+
		"%s may be the address for clients or for HTTP", err, addr)
}

// mayBeWrongAddress reports whether the error of dialling fits a server that is no node's peer address. A Redis server
// may answer a TLS handshake with an error, or with silence.
func mayBeWrongAddress(err error) bool {
	return errors.Is(err, peer.ErrNotQuord) || errors.Is(err, peer.ErrNoAnswer)
}

const (
	seedEvery = 300 * time.Millisecond
	waitEvery = 5 * time.Second
	// lookEvery is the interval at which a member checks whether the other addresses in --join belong to another
	// cluster.
	lookEvery = 10 * time.Second
)

// findMembers dials the addresses in --join until the node is a member and part of the ring. So the node finds its
// cluster even if all addresses that it knew have changed. Afterwards it continues more slowly with the addresses that
// do not belong to members.
func (n *Node) findMembers() {
	told, mistaken := time.Now(), false
	for n.ctx.Err() == nil && len(n.cfg.Join) > 0 {
		ready := n.joined() == nil
		var last error
		for _, a := range n.cfg.Join {
			if ready && n.isMember(a) {
				continue
			}
			found, err := n.net.DialSeed(n.ctx, a)
			n.worker.inbox.call(func(c *core.Core) {
				switch {
				case c == nil:
				case errors.Is(err, peer.ErrSelf):
					c.Membership().JoinResult(a, n.self, nil)
				default:
					c.Membership().JoinResult(a, found.ID, err)
					c.Membership().JoinRefused(a, errors.Is(err, peer.ErrStranger))
				}
			})
			if err != nil && !errors.Is(err, peer.ErrSelf) && !errors.Is(err, peer.ErrConnecting) {
				last = n.withHint(a, err)
			}
		}
		if mistake := mayBeWrongAddress(last); !ready && last != nil && (time.Since(told) > waitEvery || mistake && !mistaken) {
			told, mistaken = time.Now(), mistake
			n.log.Info("waiting for a member of the cluster to answer", "join", n.cfg.Join, "last_error", last)
		}
		pause := seedEvery
		if ready {
			pause = lookEvery
		}
		select {
		case <-n.ctx.Done():
		case <-time.After(pause):
		}
	}
}

// isMember reports whether a member of the cluster has this peer address.
func (n *Node) isMember(addr string) (is bool) {
	n.worker.do(n.ctx, func(c *core.Core) {
		is = slices.ContainsFunc(c.Membership().Registry().Members(), func(m registry.Member) bool { return m.Addresses.Peer == addr })
	})
	return is
}
