package membership

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Event is news for the rest of the node, or work that only the rest can do. It is one of the types below.
type Event any

type (
	// Entered says that the node knows its cluster, so that it can open its replicas. It comes once.
	Entered struct{}
	// NodeUp says that a node has connected.
	NodeUp struct{ ID ident.NodeID }
	// NodeDown says that the connection to a node has ended.
	NodeDown struct{ ID ident.NodeID }
	// LookupEnded is the result of Lookup.
	LookupEnded struct{ ring.Result }
	// Change is a change of the registry, to be proposed to the system group. Done gets the result, once.
	Change struct {
		Command registry.Command
		Done    func(error)
	}
	// CreateCluster says that all listed nodes have voted for this node to create the cluster of Config.Bootstrap. The node
	// writes it to disk, and then calls Created.
	CreateCluster struct{}
	// AddressTaken says that members of another cluster know this node's address as one of theirs. Err has the advice for the
	// operator. It comes once.
	AddressTaken struct{ Err error }
	// Stopped says that the process must end: with ErrLeft if it has left its cluster.
	Stopped struct{ Err error }
)
