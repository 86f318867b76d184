package target

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// reachTimeout bounds the wait for a member that a copy can do without.
const reachTimeout = 2 * time.Second

// Routes leads straight to each member, so that the data of a copy need not pass through one node. Any goroutine may use it.
type Routes struct {
	origin *Quord // never connects
	addrs  map[string]func() string
}

// Routes returns the routes to the members of a ring. Each is tried at its first use.
func (q *Quord) Routes(ctx context.Context, ring *admin.Ring) *Routes {
	r := &Routes{origin: q.Another(), addrs: map[string]func() string{}}
	for _, n := range ring.Nodes {
		r.addrs[n.ID] = sync.OnceValue(func() string {
			limited, cancel := context.WithTimeout(ctx, reachTimeout)
			defer cancel()
			if r.origin.answersAt(limited, n.Addr) {
				return n.Addr
			}
			return ""
		})
	}
	return r
}

// Addr returns the address of the member with an id. It returns "" if that does not lead there from here, as behind a tunnel.
func (r *Routes) Addr(id string) string {
	if addr := r.addrs[id]; addr != nil {
		return addr()
	}
	return ""
}

// Connect returns a connection that begins at the member with an id, or else at the node of the first connection.
func (r *Routes) Connect(id string) *Quord {
	q := r.origin.Another()
	if addr := r.Addr(id); addr != "" {
		q.addrs = append([]string{addr}, slices.DeleteFunc(q.addrs, func(other string) bool { return other == addr })...)
	}
	return q
}
