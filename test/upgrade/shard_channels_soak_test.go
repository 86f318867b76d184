//go:build soak

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// Format 8 announces shard channels by other hashes. Their messages reach the nodes of both releases, and scripts count their subscribers.
// The invalidations of client caches travel on a shard channel too.
func TestShardChannelsAcrossVersions(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Release: cluster.LastRelease, Tablets: 8})
	must(t, c.StartAll(step(t, "starting the release")))
	today, err := cluster.Binary()
	must(t, err)
	var last *audience
	for _, n := range c.Nodes {
		must(t, n.Restart(step(t, "a restart"), today))
		_, err := c.WaitHealthy(step(t, "a healthy cluster"), n, func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) })
		must(t, err)
		last = newAudience(t, c, "after "+n.Name)
		last.check(t)
	}
	must(t, c.Raise(step(t, "raising the format"), c.Nodes[0], newest))
	last.check(t) // these clients have subscribed before the raise
	newAudience(t, c, "raised").check(t)
}

// An audience has a subscriber of one shard channel and a client with a cache at each node.
type audience struct {
	cluster     *cluster.Cluster
	channel     string
	subscribers []*redis.PubSub
	caches      []cache
	messages    int
}

// A cache is a connection that tracks its reads, and the one that gets its invalidations.
type cache struct {
	reader        *redis.Conn
	invalidations *redis.PubSub
}

func newAudience(t *testing.T, c *cluster.Cluster, channel string) *audience {
	t.Helper()
	confirmed := func(s *redis.PubSub) *redis.PubSub {
		t.Cleanup(func() { must(t, s.Close()) })
		_, err := s.ReceiveTimeout(t.Context(), patience)
		must(t, err)
		return s
	}
	a := &audience{cluster: c, channel: channel}
	for _, n := range c.Nodes {
		db := connect(t, n, 0)
		a.subscribers = append(a.subscribers, confirmed(db.SSubscribe(t.Context(), channel)))

		var id int64
		noteID := func(ctx context.Context, conn *redis.Conn) (err error) {
			id, err = conn.ClientID(ctx).Result()
			return err
		}
		listener := redis.NewClient(&redis.Options{Addr: n.Addr, Protocol: 2, ReadTimeout: patience, WriteTimeout: patience, OnConnect: noteID})
		t.Cleanup(func() { must(t, listener.Close()) })
		invalidations := confirmed(listener.Subscribe(t.Context(), "__redis__:invalidate"))
		reader := db.Conn()
		must(t, reader.Do(t.Context(), "CLIENT", "TRACKING", "ON", "REDIRECT", id).Err())
		a.caches = append(a.caches, cache{reader, invalidations})
	}
	return a
}

// check publishes through each node, and changes a key that this node leads. The clients at all nodes must learn of both.
func (a *audience) check(t *testing.T) {
	t.Helper()
	for _, n := range a.cluster.Nodes {
		db := connect(t, n, 0)
		eventually(t, "a script counts all nodes", func() error {
			got, err := db.Eval(t.Context(), "return redis.call('SPUBLISH', ARGV[1], 'script')", nil, a.channel).Int()
			if got != len(a.subscribers) {
				return fmt.Errorf("%s counts %d receivers: %v", n.Name, got, err)
			}
			return nil
		})
		a.messages++
		sent := fmt.Sprint("message ", a.messages)
		must(t, db.SPublish(t.Context(), a.channel, sent).Err())
		for _, s := range a.subscribers {
			for payload := ""; payload != sent; {
				m, err := s.ReceiveTimeout(t.Context(), patience)
				must(t, err)
				payload = m.(*redis.Message).Payload
			}
		}
		eventually(t, "invalidating a key that "+n.Name+" leads", func() error { return a.invalidate(t, n, db) })
	}
}

// invalidate fails the test if a cache keeps a changed key. It returns an error if the attempt proves nothing:
// another node leads the new key, or a node has invalidated all keys.
func (a *audience) invalidate(t *testing.T, leader *cluster.Node, db *redis.Client) error {
	t.Helper()
	a.messages++
	key := fmt.Sprint(a.channel, " ", a.messages)
	if n, _, err := a.cluster.Leader(t.Context(), key); n != leader {
		return errors.Join(fmt.Errorf("%s does not lead %q", leader.Name, key), err)
	}
	for _, c := range a.caches {
		must(t, c.reader.Exists(t.Context(), key).Err())
	}
	must(t, db.Set(t.Context(), key, "changed", 0).Err())
	for i, c := range a.caches {
		for keys := []string(nil); !slices.Contains(keys, key); {
			m, err := c.invalidations.ReceiveTimeout(t.Context(), patience)
			if err != nil && strings.HasSuffix(err.Error(), "payload: <nil>") { // go-redis cannot parse the invalidation of all keys
				return fmt.Errorf("%s has invalidated all keys", a.cluster.Nodes[i].Name)
			}
			must(t, err)
			keys = m.(*redis.Message).PayloadSlice
		}
	}
	return nil
}
