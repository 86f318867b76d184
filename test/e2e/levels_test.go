package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// An operator chooses session reads for one prefix, and programs need no change: their reads of these keys go on while no leader can be
// elected. All other keys stay linearizable. For another prefix, he wants every write on all replicas: then a program learns of a write that
// is not. The choices survive a restart of all nodes.
func TestPoliciesOfKeyspaces(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 2*time.Minute, "policies of keyspaces")
	verb(t, c, c.Nodes[0], 0, "keyspace", "set", "sess:", "--read", "session")
	verb(t, c, c.Nodes[0], 0, "keyspace", "set", "cart:", "--w", "3")
	at, err := c.Lookup(ctx, c.Nodes[0], "sess:1")
	must(t, err)
	var reader, other *cluster.Node // neither leads
	for _, n := range c.Nodes {
		if at.Leader != nil && n.Addr != at.Leader.Addr {
			reader, other = n, reader
		}
	}
	db := client(t, reader)
	must(t, db.Set(ctx, "cart:1", "old", 0).Err())
	for _, key := range []string{"sess:1", "other"} {
		must(t, db.Set(ctx, key, "v", 0).Err())
	}
	until(ctx, t, func() bool {
		must(t, db.Get(ctx, "sess:1").Err())
		body, _, err := reader.HTTP(ctx, "/metrics")
		return err == nil && strings.Contains(string(body), `quord_reads_total{by="replica",level="session"}`)
	}, func() string { return "no read was answered by the replica of " + reader.Name })
	must(t, other.Kill())
	if err := db.Set(ctx, "cart:1", "new", 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOQUORUM 2 of 3 replicas") {
		t.Errorf("a write that two of three replicas have: %v", err)
	}
	if v, err := db.Get(ctx, "cart:1").Result(); err != nil || v != "new" {
		t.Errorf("the write should stand, but cart:1 is %q, %v", v, err)
	}
	for _, n := range c.Nodes {
		if n != reader && n != other {
			must(t, n.Kill())
		}
	}
	if v, err := db.Get(ctx, "sess:1").Result(); err != nil || v != "v" {
		t.Errorf("without a leader, sess:1 is %q, %v", v, err)
	}
	// This node may lead the other key, with a lease that lasts a little longer than its contact with the other nodes.
	until(ctx, t, func() bool {
		soon, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return db.Get(soon, "other").Err() != nil
	}, func() string { return "without a majority, linearizable reads go on" })
	must(t, reader.Kill())
	for _, n := range c.Nodes {
		must(t, n.Start())
	}
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
		if l, err := c.Lookup(ctx, n, "sess:1"); err != nil || l.Level != "session" || l.Reader == nil {
			t.Errorf("%s after a restart: %+v, %v", n.Name, l, err)
		}
	}
}
