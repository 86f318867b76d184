package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/acl"
)

// configureFront passes a new registry to the front end.
func (w *worker) configureFront() {
	if reg := w.core.Membership().Registry(); w.configure != nil && reg != w.configured {
		w.configure(reg)
		w.configured = reg
	}
}

// ChangeUsers implements server.Backend. It returns when the connected nodes know the change, or after membersKnow.
func (b *backend) ChangeUsers(ctx context.Context, change acl.Change) error {
	w := b.node.worker
	err := b.propose(ctx, registry.Command{ChangeUsers: &change})
	outdated := errors.Is(err, registry.ErrStale)
	if err != nil && !outdated {
		return err
	}
	// behind reports whether this node's copy still has the users that the change was computed from.
	behind := func(users acl.Users) bool {
		same := func(s acl.Stored) bool { return users.Of(string(s.Name)).Revision == s.Revision }
		pending := func(s acl.Stored) bool { return same(s) && !users.Of(string(s.Name)).Equal(s) }
		if outdated {
			return !slices.ContainsFunc(change.Users, func(s acl.Stored) bool { return !same(s) })
		}
		return slices.ContainsFunc(change.Users, pending)
	}
	for waits, end := true, time.Now().Add(membersKnow); waits && time.Now().Before(end); {
		if !w.do(ctx, func(c *core.Core) {
			waits = behind(c.Membership().Registry().Users())
			w.configureFront()
		}) {
			break
		}
		if waits {
			time.Sleep(tickEvery)
		}
	}
	if outdated {
		return acl.ErrOutdated
	}
	b.awaitMembers(ctx)
	return nil
}
