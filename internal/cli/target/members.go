package target

import (
	"context"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// learnEvery is the interval at which a connection that lasts for months asks for the members.
const learnEvery = time.Minute

// learn adds the addresses of the members.
func (q *Quord) learn(ring admin.Ring) {
	q.learned = time.Now()
	for _, n := range ring.Nodes {
		if !slices.Contains(q.addrs, n.Addr) {
			q.addrs = append(q.addrs, n.Addr)
		}
	}
}

// relearn asks for the members if that is due. It forgets the former ones, each of which would cost a timeout after a failure.
func (q *Quord) relearn(ctx context.Context) error {
	if time.Since(q.learned) < learnEvery {
		return nil
	}
	var ring admin.Ring
	if err := q.Try(ctx, func(node *client.Client) error { return node.Ask(ctx, &ring, "QUORD.RING") }); err != nil {
		return err
	}
	if len(ring.Nodes) > 0 {
		q.addrs = slices.Compact([]string{q.addrs[0], q.named})
	}
	q.learn(ring)
	return nil
}

// Next makes the following commands go to another node.
func (q *Quord) Next() {
	q.Close()
	q.addrs = append(q.addrs[1:], q.addrs[0])
}

// memberAfter returns the next address after one at which the cluster answers. It tries each once.
func (q *Quord) memberAfter(ctx context.Context, addr string) (next string, found bool) {
	i := slices.Index(q.addrs, addr)
	for _, next := range slices.Concat(q.addrs[i+1:], q.addrs[:max(i, 0)]) {
		if q.answersAt(ctx, next) {
			return next, true
		}
	}
	return "", false
}

// answersAt reports whether an address leads to a node of the cluster.
func (q *Quord) answersAt(ctx context.Context, addr string) bool {
	c := client.New(q.login.At(addr), client.DialTimeout)
	defer c.Close()
	var ring struct{ Cluster string }
	return c.Ask(ctx, &ring, "QUORD.RING") == nil && ring.Cluster == q.id
}
