package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
)

// SetWeight implements server.Backend. It chooses the tokens on the caller's goroutine, because that takes long in a large cluster.
func (b *backend) SetWeight(ctx context.Context, node string, weight float64, dryRun bool) (string, error) {
	reg, err := ask(ctx, b.node.worker, func(c *core.Core, done func(*registry.Registry, error)) {
		if r := c.Membership().Registry(); r != nil {
			done(r.Clone(), nil)
		} else {
			done(nil, errors.New("this node is in no cluster"))
		}
	})
	if err != nil {
		return "", err
	}
	if err := format.Number(reg.Settings().Format).Require(format.FullDisks, "weight"); err != nil {
		return "", err
	}
	m, err := reg.Find(node)
	if err != nil {
		return "", err
	}
	set, err := reg.ChooseWeight(&m, b.node.cfg.Tokens, weight)
	if err != nil {
		return "", err
	}
	change, next := registry.Command{SetWeight: set}, reg.Clone()
	if err := next.Apply(change, 0).Err(); err != nil {
		return "", err
	}
	effect, err := describeShare(reg, next, m.ID)
	if err != nil {
		return "", err
	}
	if len(set.Tokens) == placement.MinTokens {
		effect += fmt.Sprintf(". No node has fewer than these %d tokens, so a lower weight changes nothing", placement.MinTokens)
	}
	gets := "would get"
	if !dryRun {
		gets, err = "gets", b.change(ctx, change, func(r *registry.Registry) bool { return r.Revision() >= next.Revision() })
	}
	return fmt.Sprintf("node %s %s the weight %v instead of %v, and %s", m.ID.Short(), gets, weight, m.Weight, effect), err
}

// describeShare compares the replicas of a member in two registries, and counts the copies between all members.
func describeShare(old, next *registry.Registry, id ident.NodeID) (string, error) {
	stays := func(m *registry.Member) bool { return m.State != registry.Leaving }
	before, err := old.Place(stays)
	if err != nil {
		return "", err
	}
	after, err := next.Place(stays)
	if err != nil {
		return "", err
	}
	copies := 0
	for t := range old.Slots().Tablets() {
		had := before.Targets(t)
		copies += len(slices.DeleteFunc(after.Targets(t), func(n ident.NodeID) bool { return slices.Contains(had, n) }))
	}
	return fmt.Sprintf("%d of the tablets instead of %d; replicas to copy: %d", after.Load(id).Holds, before.Load(id).Holds, copies), nil
}
