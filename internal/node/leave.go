package node

import (
	"sync/atomic"
	"time"
)

// removeWithin is how long a leaving node keeps its clients away while the cluster records that it has left.
const removeWithin = 10 * time.Second

// dismissAgain is how long it then serves them, before it tries again.
const dismissAgain = time.Minute

// dismissal is the end of the clients' work at a node that leaves. The other nodes answer no requests of a former member, so the running ones
// have to finish before.
type dismissal struct {
	begun, done atomic.Bool
}

// dismissClients implements membership.Config.DismissClients.
func (n *Node) dismissClients() bool {
	s, d := n.server.Load(), &n.dismissal
	if s == nil {
		return true
	}
	if d.begun.CompareAndSwap(false, true) {
		n.spawn(func() {
			admit := s.DismissClients()
			d.done.Store(true)
			select {
			case <-n.worker.done:
			case <-time.After(removeWithin): // the system group may lack a majority for long
				d.done.Store(false)
				admit()
				time.AfterFunc(dismissAgain, func() { d.begun.Store(false) })
			}
		})
	}
	return d.done.Load()
}
