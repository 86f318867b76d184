package operator

import (
	"context"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/jointoken"
	"github.com/quorddb/quord/internal/cluster/policy"
)

// Node is the node, as seen by the commands of operators. All methods are safe for concurrent use.
type Node interface {
	BackupNode
	LedgerNode

	// Policies returns the policies of the keyspaces. It only loads a pointer.
	Policies() policy.Policies

	// Lookup finds the replicas of key. mode is "iterative" or "recursive".
	Lookup(ctx context.Context, database uint8, key []byte, mode string) (admin.Lookup, error)
	Ring(ctx context.Context) (admin.Ring, error)
	// Tablets describes all tablets for operators. It asks the other nodes, which takes up to two seconds if one is silent.
	Tablets(ctx context.Context) ([]admin.Tablet, error)
	Status(ctx context.Context) (admin.Status, error)
	// ListIndexes completes a part of the status. It asks the other nodes, which takes up to a second if one is silent.
	ListIndexes(ctx context.Context, s *admin.Search)
	// Leave moves all replicas of this node to other nodes and returns when that is done. The node must not stop
	// before. Any goroutine may call progress.
	Leave(ctx context.Context, progress func(done, total int64)) error
	// FilledByLeave describes the disks that would be full after Leave, or returns "". It asks the other nodes, like Tablets.
	FilledByLeave(ctx context.Context) (string, error)
	// Remove removes a dead node from the cluster for good. It returns a sentence about the effect.
	Remove(ctx context.Context, wish Removal) (string, error)
	// Split splits a tablet in two, and returns when that is done or refused, however long it takes.
	Split(ctx context.Context, tablet uint32, dryRun bool) (admin.Split, error)
	// Recover restarts a tablet that has lost its majority from this node's replica alone.
	Recover(ctx context.Context, tablet uint32, dryRun bool) (admin.Restart, error)
	Keyspaces(ctx context.Context) (admin.Keyspaces, error)
	// ChangeKeyspace changes the policies of a keyspace, and returns when all nodes know them. To keep the keys together, or no
	// longer, all tablets have to be asked and the keys moved, however long it takes. It returns sentences about the effect, or an
	// error if keys cannot move.
	ChangeKeyspace(ctx context.Context, change KeyspaceChange) (string, error)
	JoinTokens(ctx context.Context) (admin.JoinTokens, error)
	// AddJoinToken makes the cluster accept a join token, for a time and a number of nodes; 0 means no limit.
	AddJoinToken(ctx context.Context, v jointoken.Verifier, ttl time.Duration, uses int) error
	// RevokeJoinToken ends a join token, which is given by its id or a prefix of it. It returns the id.
	RevokeJoinToken(ctx context.Context, id string) (string, error)
	// Authorities takes a step of a rotation, and returns the certificate authorities after it, without their keys.
	Authorities(ctx context.Context, step Rotation) (admin.Authorities, error)

	// SetWeight gives a weight to the member whose id begins with node, and returns a sentence about the effect.
	SetWeight(ctx context.Context, node string, weight float64, dryRun bool) (string, error)
	// ChangeSettings changes settings of the cluster, and returns when this node has adopted them.
	ChangeSettings(ctx context.Context, s Settings) error
}

// Settings are the settings of the cluster that can change while it runs. Zero means no change.
type Settings struct {
	Replicas     int           // of each tablet
	ReplaceAfter time.Duration // after which the replicas of an unreachable node are copied to other nodes
	Format       uint32        // see package format

	SplitMultiKey, OrderedPipelines, NeverSplit *bool   // see registry.Settings
	IndependentPipelines, UnorderedPipelines    bool    // see registry.ChangeSettings
	LeaderZones                                 *string // likewise
}

// Removal describes how to remove a dead node.
type Removal struct {
	// Node is the identifier of the dead node, or a prefix of it.
	Node string
	// Replace gives the tokens of the dead node to the node that executes the command.
	Replace bool
	// Force removes the node even if tablets have no leader or lose their majority by it.
	Force bool
	// DryRun only reports the effect.
	DryRun bool
}
