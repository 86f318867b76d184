package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/rueidis"
)

// rueidis connects by Sentinel with its default settings, goes on after the death of the master, and chooses no dead replica.
func TestRueidisBySentinel(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4, Sentinel: true, Password: applicationPassword})
	f := &failoverCluster{Cluster: c}
	f.victim = f.master(t, c.Nodes...)
	connect := func(replicaOnly bool) rueidis.Client {
		client, err := rueidis.NewClient(rueidis.ClientOption{
			InitAddress: f.sentinels(), Sentinel: rueidis.SentinelOption{MasterSet: "mymaster"}, Password: applicationPassword, ReplicaOnly: replicaOnly,
		})
		must(t, err)
		t.Cleanup(client.Close)
		return client
	}
	write := func(client rueidis.Client, value string) {
		var err error
		until(within(t, time.Minute, "a write of rueidis"), t, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			err = client.Do(ctx, client.B().Set().Key("k").Value(value).Build()).Error()
			return err == nil
		}, func() string { return err.Error() })
	}
	client := connect(false)
	write(client, "before")
	f.kill(t)
	write(client, "after")
	master := f.master(t, f.others()...)
	for range 10 { // each client chooses a replica at random, and closes a Sentinel that has named a dead one
		replica := connect(true)
		info, err := replica.Do(t.Context(), replica.B().ClientInfo().Build()).ToString()
		must(t, err)
		if strings.Contains(info, "laddr="+master.FailoverAddr+" ") {
			t.Errorf("a client for replicas is connected to the master: %s", info)
		}
		value, err := replica.DoCache(t.Context(), replica.B().Get().Key("k").Cache(), time.Minute).ToString()
		if err != nil || value != "after" {
			t.Errorf("a replica answers %q, %v", value, err)
		}
	}
}
