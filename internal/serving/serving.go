// Package serving holds what the services in the packages below it have in common: the node that they run on, the events that it
// passes to all of them, and the table of their calls to other nodes.
//
// Concurrency: One goroutine uses a Host, its services and their Calls. The package is pure.
package serving

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/router"
)

// System is the tablet number of the system group, whose state is the registry.
const System = uint32(1<<32 - 1)

// ErrNoRing refuses a question about the cluster.
var ErrNoRing = errors.New("this node is not in the ring yet")

// Moment is one moment, on the monotonic clock and on the wall clock.
type Moment struct {
	Mono time.Duration // since an arbitrary origin; includes time in which the machine was suspended
	Wall int64         // milliseconds since 1970
	// Fraction is the part of the wall clock's time below one millisecond.
	Fraction time.Duration
	// Synced is true if the kernel reports the wall clock as synchronised.
	Synced bool
}

// Host is the node as every service sees it. A service with further needs declares an interface in its own package.
type Host struct {
	Self ident.NodeID
	// Boot is the number of this process among those of the node.
	Boot uint64
	// Now is the time of the present event. All services read it here, so a new time costs the same however many there are.
	Now     time.Duration
	Clock   *Moment // the same time, with the wall clock
	DiskLow bool    // the disk is almost full
	Random  *rand.Rand
	Long    *statemachine.LongValues
	Router  *router.Router
	Out     *wire.Outbox
	Log     *eventlog.Log
	Members *membership.Membership
	Links   *links.Table
	// Slots returns the tablets and the layout that the node knows, or nil.
	Slots func() *slot.Map
	// Replica returns this node's replica of a tablet, or nil. Touch adds it to the next turn.
	Replica func(t uint32) *tablet.Group
	Touch   func(t uint32)
	// Submit starts a request like one of a client.
	Submit func(*request.Request)
	// Change proposes a command to the registry, and calls done once.
	Change func(c registry.Command, done func(error))
	// Placement returns the targets of the tablets by the present registry, or nil.
	Placement func() *placement.Map
	// Background calls work on any goroutine, and then done on that of the services.
	Background func(work, done func())
}

// Live reports whether a node is connected.
func (h *Host) Live(node ident.NodeID) bool { return h.Members.Live(node) }

// HasMajority reports whether a majority of a group's voters is connected.
func (h *Host) HasMajority(g *tablet.Group) bool {
	return g.Descriptor().Majority(func(r tablet.Replica) bool { return h.Members.Live(r.Node) })
}

// Answers reports whether a replica leads, and can serve clients. A quiescent leader that has lost its majority keeps its role, but it
// refuses every request.
func (h *Host) Answers(g *tablet.Group) bool { return g.Serving() && !g.Stuck() && h.HasMajority(g) }

// Rank is this node's position among the connected voters of a group. It staggers their election campaigns.
func (h *Host) Rank(g *tablet.Group) int {
	rank := 0
	for _, r := range g.Succession() {
		if r.Node == h.Self {
			return rank
		}
		if h.Members.Live(r.Node) {
			rank++
		}
	}
	return rank
}

// LeadsSystem reports whether the node leads the system group, and can serve it.
func (h *Host) LeadsSystem() bool {
	g := h.Replica(System)
	return g != nil && g.Serving()
}

// Service is a feature with timers or messages of its own.
type Service interface {
	// Tick does the periodic work that is due, and Next returns when there is some, or tablet.Never.
	Tick()
	Next() time.Duration
	// NodeDown handles the end of the connection to a node.
	NodeDown(ident.NodeID)
	// Receive handles a message of a member, and ignores those for other services.
	Receive(from ident.NodeID, m any)
}

// Passive is embedded by a Service that has no use for some of the events.
type Passive struct{}

// Tick implements Service.
func (Passive) Tick() {}

// NodeDown implements Service.
func (Passive) NodeDown(ident.NodeID) {}

// Receive implements Service.
func (Passive) Receive(ident.NodeID, any) {}
