//go:build soak

package upgrade

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// Format 8 announces shard channels by other hashes. Their messages reach the nodes of both releases, and scripts count their subscribers.
func TestShardChannelsAcrossVersions(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Release: cluster.LastRelease})
	must(t, c.StartAll(step(t, "starting the release")))
	today, err := cluster.Binary()
	must(t, err)
	exchange := func(channel string) {
		t.Helper()
		var subscribers []*redis.PubSub
		for _, n := range c.Nodes {
			s := connect(t, n, 0).SSubscribe(t.Context(), channel)
			defer s.Close()
			_, err := s.Receive(t.Context())
			must(t, err)
			subscribers = append(subscribers, s)
		}
		for _, n := range c.Nodes {
			db := connect(t, n, 0)
			eventually(t, "a script counts all nodes", func() error {
				got, err := db.Eval(t.Context(), "return redis.call('SPUBLISH', ARGV[1], 'script')", nil, channel).Int()
				if got != len(c.Nodes) {
					return fmt.Errorf("%s counts %d receivers: %v", n.Name, got, err)
				}
				return nil
			})
			must(t, db.SPublish(t.Context(), channel, n.Name).Err())
			for _, s := range subscribers {
				for payload := ""; payload != n.Name; {
					m, err := s.ReceiveTimeout(t.Context(), 30*time.Second)
					must(t, err)
					payload = m.(*redis.Message).Payload
				}
			}
		}
	}
	for _, n := range c.Nodes {
		must(t, n.Restart(step(t, "a restart"), today))
		_, err := c.WaitHealthy(step(t, "a healthy cluster"), n, func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) })
		must(t, err)
		exchange("after " + n.Name)
	}
	must(t, c.Raise(step(t, "raising the format"), c.Nodes[0], newest))
	exchange("raised")
}
