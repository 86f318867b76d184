package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/operator"
)

// Keyspaces implements server.Backend.
func (b *backend) Keyspaces(ctx context.Context) (admin.Keyspaces, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(admin.Keyspaces, error)) { done(c.Keyspaces(), nil) })
}

// registry returns this node's copy of the registry, which nobody changes.
func (b *backend) registry(ctx context.Context) (*registry.Registry, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(*registry.Registry, error)) {
		if r := c.Membership().Registry(); r != nil {
			done(r, nil)
			return
		}
		done(nil, errors.New("this node is not in a cluster yet"))
	})
}

// layout returns the layout in this node's copy of the registry.
func (b *backend) layout(ctx context.Context) (*slot.Layout, error) {
	r, err := b.registry(ctx)
	if err != nil {
		return nil, err
	}
	return r.Layout(), nil
}

// awaitLayout waits until the layout has at least a version, and no change of it is under way. It does not wait for a move that cannot end.
func (b *backend) awaitLayout(ctx context.Context, version uint64) (*registry.Registry, error) {
	for {
		r, err := b.registry(ctx)
		if err != nil {
			return nil, err
		}
		switch l := r.Layout(); {
		case l.Number() < version:
		case l == nil || !l.Changing:
			return r, nil
		case r.Move().Problem != "":
			return nil, fmt.Errorf("a move of keys cannot end at present, because %s. Its keys are served, and `quord keyspace list` shows it", r.Move().Problem)
		}
		select {
		case <-ctx.Done():
			return nil, errStopping
		case <-time.After(tickEvery):
		}
	}
}

// ChangeKeyspace implements server.Backend. An always-writable keyspace ends first and begins last, because it excludes other changes.
// The layout comes before the policies, because keys may be in the way.
func (b *backend) ChangeKeyspace(ctx context.Context, change operator.KeyspaceChange) (string, error) {
	if err := b.Format().Require(format.KeyspaceLimits, "a limit of a keyspace"); err != nil {
		if change.Limited() {
			return "", err
		}
		change.EndMaxMemory, change.EndEviction = false, false // there are none, and older nodes could not decode that
	}
	promise, err := b.checkPolicy(ctx, change)
	if err != nil {
		return "", err
	}
	setPolicy := func(ctx context.Context, change operator.KeyspaceChange) (string, error) {
		if promise == "" || change.DryRun {
			return promise, nil
		}
		return promise, b.changePolicy(ctx, change.Change)
	}
	var answers []string
	for _, step := range []func(context.Context, operator.KeyspaceChange) (string, error){b.endWritable, b.changeTogether, setPolicy, b.beginWritable} {
		answer, err := step(ctx, change)
		switch {
		case err != nil && len(answers) > 0 && !change.DryRun:
			return "", fmt.Errorf("%w; before that: %s", err, strings.Join(answers, "; "))
		case err != nil:
			return "", err
		case answer != "":
			answers = append(answers, answer)
		}
	}
	switch {
	case len(answers) > 0:
		return strings.Join(answers, "\n"), nil
	case change.Deletes():
		return "", fmt.Errorf("there is no keyspace %s: `quord keyspace list` names all", change.Keyspace)
	}
	return fmt.Sprintf("%s has these policies already", change.Keyspace), nil
}

// changeTogether keeps the keys of a keyspace together, or ends that. It returns a sentence about the effect, or "" if there is none.
func (b *backend) changeTogether(ctx context.Context, change operator.KeyspaceChange) (string, error) {
	if !change.Together && !change.Apart {
		return "", nil
	}
	if b.Format().Has(format.MovedKeys) {
		return b.moveKeys(ctx, change)
	}
	r, err := b.awaitLayout(ctx, 0)
	if err != nil {
		return "", err
	}
	l, kept := r.Layout(), r.Layout().AllKept()
	if slices.Contains(kept, change.Keyspace) == change.Together {
		return "", nil
	}
	next := slot.With(kept, change.Keyspace, change.Together)
	if err := slot.CheckLedgers(l.AllLedgers(), next); err != nil {
		return "", err
	}
	return b.changeLayout(ctx, change, l.Number(), next)
}

// changeLayout changes the layout, which has the given version, if no keys are in the way. It returns a sentence about the effect. It
// counts the keys first, so that those that exist are not disturbed by a change that would be withdrawn.
func (b *backend) changeLayout(ctx context.Context, change operator.KeyspaceChange, version uint64, next []slot.Keyspace) (string, error) {
	if err := slot.CheckKept(next); err != nil {
		return "", err
	}
	keys, err := ask(ctx, b.node.worker, func(c *core.Core, done func(int64, error)) {
		c.Layouts().CountMisplaced(next, change.Ledger, func(live, _ int64, err error) { done(live, err) })
	})
	if err != nil {
		return "", err
	}
	if keys > 0 {
		return "", inTheWay(change, keys)
	}
	if change.DryRun {
		return "would change it: no key is in the way", nil
	}
	begin := registry.BeginLayout{Version: version, Kept: next, Ledger: change.Ledger}
	if err := b.propose(ctx, registry.Command{BeginLayout: &begin}); err != nil {
		return "", err
	}
	ended := version + 2
	r, err := b.awaitLayout(ctx, ended)
	if err == nil {
		b.awaitMembers(ctx)
	}
	switch {
	case err != nil:
		return "", err
	case r.Withdrawn().Version == ended:
		return "", inTheWay(change, r.Withdrawn().Keys)
	}
	return togetherText(change), nil
}

// togetherText describes the effect of a change that has ended.
func togetherText(change operator.KeyspaceChange) string {
	if change.Together {
		return fmt.Sprintf("the keys of %s are kept together in slot %d", change.Keyspace, change.Keyspace.Slot())
	}
	return fmt.Sprintf("the keys of %s are no longer kept together", change.Keyspace)
}

// membersKnow is how long awaitMembers waits for nodes that do not answer.
const membersKnow = 5 * time.Second

// awaitMembers waits until the connected nodes have the registry of this one. A node that does not know a keyspace yet would look
// for its keys in other tablets.
func (b *backend) awaitMembers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, membersKnow)
	defer cancel()
	for ctx.Err() == nil {
		known := false
		b.node.worker.do(ctx, func(c *core.Core) {
			known = true
			for _, id := range c.Membership().Others() {
				n, ok := c.Membership().Node(id)
				known = known && (!ok || !c.Membership().Live(id) || n.Status.Revision >= c.Membership().Registry().Revision())
			}
		})
		if known {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(tickEvery):
		}
	}
}

// inTheWay returns the error for keys whose slot would change.
func inTheWay(change operator.KeyspaceChange, keys int64) error {
	is := fmt.Sprintf("%d keys of %s exist, and would", keys, change.Keyspace)
	if keys == 1 {
		is = fmt.Sprintf("a key of %s exists, and would", change.Keyspace)
	}
	if change.Ledger != nil {
		return fmt.Errorf("a ledger needs an empty prefix, and %s has keys (%d, in all databases). Nothing has changed", change.Keyspace, keys)
	}
	return fmt.Errorf("%s need another slot. Nothing has changed. Save them with `quord export`, delete them, change the keyspace, and load them with `quord import --replace`. "+
		"After `quord set format %d`, keys move by themselves", is, format.MovedKeys.Since)
}
