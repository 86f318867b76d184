package server

import (
	"context"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
)

// AdoptUsers adopts the users in a registry of format f. It closes the connections of deleted users, and those that have lost the right to a
// channel or to a feed. It does not wait for anything, and any goroutine may call it.
func (s *Server) AdoptUsers(stored acl.Users, f format.Number) {
	changed := s.users.Adopt(stored, f)
	if len(changed) == 0 {
		return
	}
	expel := func(c *session) {
		if !c.rights.changing.Load() {
			c.kill()
		}
	}
	subscribers := false
	for _, c := range s.all() {
		switch a := c.rights.account.Load(); {
		case changed[a] && (a.Now().Deleted || !c.rights.keepsFeeds()):
			expel(c)
		case changed[a] && c.isSubscriber():
			subscribers = true
		}
	}
	if !subscribers {
		return
	}
	for _, c := range s.topics.subscribersWith(func(sub *subscription) bool {
		return changed[sub.session.rights.account.Load()] && !sub.session.rights.allowsTopic(sub.topic.Topic)
	}) {
		expel(c)
	}
}

func (r *rights) allowsTopic(t pubsub.Topic) bool {
	return r.now().AllowsChannel([]byte(t.Name), t.Kind == pubsub.Pattern)
}

// keepsTopics reports whether the user may still have all subscriptions of the session.
func (r *rights) keepsTopics() bool {
	for _, of := range r.c.subscriptions.of {
		for _, sub := range of {
			if !r.allowsTopic(sub.topic.Topic) {
				return false
			}
		}
	}
	return true
}

// keepsFeeds reports whether the user may still have the session's feeds: MONITOR, and CLIENT TRACKING with BCAST. Both tell of the
// keys of other clients without a further command. Any goroutine may call it.
func (r *rights) keepsFeeds() bool {
	c, v := r.c, r.now()
	if v.All() {
		return true
	}
	monitor := [][]byte{[]byte("monitor")}
	if c.monitoring.Load() && command.Resolve(monitor).CheckRights(&v.Rights, 0, monitor).Reason != acl.Allowed {
		return false
	}
	c.srv.readers.mu.Lock()
	defer c.srv.readers.mu.Unlock()
	return c.caching == nil || !c.caching.broadcast || v.Rights.ReadsAllKeys()
}

// checkFeeds closes the connection if the user may not have its feeds. The session calls it when it has got a feed or another user,
// because AdoptUsers may have looked at the session just before.
func (r *rights) checkFeeds() {
	if !r.keepsFeeds() {
		r.c.kill()
	}
}

// subscribersWith returns the session of each subscription that passes a test. The test must take no lock.
func (t *topics) subscribersWith(test func(*subscription) bool) (found []*session) {
	for kind := range pubsub.Kind(pubsub.Kinds) {
		t.names(kind, func(name string) bool {
			x := t.find(kind, []byte(name))
			if x == nil {
				return true
			}
			x.mu.Lock()
			defer x.mu.Unlock()
			for _, sub := range x.subscriptions {
				if test(sub) {
					found = append(found, sub.session)
				}
			}
			return true
		})
	}
	return found
}

// administer calls a function that may change users. If the session loses its own user, a channel or a feed, it ends after its reply.
func (r *rights) administer(change func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.c.fenced(), r.c.srv.cfg.AdminTimeout)
	defer cancel()
	before := r.now()
	r.changing.Store(true)
	err := change(ctx)
	r.changing.Store(false)
	if v := r.now(); v.Deleted || v != before && !(r.keepsTopics() && r.keepsFeeds()) {
		r.c.quit = true
	}
	return err
}

// aboutUsers is the handler of the commands of package users.
func aboutUsers(c *session, args [][]byte, out []byte) []byte {
	var reply []byte
	err := c.rights.administer(func(ctx context.Context) (err error) {
		reply, err = c.srv.users.Handle(ctx, c.srv.cfg.Now(), uint8(c.database.Load()), args)
		return err
	})
	if err != nil {
		return c.srv.operator.AppendFailure(out, err)
	}
	return append(out, reply...)
}

func whoAmI(c *session, _ [][]byte, out []byte) []byte { return resp.AppendBulk(out, c.rights.name()) }

// takeRequirePass stores the parameter requirepass as the password of the default user, and removes it from changed. In format 1 it
// stays a parameter.
func (r *rights) takeRequirePass(changed map[string]string) error {
	hash, given := changed["requirepass"]
	if !given || !r.c.srv.users.Stores() {
		return nil
	}
	delete(changed, "requirepass")
	return r.administer(func(ctx context.Context) error { return r.c.srv.users.SetDefaultPassword(ctx, hash) })
}
