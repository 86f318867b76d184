package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/resp"
)

// clusterServer is a server for cluster-aware clients whose clock a test moves.
type clusterServer struct {
	*testServer
	passed atomic.Int64
}

func newClusterServer(t *testing.T, node *fakeNode) *clusterServer {
	s, start := &clusterServer{}, time.Now()
	s.testServer = newTestServer(t, Config{Now: func() time.Time { return start.Add(time.Duration(s.passed.Load())) }}, node)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.ServeCluster(l) //nolint:errcheck // it ends with the server
	s.connect = func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }
	return s
}

// shared returns a topology in which this node and another one own random tablets, and the one that the other node has.
func (n *fakeNode) shared(random *rand.Rand) (own, others *topology.Topology) {
	nodes := []topology.Node{{ID: "self", Host: "10.0.0.1", Port: 1, Up: true}, {ID: "other", Host: "10.0.0.2", Port: 2, Up: true}}
	own, others = &topology.Topology{Nodes: nodes}, &topology.Topology{Nodes: nodes}
	for i := range n.slots.Len() {
		owner := random.IntN(2)
		own.Slots = append(own.Slots, topology.OwnedSlots{Range: n.slots.At(i), Node: owner})
		others.Slots = append(others.Slots, topology.OwnedSlots{Range: n.slots.At(i), Node: 1 - owner})
	}
	return own, others
}

// scanAll returns how often SCAN returns each key.
func (c *client) scanAll(count string) map[string]int {
	keys, cursor := map[string]int{}, "0"
	for {
		c.send(resp.AppendCommand(nil, "SCAN", cursor, "COUNT", count))
		v, err := c.in.Read()
		if err != nil || len(v.Elems) != 2 {
			c.t.Fatalf("SCAN %s: %v, %v", cursor, v, err)
		}
		for _, key := range v.Elems[1].Elems {
			keys[string(key.Text)]++
		}
		if cursor = string(v.Elems[0].Text); cursor == "0" {
			return keys
		}
	}
}

// Cluster-aware clients add up the replies of all masters, so each key must be covered by exactly one.
func TestMastersShareTheKeyspace(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	node := newFakeNode(t, 64).unequal()
	s := newClusterServer(t, node)
	anyone := newClient(t, impatient{mustDial(t, s.addr)})
	const keys = 300
	for i := range keys {
		anyone.want(`"OK"`, "SET", "key"+strconv.Itoa(i), "v")
	}
	c := s.dial()
	for _, count := range []string{"1", "7", "1000"} {
		own, others := node.shared(random)
		found, size, listed := map[string]int{}, 0, 0
		for _, t := range []*topology.Topology{own, others} {
			node.topology = t
			s.passed.Add(int64(2 * topologyAge))
			for key, n := range c.scanAll(count) {
				found[key] += n
			}
			n, _ := strconv.Atoi(strings.TrimPrefix(c.do("DBSIZE"), "(integer) "))
			size += n
			listed += strings.Count(c.do("KEYS", "*"), "key")
		}
		if len(found) != keys || size != keys || listed != keys {
			t.Errorf("COUNT %s: the masters return %d keys, have %d, and list %d; want %d", count, len(found), size, listed, keys)
		}
		for key, n := range found {
			if n != 1 {
				t.Errorf("COUNT %s: %s is returned %d times", count, key, n)
			}
		}
	}
	node.topology, _ = node.shared(random)
	s.passed.Add(int64(2 * topologyAge))
	owned := c.do("DBSIZE")
	c.want(`"OK"`, "FLUSHALL")
	c.want("(integer) 0", "DBSIZE")
	anyone.want("(integer) "+strconv.Itoa(keys-integer(owned)), "DBSIZE")
}

func integer(reply string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(reply, "(integer) "))
	return n
}

