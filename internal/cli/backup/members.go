package backup

import (
	"context"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// learnEvery is the interval at which a connection that lasts for months asks for the members.
const learnEvery = time.Minute

// learn adds the addresses of the members.
func (c *cluster) learn(ring admin.Ring) {
	c.learned = time.Now()
	for _, n := range ring.Nodes {
		if !slices.Contains(c.addrs, n.Addr) {
			c.addrs = append(c.addrs, n.Addr)
		}
	}
}

// relearn asks for the members if that is due. It forgets the former ones, each of which would cost a timeout after a failure.
func (c *cluster) relearn(ctx context.Context) error {
	if time.Since(c.learned) < learnEvery {
		return nil
	}
	var ring admin.Ring
	if err := c.ask(ctx, &ring, "QUORD.RING"); err != nil {
		return err
	}
	if len(ring.Nodes) > 0 {
		c.addrs = slices.Compact([]string{c.addrs[0], c.named})
	}
	c.learn(ring)
	return nil
}
