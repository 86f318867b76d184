package node

import (
	"context"
	"errors"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/operator"
)

// propose has the system group apply a change.
//
// Only tablets know whether an attempt is superseded, and this node may stall after their answer. So such a change names the attempt that
// the registry had before the question, and is refused if any other one has begun since. An attempt reaches the tablets first.
func (b *backend) propose(ctx context.Context, change registry.Command) error {
	w, fence := b.node.worker, operator.Fence(ctx)
	for {
		if fence != nil {
			latest, err := ask(ctx, w, func(c *core.Core, done func(string, error)) {
				done(c.Membership().Registry().Parameters()[registry.LatestAttempt], nil)
			})
			if err == nil {
				err = fence()
			}
			if err != nil {
				return err
			}
			change.IfAttempt = &latest
		}
		_, err := ask(ctx, w, func(c *core.Core, done func(struct{}, error)) {
			c.Change(change, func(err error) { done(struct{}{}, err) })
		})
		if !errors.Is(err, registry.ErrAttempt) {
			return err
		}
		time.Sleep(tickEvery) // until this node's copy has the new attempt; ask ends with ctx
	}
}
