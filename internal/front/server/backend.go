package server

import (
	"context"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/indexing"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Backend is the node, as seen by the sessions. All methods are safe for concurrent use.
type Backend interface {
	operator.Node
	users.Store

	// Submit starts requests and does not wait for them. Each request ends exactly once, at the latest after the request timeout without progress;
	// then any goroutine calls its Owner, possibly before Submit returns. The requests of one call may execute in any
	// order. The node may use the caller's goroutine for the dry run of a single write.
	//
	// The caller may reuse the slice when Submit has returned. It may reuse a request and its bytes when the request
	// has ended with replies. It must not reuse a request that ended with a Failure, because the node may still read
	// it. The node does not change such a request or end it again.
	Submit(reqs []*request.Request)
	// Now returns the current time on the node's clock, for TryRead. Reading the clock costs as much as a short
	// read, so reads that arrive together share one moment.
	Now() time.Duration
	// TryRead evaluates the reads of r on the calling goroutine if this node can serve them immediately and
	// linearizably. Otherwise it changes nothing and returns false.
	//
	// at is any moment after the reads arrived and after all writes that they must see.
	//
	// TryRead appends one reply per command to r.Replies, which is empty, or sets r.Failure. It may build reply i in
	// the buffer left by an earlier reply, r.Replies[:i+1][i][:0], while i is below the capacity of the slice. It does
	// not call the Owner.
	TryRead(at time.Duration, r *request.Request) bool
	// Slots returns the current tablets of the cluster and their slots. It only loads a pointer.
	Slots() *slot.Map
	// HasReplica reports whether this node has a replica of a tablet that it can read. It takes no lock.
	HasReplica(tablet uint32) bool
	// ExpectReplicaReads is localread.Demand.Note.
	ExpectReplicaReads(lasts func() bool)
	// OutOfMemory reports whether the data exceeds maxmemory, and no keys are evicted. It only loads a flag.
	OutOfMemory() bool
	// Format returns the format of the cluster. It only loads a number.
	Format() format.Number
	// Rules returns how commands on several tablets are executed. It only loads a pointer.
	Rules() pipeline.Rules
	// Spreads reports whether Submit takes Spread requests.
	Spreads() bool
	// Replicas returns the number of replicas that each tablet should have. It only loads a number.
	Replicas() int
	// HintWaits reports whether a hint of this node's clients up to a position (request.Request.Hint) is still to be merged. It only
	// loads a number.
	HintWaits(position uint64) bool
	// SessionToken returns a token for the state that this node's clients may have seen. AdoptSession makes the reads of this node at
	// the level request.Session at least as recent as a token of another node.
	SessionToken() (string, error)
	AdoptSession(token []byte) error
	// Topology returns the nodes to which cluster-aware clients send the commands on each slot.
	Topology() topology.Topology

	// Subscribe tells the other nodes of subscriptions, and returns when they know them, or after pubsub.Patience. It
	// returns an error if there are too many for the node.
	Subscribe(topics []pubsub.Topic) error
	// Unsubscribe tells the other nodes that subscriptions have ended.
	Unsubscribe(topics []pubsub.Topic)
	// Publish sends a message to the other nodes with subscribers, and sets its Patterns. It returns true if the owner
	// will be notified when these nodes have answered, after pubsub.Patience at the latest.
	Publish(p *pubsub.Publication) (waits bool)
	// AskAll asks all other nodes a question, which their Server.Answer answers. It returns the answers that come within a time,
	// by the IDs that their nodes have in the Topology. 0 means ten seconds.
	AskAll(question []byte, within time.Duration) (answers map[string][]byte)

	// SetParameters changes parameters in the registry. When it returns, Server.Configure has adopted them on this node,
	// and on the connected nodes that answer in time.
	SetParameters(ctx context.Context, values map[string]string) error
	// RecordAttempt makes the registry refuse the changes that were checked before an attempt began, or before all tablets reached
	// a role. That is 0 for an attempt.
	RecordAttempt(ctx context.Context, attempt uint32, reached role.Role) error

	// Identity describes this node, for INFO and HELLO. It does not wait for the worker.
	Identity() Identity
	// Metrics returns the node's metrics for INFO. It must be quick and must not wait for other nodes.
	Metrics() NodeMetrics
	// Shards is like Metrics for the node's part of the search indexes.
	Shards() indexing.Report
}

// Identity describes a node.
type Identity struct {
	NodeID string
	// Version is the version of Quord.
	Version string
	// Addr, ClusterAddr, PeerAddr and HTTPAddr are the advertised addresses.
	Addr, ClusterAddr, PeerAddr, HTTPAddr string
	Zone                                  string
	Started                               time.Time
	// Dir is the data directory.
	Dir string
}

// NodeMetrics are the metrics of a node that INFO shows.
type NodeMetrics struct {
	ClusterID string
	// Replicas is the replication factor of the cluster.
	Replicas int
	// Members counts the nodes of the cluster that are up.
	Members int
	// Voters is the smallest number of voters of any tablet, as far as the node knows; 0 means unknown.
	Voters int
	// Leads is the number of tablets that the node leads, Holds the number of its replicas.
	Leads, Holds int
	// StoreBytes is the size of the store, DiskFree the free space of the file system of the data directory. Both are a process.Sample.
	StoreBytes, DiskFree uint64
	// MaxMemory bounds the memory of caches and queues, in bytes; 0 means unknown.
	MaxMemory uint64
	// DataBytes is the size of all keys of the cluster with their values.
	DataBytes uint64
	// ExpiredKeys counts the expired keys that this node has deleted, EvictedKeys the keys that it has evicted.
	ExpiredKeys, EvictedKeys uint64
	// KeysFound and KeysMissed count the keys that the reads of this node's clients have looked up, and that existed or did not.
	KeysFound, KeysMissed uint64
	// Fault is the reason why the node refuses requests; empty while it serves.
	Fault string
}
