//go:build soak

package upgrade

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// operateInFormat4 adds an index with some documents, and stores a number that the formats print differently.
func (r *rollout) operateInFormat4(n *cluster.Node, prefix string) {
	r.Helper()
	ctx, c, name := step(r.T, "adding an index"), connect(r.T, n, 0), "indexed-"+prefix
	must(r.T, c.Do(ctx, "ft.create", name, "prefix", 1, name, "schema", "n", "numeric").Err())
	for i := range searched {
		must(r.T, c.HSet(ctx, fmt.Sprint(name, i), "n", i, "title", "running").Err())
		must(r.T, c.Eval(ctx, storeLargeNumber, []string{fmt.Sprint(prefix, "number", i)}).Err())
	}
	must(r.T, c.Do(ctx, "ft.alter", name, "schema", "add", "title", "text").Err())
	r.indexes = append(r.indexes, name)
}

// wantSearches checks that each node finds the documents in the shards of both versions.
func (r *rollout) wantSearches() {
	r.Helper()
	for _, name := range r.indexes {
		for _, n := range r.c.Nodes {
			var found any
			c := connect(r.T, n, 0)
			eventually(r.T, "a search at "+n.Name, func() (err error) {
				found, err = c.Do(r.Context(), "ft.search", name, "runs @n:[5 +inf]", "sortby", "n", "limit", 20, 1, "return", 1, "n").Result()
				return err
			})
			if want := fmt.Sprintf("[%d %s25 [n 25]]", searched-5, name); fmt.Sprint(found) != want {
				r.Fatalf("the search at %s finds %v, want %s", n.Name, found, want)
			}
		}
	}
}

// wantEachMessageOnce checks that scripts and transactions publish once, whichever versions the client's node and the leaders have.
func (r *rollout) wantEachMessageOnce() {
	r.Helper()
	ctx := step(r.T, "publishing")
	const channel = "messages"
	subscriber := connect(r.T, r.c.Nodes[1], 0).Subscribe(ctx, channel)
	defer func() { must(r.T, subscriber.Close()) }()
	_, err := subscriber.Receive(ctx)
	must(r.T, err)
	for _, n := range r.c.Nodes {
		c := connect(r.T, n, 0)
		eventually(r.T, "the subscription at "+n.Name, func() error {
			receivers, err := c.Publish(ctx, channel, "begin").Result()
			if err == nil && receivers == 0 {
				err = errors.New("it is unknown")
			}
			return err
		})
		var want, got []string
		for _, keys := range [][]string{{"sent:a"}, {"sent:b"}, {"sent:c"}, {"sent:d"}, {"sent:a", "sent:b", "sent:c"}} {
			script, queued := fmt.Sprint("script ", keys), fmt.Sprint("queued ", keys)
			must(r.T, c.Eval(ctx, "for _, k in ipairs(KEYS) do redis.call('incr', k) end return redis.call('publish', ARGV[1], ARGV[2])", keys, channel, script).Err())
			_, err := c.TxPipelined(ctx, func(p redis.Pipeliner) error {
				for _, key := range keys {
					p.Incr(ctx, key)
				}
				return p.Publish(ctx, channel, queued).Err()
			})
			must(r.T, err)
			want = append(want, script, queued)
		}
		must(r.T, c.Publish(ctx, channel, "end").Err())
		for !slices.Contains(got, "end") {
			m, err := subscriber.ReceiveMessage(ctx)
			must(r.T, err)
			if m.Payload != "begin" {
				got = append(got, m.Payload)
			}
		}
		if want = append(want, "end"); !slices.Equal(got, want) {
			r.Fatalf("through %s, the messages are %q, want %q", n.Name, got, want)
		}
	}
}
