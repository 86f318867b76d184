package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/serving/mover"
)

// moveKeys is changeTogether in a format in which keys move. It returns when they have. The opposite of the move that is under way cancels it.
func (b *backend) moveKeys(ctx context.Context, change operator.KeyspaceChange) (string, error) {
	r, err := b.registry(ctx)
	if err != nil {
		return "", err
	}
	l := r.Layout()
	if l.IsMoving() && fulfils(l, change) != fulfils(l.Arrived(), change) {
		return b.followMove(ctx, change, l)
	}
	if r, err = b.awaitLayout(ctx, 0); err != nil || fulfils(r.Layout(), change) {
		return "", err
	}
	l = r.Layout()
	begin := registry.BeginMove{Version: l.Number(), Release: released(l, change)}
	if change.Together {
		begin.Together = []slot.Keyspace{change.Keyspace}
	} else {
		begin.Apart = []slot.Keyspace{change.Keyspace}
	}
	found, err := ask(ctx, b.node.worker, func(c *core.Core, done func(mover.Survey, error)) { c.Layouts().Mover.Survey(begin, done) })
	switch {
	case err != nil:
		return "", fmt.Errorf("%w. Nothing has changed", err)
	case change.DryRun:
		return fmt.Sprintf("would change it, and move %s with %d bytes", noun.Count(found.Keys, "key"), found.Bytes), nil
	}
	if err := b.propose(ctx, registry.Command{BeginMove: &found.Begin}); err != nil {
		return "", err
	}
	return b.awaitMove(ctx, change, l.Number()+1)
}

// followMove makes a change that the move under way in a layout makes too, or undoes.
func (b *backend) followMove(ctx context.Context, change operator.KeyspaceChange, l *slot.Layout) (string, error) {
	cancels := fulfils(l, change)
	switch {
	case change.DryRun && cancels:
		return "would cancel the move of its keys, and move them back", nil
	case change.DryRun:
		return "its keys are moving already", nil
	case cancels:
		turn := registry.TurnMove{Version: l.Version, Reason: "an operator has cancelled it", Release: released(l.Arrived(), change)}
		if err := b.propose(ctx, registry.Command{TurnMove: &turn}); err != nil {
			return "", err
		}
		return b.awaitMove(ctx, change, l.Version+1)
	}
	return b.awaitMove(ctx, change, l.Version)
}

// awaitMove waits for the end of the move with a version of the layout, and returns a sentence about the effect.
func (b *backend) awaitMove(ctx context.Context, change operator.KeyspaceChange, version uint64) (string, error) {
	r, err := b.awaitLayout(ctx, version)
	if err != nil {
		return "", err
	}
	b.awaitMembers(ctx)
	if fulfils(r.Layout(), change) {
		return togetherText(change), nil
	}
	if why := r.Move().Turned; why != "" {
		return "", fmt.Errorf("the keys of %s have moved back, because %s. Nothing has changed", change.Keyspace, why)
	}
	return "", errors.New("another change of the keyspaces has undone this one")
}

// fulfils reports whether a layout, without its move, keeps a keyspace together or apart as a change wants.
func fulfils(l *slot.Layout, change operator.KeyspaceChange) bool {
	return slices.Contains(l.AllKept(), change.Keyspace) == change.Together && released(l, change) == nil
}

// released returns the family of a layout that a change ends, or nil.
func released(l *slot.Layout, change operator.KeyspaceChange) []string {
	if prefix := change.Keyspace.Prefix; change.Apart && l.Learned().Has(prefix) {
		return []string{prefix}
	}
	return nil
}
