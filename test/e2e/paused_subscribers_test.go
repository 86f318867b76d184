package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// A subscriber whose node stands still gets all messages afterwards, each once and in order: those of PUBLISH, of scripts on one tablet and on
// several, and keyspace notifications. Only if the other nodes have no room for them is its connection closed.
func TestSubscribersOfAPausedNode(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute, "publishing to a paused node")
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4, Flags: []string{"--memory", "128MiB"}})
	paused, others := c.Nodes[2], []*redis.Client{client(t, c.Nodes[0]), client(t, c.Nodes[1])}
	must(t, others[0].ConfigSet(ctx, "notify-keyspace-events", "E$").Err())
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	sub := client(t, paused).Subscribe(ctx, "news", "__keyevent@0__:set")
	defer sub.Close()
	for range 2 {
		_, err := sub.Receive(ctx)
		must(t, err)
	}
	pause := func() {
		must(t, paused.Pause())
		must(t, others[0].Publish(ctx, "news", "unanswered").Err())
		for _, n := range c.Nodes[:2] {
			_, err := c.WaitStatus(ctx, n, func(s admin.Status) bool { return s.Nodes.Up == 2 && s.Tablets.Unavailable == 0 })
			must(t, err)
		}
	}

	pause()
	const script = "for _, k in ipairs(KEYS) do redis.call('SADD', k, ARGV[1]) end redis.call('PUBLISH', 'news', ARGV[1])"
	want := []string{"unanswered"}
	for i := range 400 {
		via, text := others[i%2], fmt.Sprint("message ", i)
		switch i / 2 % 4 {
		case 0:
			must(t, via.Publish(ctx, "news", text).Err())
		case 1:
			must(t, via.Set(ctx, text, 1, 0).Err())
		case 2:
			must(t, via.Eval(ctx, script+" return 1", []string{string(rune('a' + i%3))}, text).Err())
		case 3:
			must(t, via.Eval(ctx, script+" return 1", []string{"a", "b", "c"}, text).Err())
		}
		want = append(want, text)
	}
	must(t, paused.Resume())
	must(t, others[0].Publish(ctx, "news", "last").Err())
	for _, text := range append(want, "last") {
		if m, err := receiveMessage(ctx, sub); err != nil || m != text {
			t.Fatalf("the subscriber gets %q, %v; want %q", m, err, text)
		}
	}

	pause()
	for range 17 {
		must(t, others[0].Publish(ctx, "news", strings.Repeat("x", 1<<20)).Err())
	}
	must(t, paused.Resume())
	m, err := receiveMessage(ctx, sub)
	if m == "unanswered" {
		m, err = receiveMessage(ctx, sub)
	}
	if err == nil || ctx.Err() != nil {
		t.Fatalf("after an overflow, the subscriber gets %.20q, %v; want a closed connection", m, err)
	}
}

// receiveMessage is ReceiveMessage with the deadline of ctx, which go-redis ignores by default.
func receiveMessage(ctx context.Context, sub *redis.PubSub) (string, error) {
	defer context.AfterFunc(ctx, func() { sub.Close() })()
	m, err := sub.ReceiveMessage(ctx)
	if err != nil {
		return "", err
	}
	return m.Payload, nil
}
