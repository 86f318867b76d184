package core

import "github.com/quorddb/quord/internal/base/ident"

// A node takes no turn while it waits for its disk, so it needs help if that takes long. The two methods below may be called during any
// wait for the store, also between two calls of Apply and after Syncs.Anticipate: they use neither the store nor the replicas.

// ExpireRequests ends the requests that have reached their deadline: those of this node's clients, and those that it makes for them.
func (c *Core) ExpireRequests() {
	c.router.Expire()
	c.spread.Expire()
}

// AnnounceStall tells the other members that this node's disk hangs. It calls send for each frame. The caller then closes the
// connections, so that the others elect new leaders, as after the death of this node.
func (c *Core) AnnounceStall(send func(to ident.NodeID, frame []byte)) {
	c.members.AnnounceStall(c.now.Wall)
	c.out.BeforeSync(send)
}