func mustDial(t *testing.T, addr string) net.Conn {
	var d net.Dialer
	conn, err := d.DialContext(context.Background(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// MOVED makes a client fetch the new map. Commands on the same slot that follow closely go to the other node too, so that they
// keep their order. All others are served here.
func TestRedirectionIsRare(t *testing.T) {
	node := newFakeNode(t, 2)
	node.topology = &topology.Topology{
		Nodes: []topology.Node{{ID: "self", Host: "10.0.0.1", Port: 1, Up: true}, {ID: "other", Host: "::1", Port: 6, Up: true}},
		Slots: []topology.OwnedSlots{{Range: node.slots.At(0), Node: 0}, {Range: node.slots.At(1), Node: 1, Leads: true}},
	}
	s := newClusterServer(t, node)
	c := s.dial()
	const here, there, alsoThere = "bar", "foo", "greeting" // slots 5061, 12182 and 12714
	c.want(`"OK"`, "SET", here, "1")
	c.want("(error) MOVED 12182 ::1:6", "SET", there, "1")
	c.want("(error) MOVED 12182 ::1:6", "SET", there, "2")
	c.want(`"OK"`, "SET", alsoThere, "1")
	s.passed.Add(int64(2 * redirectFor))
	c.want(`"OK"`, "SET", there, "3")
	s.passed.Add(int64(redirectEvery))
	c.want(`"OK"`, "MULTI")
	c.want(`"QUEUED"`, "SET", there, "4")
	c.want(`["OK"]`, "EXEC")
	c.want("(error) MOVED 12714 ::1:6", "GET", alsoThere)
	c.want(`"1"`, "GET", here)
	ordinary := newClient(t, impatient{mustDial(t, s.addr)})
	ordinary.want(`"4"`, "GET", there)
}

func TestClusterCommands(t *testing.T) {
	node := newFakeNode(t, 4)
	node.topology = &topology.Topology{
		Nodes: []topology.Node{{ID: "self", Host: "10.0.0.1", Port: 1, PeerPort: 11, Up: true}, {ID: "other", Host: "10.0.0.2", Port: 2, PeerPort: 12}},
		Slots: []topology.OwnedSlots{{Range: node.slots.At(0), Node: 0}, {Range: node.slots.At(1), Node: 1}, {Range: node.slots.At(2), Node: 0}, {Range: node.slots.At(3), Node: 0}},
	}
	s := newClusterServer(t, node)
	c := s.dial()
	c.want("[[(integer) 0 (integer) 4095 [\"10.0.0.1\" (integer) 1 \"self\" []]] [(integer) 4096 (integer) 8191 [\"10.0.0.2\" (integer) 2 \"other\" []]] "+
		"[(integer) 8192 (integer) 12287 [\"10.0.0.1\" (integer) 1 \"self\" []]] [(integer) 12288 (integer) 16383 [\"10.0.0.1\" (integer) 1 \"self\" []]]]", "CLUSTER", "SLOTS")
	c.want(strconv.Quote("self 10.0.0.1:1@11 myself,master - 0 0 1 connected 0-4095 8192-12287 12288-16383\n"+
		"other 10.0.0.2:2@12 master,fail - 0 0 1 disconnected 4096-8191\n"), "CLUSTER", "NODES")
	c.want(`"self"`, "CLUSTER", "MYID")
	c.want(`"OK"`, "ASKING")
	ordinary := newClient(t, impatient{mustDial(t, s.addr)})
	ordinary.wantPrefix("(error) ERR This instance has cluster support disabled", "CLUSTER", "SLOTS")
	ordinary.wantPrefix("(error) ERR This instance has cluster support disabled", "ASKING")
}

// withReplicas returns the topology of a replica: another node leads all slots, and a third one is its replica too.
func withReplicas() *topology.Topology {
	return &topology.Topology{
		Nodes: []topology.Node{
			{ID: "c", Host: "h", Port: 3, PeerPort: 13, Up: true, Master: "a"},
			{ID: "a", Host: "h", Port: 1, PeerPort: 11, Up: true},
			{ID: "b", Host: "h", Port: 2, PeerPort: 12, Up: true, Master: "a"},
		},
		Slots: []topology.OwnedSlots{{Range: slot.All, Node: 1, Leads: true}},
	}
}

// A client that knows only the master cannot find the next one.
func TestReplicasAreNamed(t *testing.T) {
	node := newFakeNode(t, 1)
	node.topology = withReplicas()
	c := newClusterServer(t, node).dial()
	c.want(`[[(integer) 0 (integer) 16383 ["h" (integer) 1 "a" []] ["h" (integer) 2 "b" []] ["h" (integer) 3 "c" []]]]`, "CLUSTER", "SLOTS")
	c.want(strconv.Quote("c h:3@13 myself,slave a 0 0 1 connected\na h:1@11 master - 0 0 1 connected 0-16383\nb h:2@12 slave a 0 0 1 connected\n"),
		"CLUSTER", "NODES")
	member := func(id string, port int, role string) string {
		return fmt.Sprintf(`["id" %q "port" (integer) %d "ip" "h" "endpoint" "h" "role" %q "replication-offset" (integer) 0 "health" "online"]`, id, port, role)
	}
	c.want(`[["slots" [(integer) 0 (integer) 16383] "nodes" [`+member("a", 1, "master")+" "+member("b", 2, "replica")+" "+member("c", 3, "replica")+"]]]",
		"CLUSTER", "SHARDS")
	c.want(`"a"`, "CLUSTER", "MYSHARDID")
	c.want(`["b h:2@12 slave a 0 0 1 connected" "c h:3@13 myself,slave a 0 0 1 connected"]`, "CLUSTER", "REPLICAS", "a")
	c.want("(error) ERR The specified node is not a master", "CLUSTER", "SLAVES", "b")
	c.want("(error) ERR Unknown node x", "CLUSTER", "REPLICAS", "x")
}

// A replica answers for its master, as in Redis. So a client that still takes it for the master misses no key.
func TestAReplicaReadsForItsMaster(t *testing.T) {
	node := newFakeNode(t, 1)
	node.topology = withReplicas()
	s := newClusterServer(t, node)
	newClient(t, impatient{mustDial(t, s.addr)}).want(`"OK"`, "SET", "foo", "1")
	c := s.dial()
	c.want("(integer) 1", "DBSIZE")
	c.want(`["foo"]`, "KEYS", "*")
	s.dial().want("(error) MOVED 12182 h:1", "GET", "foo")
	c.want(`"OK"`, "READONLY")
	c.want(`"1"`, "GET", "foo")
	c.want("(error) MOVED 12182 h:1", "SET", "foo", "2")
}

// When the lead changes, the cached topologies of two nodes may name each other. No time passes in this test.
func TestOnlyPresentKnowledgeRedirects(t *testing.T) {
	node := newFakeNode(t, 1)
	s := newClusterServer(t, node)
	become := func(owner int, leads bool) {
		next := withReplicas()
		next.Slots[0].Node, next.Slots[0].Leads = owner, leads
		node.topology = next
	}
	become(1, true)
	first := s.dial()
	first.want("(error) MOVED 12182 h:1", "SET", "foo", "1")
	become(0, true)
	s.dial().want(`"OK"`, "SET", "foo", "1")
	become(2, true)
	first.want("(error) MOVED 12182 h:2", "SET", "foo", "1")
	become(1, false) // during an election
	first.want(`"OK"`, "SET", "foo", "1")
	become(0, true)
	first.want(`"OK"`, "SET", "foo", "1")
}

// Cluster-aware clients add up PUBSUB NUMSUB of all masters, or of all nodes, so each subscriber must count at exactly one master.
func TestMastersShareTheSubscribers(t *testing.T) {
	node := newFakeNode(t, 2)
	node.async = true // the other node has one subscriber of each channel
	s := newClusterServer(t, node)
	for range 2 {
		subscriber := s.dial()
		subscriber.do("SUBSCRIBE", "b")
		subscriber.do("SSUBSCRIBE", "b") // in the first tablet
	}
	c, anyone := s.dial(), newClient(t, impatient{mustDial(t, s.addr)})
	self, other := topology.Node{ID: "self"}, topology.Node{ID: "other"}
	for _, k := range []struct {
		name          string
		nodes         []topology.Node
		owners        [2]int
		plain, shards int
	}{
		{"two masters", []topology.Node{self, other}, [2]int{0, 1}, 2, 3},
		{"the shard channel is the other master's", []topology.Node{self, other}, [2]int{1, 0}, 2, 0},
		{"a master with a replica", []topology.Node{self, {ID: "other", Master: "self"}}, [2]int{0, 0}, 3, 3},
		{"a replica", []topology.Node{{ID: "self", Master: "other"}, other}, [2]int{1, 1}, 0, 0},
		{"the other node has no tablet", []topology.Node{self, other}, [2]int{0, 0}, 3, 3},
		{"this node has no tablet", []topology.Node{self, other}, [2]int{1, 1}, 0, 0},
		{"the other node has no address", []topology.Node{self}, [2]int{0, 0}, 3, 3},
	} {
		node.topology = &topology.Topology{Nodes: k.nodes}
		for i, owner := range k.owners {
			node.topology.Slots = append(node.topology.Slots, topology.OwnedSlots{Range: node.slots.At(i), Node: owner})
		}
		s.passed.Add(int64(2 * topologyAge))
		for subcommand, n := range map[string]int{"NUMSUB": k.plain, "SHARDNUMSUB": k.shards} {
			if got, want := c.do("PUBSUB", subcommand, "b"), fmt.Sprintf(`["b" (integer) %d]`, n); got != want {
				t.Errorf("%s: %s answers %s, want %s", k.name, subcommand, got, want)
			}
			anyone.want(`["b" (integer) 3]`, "PUBSUB", subcommand, "b")
		}
		for subcommand, n := range map[string]int{"CHANNELS": k.plain, "SHARDCHANNELS": k.shards} {
			if got := c.do("PUBSUB", subcommand); (got == `["b"]`) != (n > 0) {
				t.Errorf("%s: %s answers %s", k.name, subcommand, got)
			}
		}
	}
}
