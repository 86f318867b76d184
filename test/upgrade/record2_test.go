//go:build record

package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// addGainsOfFormat2 stores users, a ledger, stamps, and merged and rejected hints.
func addGainsOfFormat2(t *testing.T, c *cluster.Cluster, r release) {
	n, others := c.Nodes[0], c.Nodes[1:]
	w := writer{t, n, 0}
	w.do("acl", "setuser", "reader", "on", ">secret", "~a", "~kept:*", "&news", "+@read", "+@connection", "-keys", "(%W~log:* +xadd)")
	w.do("acl", "setuser", "former", "off", ">one", ">two", "allkeys", "+@all", "-@dangerous")

	key, value := filepath.Join(t.TempDir(), "writer"), filepath.Join(t.TempDir(), "value")
	r.run(t, "ledger", "keygen", key)
	quord(t, c, n, "ledger", "add", "invoice:")
	quord(t, c, n, "ledger", "allow", "invoice:", key+".pub")
	for _, version := range []string{"100 EUR", strings.Repeat("long ", 20_000), signedValue} {
		must(t, os.WriteFile(value, []byte(version), 0o600))
		r.run(t, "sign", signedKey, value, "--key", key+".key", "--addr", n.Addr)
	}

	// A tablet rejects a hint that is older than the stamps that it has removed. The hints for cart: will wait for years, so their tablet
	// gets no stamps.
	tablets := map[int]bool{}
	for _, prefix := range []string{"cart:", "visits:"} {
		quord(t, c, n, "keyspace", "set", prefix, "--together", "--writable", "always")
		l, err := c.Lookup(t.Context(), n, prefix)
		must(t, err)
		tablets[l.Tablet] = true
	}
	if len(tablets) != 2 {
		t.Fatal("the always-writable keyspaces are in one tablet")
	}
	must(t, n.Terminate(step(t, "stopping "+n.Name)))
	_, err := c.WaitStatus(step(t, "the elections"), others[0], func(s admin.Status) bool { return s.Nodes.Up == 2 && s.Tablets.Unavailable == 0 })
	must(t, err)
	writer{t, others[0], 0}.do("rpush", "visits:list", "a")
	writer{t, others[0], 0}.do("hset", "visits:hash", "f", 1)
	c.Stop()
	startAlone(t, c)
	w.do("incr", "visits:list")
	w.do("hincrby", "visits:hash", "f", 5)
	for _, other := range others {
		must(t, other.Start())
	}
	_, err = c.WaitHealthy(step(t, "the merge"), n, func(s admin.Status) bool { return s.RejectedHints == 1 && s.WaitingHints == 0 })
	must(t, err)
}

// startAlone starts the first node of a stopped cluster.
func startAlone(t *testing.T, c *cluster.Cluster) {
	must(t, c.Nodes[0].Start())
	_, err := c.WaitStatus(step(t, "starting one node"), c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Up == 1 })
	must(t, err)
}

// killWithLocksAndHints kills all nodes during a transaction across tablets. The first node then takes hints alone, and stops with a
// checkpoint, so that its tables have the locks.
func killWithLocksAndHints(t *testing.T, c *cluster.Cluster, r release) {
	n := c.Nodes[0]
	client := redis.NewClient(&redis.Options{Addr: n.Addr, MaxRetries: -1})
	defer client.Close()
	ctx, cancel := context.WithCancel(t.Context())
	var counters twins
	var wg sync.WaitGroup
	wg.Go(func() { counters.run(ctx, func() *redis.Client { return client }) })
	killWithUnappliedEntries(t, c, r)
	cancel()
	wg.Wait()

	startAlone(t, c)
	w := writer{t, n, 0}
	w.do("set", ackedKey, counters.acked)
	w.do("incrby", "cart:count", 7)
	w.do("incrby", "cart:count", 8)
	w.do("hset", "cart:hash", "f", 1, "g", 2)
	w.do("hdel", "cart:hash", "f")
	w.do("sadd", "cart:set", "a", "\xff")
	w.do("pexpireat", "cart:set", farAway)
	must(t, n.Terminate(step(t, "stopping "+n.Name)))

	prepared := 0
	must(t, openCopy(t, n).Scan([]byte("x"), []byte("y"), func(key, _ []byte) bool {
		if key[3] == 'c' { // see storedChanges in package statemachine
			prepared++
		}
		return true
	}))
	if prepared == 0 {
		t.Fatalf("%s has no locks; record again", n.Name)
	}
	t.Logf("%s has the prepared changes of %d tablets, after %d transactions", n.Name, prepared, counters.acked)
}
