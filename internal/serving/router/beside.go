package router

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// Package spread sends reads beside the router. It reports what the router would have learned from them.

// CountRequest adds a request to Sent.
func (r *Router) CountRequest() { r.sent++ }

// CountLookups adds to Lookups.
func (r *Router) CountLookups(l wire.Lookups) { r.lookups.Add(l) }

// Answered handles the answer of a leader on another node to a read; see Tablets.Acknowledged.
func (r *Router) Answered(t uint32, applied uint64, begun time.Duration) {
	r.tablets.Acknowledged(t, applied, begun)
}

// Doubt handles a node that has not answered for a tablet in time.
func (r *Router) Doubt(t uint32, node ident.NodeID) { r.routes[t].drop(node) }
