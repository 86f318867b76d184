package differential

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// countedCommands holds, for the commands that fill the keys a and b, commands on these keys.
var countedCommands = map[string]string{
	"set a 1;set b 2": "get a;mget a b;exists a b;getex a ex 100;getdel a;getset a 1;set a get;set a 1 get;incr a;mset a 1 b 2;del a b;copy a c;rename a c;" +
		"bitop or a a b;bitfield a get u8 0;bitfield a set u8 0 1;delex a;delex a ifeq 1",
	"hset a f 1":                   "hget a other;hset a f 2;hgetex a fields 1 f",
	"sadd a 1 2;sadd b 1":          "sinterstore c a b;sunionstore c a b;sdiffstore c a b;sort a store c;spop a",
	"zadd a 1 x;zadd b 1 x":        "zunionstore c 2 a b;zinterstore c 2 a b;zdiffstore c 2 a b;zrangestore c a 0 1",
	"pfadd a 1;pfadd b 2":          "pfcount a b;pfmerge c a b",
	"geoadd a 1 1 x":               "georadius a 1 1 1 km store c;georadiusbymember a x 1 km;geosearchstore c a fromlonlat 1 1 byradius 1 km",
	"xgroup create a g 0 mkstream": "xack a g 1-1;xackdel a g ids 1 1-1;xclaim a g c 0 1-1;xautoclaim a g c 0 0;xadd a * f v",
}

// counters returns the sums of the hits, the misses and the expired keys of some servers.
func counters(t *testing.T, servers []*Redis) (sums [3]int) {
	t.Helper()
	for _, r := range servers {
		info := say(t, r, "INFO stats")
		for i, name := range []string{"keyspace_hits:", "keyspace_misses:", "\nexpired_keys:"} {
			var n int
			_, rest, _ := strings.Cut(info, name)
			if _, err := fmt.Sscan(rest, &n); err != nil {
				t.Fatalf("INFO lacks %s: %v", name, err)
			}
			sums[i] += n
		}
	}
	return sums
}

// Dashboards compute the hit rate of a cache from INFO. The nodes together count what Redis counts: for a single command, in a script,
// and in a transaction that writes, also across tablets.
func TestHitsAndMisses(t *testing.T) {
	redis := []*Redis{newTestRedis8(t)}
	var nodes []*Redis
	for _, n := range startCluster(t.Context(), t, cluster.Config{Nodes: 3, Tablets: 4}).Nodes {
		nodes = append(nodes, dialNode(t, n.Addr))
	}
	compare := func(fill string, forms ...string) {
		t.Helper()
		var counts [2][3]int
		for i, servers := range [][]*Redis{redis, nodes} {
			before := counters(t, servers)
			for _, form := range forms {
				for line := range strings.SplitSeq(fill+";"+form+";del a b c other", ";") {
					say(t, servers[0], "%s", line)
				}
			}
			for j, after := range counters(t, servers) {
				counts[i][j] = after - before[j]
			}
		}
		if counts[0] != counts[1] {
			t.Errorf("%s;%s: Redis counts %v as hits, misses and expired keys, and the nodes %v", fill, forms[0], counts[0], counts[1])
		}
	}
	for fill, commands := range countedCommands {
		for c := range strings.SplitSeq(commands, ";") {
			forms := []string{c, "eval return(redis.pcall(unpack(ARGV))) 0 " + c, "multi;" + c + ";set other 1;exec"}
			compare(fill, forms...)
			compare("ping", forms...)
		}
	}
}
