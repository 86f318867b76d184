package node

import (
	"cmp"
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/serving/layouts"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Policies implements server.Backend.
func (b *backend) Policies() policy.Policies { return b.node.worker.core.Policies() }

// Format implements server.Backend.
func (b *backend) Format() format.Number { return b.node.worker.core.Format() }

// Rules implements server.Backend.
func (b *backend) Rules() pipeline.Rules { return b.node.worker.core.Rules() }

// Spreads implements server.Backend.
func (b *backend) Spreads() bool { return b.node.worker.core.Spreads() }

// Replicas implements server.Backend.
func (b *backend) Replicas() int { return b.node.worker.core.Replicas() }

// checkPolicy returns the promise of a change of the policies, or "" if it changes nothing.
func (b *backend) checkPolicy(ctx context.Context, change operator.KeyspaceChange) (string, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(string, error)) {
		r := c.Membership().Registry()
		next, err := r.Policies().Changed(change.Change, r.Settings().Replicas)
		var layout *slot.Layout
		if err == nil {
			layout, err = plannedLayout(r, next, change)
		}
		if err == nil {
			err = next.CheckLedgers(r.Layout())
		}
		switch {
		case err != nil || next.Equal(r.Policies()):
			done("", err)
		case !next.Of(change.Keyspace).Sets():
			done(fmt.Sprintf("%s: no policies for reads and writes", change.Keyspace), nil)
		default:
			done(fmt.Sprintf("%s: %s", change.Keyspace, layouts.Promise(r, layout, next, change.Keyspace)), nil)
		}
	})
}

// changePolicy changes policies, and returns when the connected nodes know them.
func (b *backend) changePolicy(ctx context.Context, change policy.Change) error {
	return b.change(ctx, registry.Command{ChangePolicy: &change}, func(r *registry.Registry) bool {
		return r.Policies().With(change).Equal(r.Policies())
	})
}

// ExpectReplicaReads implements server.Backend.
func (b *backend) ExpectReplicaReads(lasts func() bool) {
	core.ExpectReplicaReads(b.node.worker.core, lasts)
}

// SessionToken implements server.Backend.
func (b *backend) SessionToken() (token string, err error) {
	err = b.node.worker.await(b.node.ctx, func(c *core.Core) { token = c.SessionToken() }, false)
	return token, err
}

// AdoptSession implements server.Backend.
func (b *backend) AdoptSession(token []byte) error {
	var err error
	stuck := b.node.worker.await(b.node.ctx, func(c *core.Core) { err = c.AdoptSession(token) }, false)
	return cmp.Or(stuck, err)
}
