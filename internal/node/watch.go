package node

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
)

// In a large cluster the transport pings only some connections. The membership chooses them; this file passes on the news of each
// to the other.

// send sends a frame of the core.
func (w *worker) send(to ident.NodeID, frame []byte) error {
	if wire.IsBackground(frame) {
		return w.net.SendBackground(to, frame)
	}
	return w.net.SendIn(wire.LaneOf(frame), to, frame)
}

// linkTo implements membership.Config.Link.
func (n *Node) linkTo(id ident.NodeID) links.Link {
	if n.net == nil { // the core is made first
		return links.Link{}
	}
	return n.net.Link(id)
}

// adoptWatch tells the transport which connections need pings.
func (w *worker) adoptWatch() {
	wish := w.core.Membership().TakeWatch()
	if wish.Changed {
		w.net.SetDistant(wish.Distant)
	}
	for _, id := range wish.Suspects {
		w.net.Suspect(id)
	}
	if wish.ProbeAll {
		w.net.ProbeAll()
	}
}

// late implements peer.Config.Late.
func (l peerHandler) late(id ident.NodeID) {
	l.worker.inbox.call(func(c *core.Core) {
		if c != nil {
			c.Membership().PeerLate(id)
		}
	})
}

// watchAll implements peer.Config.WatchAll. Clients with caches rely on messages from all leaders, and have to learn soon that
// some may be lost.
func (l peerHandler) watchAll() bool {
	s := l.publisher.server()
	return s != nil && s.HasCaches()
}
