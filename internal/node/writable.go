package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/front/operator"
)

// plannedLayout returns a layout with the always-writable keyspaces after a change, or the reason why they exclude the change. policies are
// those after it. So a refused change has done nothing.
func plannedLayout(r *registry.Registry, policies policy.Policies, change operator.KeyspaceChange) (*slot.Layout, error) {
	l := r.Layout().WithWritable(r.Layout().AllWritable())
	if change.EndWritable {
		l = l.WithPhase(change.Keyspace, 0)
	}
	if change.Together || change.Apart {
		if err := l.CheckTogether(slot.With(l.Kept, change.Keyspace, change.Together)); err != nil {
			return nil, err
		}
	}
	if change.Writable {
		if err := format.Number(r.Settings().Format).Require(format.AlwaysWritable, "an always-writable keyspace"); err != nil {
			return nil, err
		}
		l = l.WithPhase(change.Keyspace, slot.Open)
	}
	return l, errors.Join(l.CheckWritable(), policies.CheckWritable(l))
}

// beginWritable makes a keyspace always writable if the change asks for that. It returns a sentence about the effect, or "" if there is none.
func (b *backend) beginWritable(ctx context.Context, change operator.KeyspaceChange) (string, error) {
	if !change.Writable {
		return "", nil
	}
	phase, _, err := b.switchWritable(ctx, change, slot.Open)
	return fmt.Sprintf("%s: %s", change.Keyspace, policy.WritablePromise(phase)), err
}

// endWritable is the opposite of beginWritable.
func (b *backend) endWritable(ctx context.Context, change operator.KeyspaceChange) (string, error) {
	if !change.EndWritable {
		return "", nil
	}
	switch phase, was, err := b.switchWritable(ctx, change, 0); {
	case err != nil || was == 0:
		return "", err
	case phase != 0:
		return fmt.Sprintf("%s: %s", change.Keyspace, policy.WritablePromise(phase)), nil
	}
	return fmt.Sprintf("%s: writes need the leader again, and no node holds hints", change.Keyspace), nil
}

// phaseWait is how long a change of a keyspace waits for its last phase. The cluster continues the change afterwards.
const phaseWait = 10 * time.Second

// switchWritable brings a keyspace to the phase slot.Open or 0. It returns the phase that it has reached, and the one before.
func (b *backend) switchWritable(ctx context.Context, change operator.KeyspaceChange, to slot.Phase) (phase, was slot.Phase, _ error) {
	k := change.Keyspace
	l, err := b.layout(ctx)
	was = l.PhaseOf(k)
	if err != nil || was == to || change.DryRun {
		return to, was, err
	}
	set := registry.SetWritable{Keyspace: k, On: to.On()}
	err = b.change(ctx, registry.Command{Writable: &set}, func(r *registry.Registry) bool { return r.Layout().PhaseOf(k).On() == set.On })
	for end := time.Now().Add(phaseWait); err == nil && l.PhaseOf(k) != to && time.Now().Before(end); time.Sleep(tickEvery) {
		l, err = b.layout(ctx)
	}
	if err == nil {
		b.awaitMembers(ctx)
	}
	return l.PhaseOf(k), was, err
}
