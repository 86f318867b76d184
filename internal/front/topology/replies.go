package topology

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Addr returns host:port as Redis writes it, without brackets around an IPv6 address.
func (n *Node) Addr() string { return n.Host + ":" + strconv.Itoa(n.Port) }

// AppendID appends the reply to CLUSTER MYID.
func (t *Topology) AppendID(out []byte) []byte { return resp.AppendBulk(out, t.Nodes[0].ID) }

// AppendInfo appends the reply to CLUSTER INFO.
func (t *Topology) AppendInfo(out []byte) []byte {
	return resp.AppendVerbatim(out, fmt.Sprintf("cluster_state:ok\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%[1]d\r\n"+
		"cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\ncluster_current_epoch:1\r\n"+
		"cluster_my_epoch:1\r\ncluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n"+
		"total_cluster_links_buffer_limit_exceeded:0\r\n", slot.Count, len(t.Nodes), len(t.owners())))
}

// AppendShardID appends the reply to CLUSTER MYSHARDID. A shard has the ID of its master.
func (t *Topology) AppendShardID(out []byte) []byte { return resp.AppendBulk(out, t.Shard()) }

// AppendSlots appends the reply to CLUSTER SLOTS.
func (t *Topology) AppendSlots(out []byte) []byte {
	texts := make([][]byte, len(t.Nodes)) // of each master and its replicas
	counts := make([]int, len(t.Nodes))
	out = resp.AppendArray(out, len(t.Slots))
	for _, s := range t.Slots {
		if texts[s.Node] == nil {
			for _, n := range t.shardOf(s.Node) {
				text := resp.AppendInt(resp.AppendBulk(resp.AppendArray(texts[s.Node], 4), n.Host), int64(n.Port))
				texts[s.Node] = resp.AppendArray(resp.AppendBulk(text, n.ID), 0)
				counts[s.Node]++
			}
		}
		out = resp.AppendArray(out, 2+counts[s.Node])
		out = resp.AppendInt(resp.AppendInt(out, int64(s.First)), int64(s.Last()))
		out = append(out, texts[s.Node]...)
	}
	return out
}

// shardOf returns the master at a position, followed by its replicas.
func (t *Topology) shardOf(master int) []Node {
	return append([]Node{t.Nodes[master]}, t.replicasOf(t.Nodes[master].ID)...)
}

// owners returns the positions of the nodes that have slots, in ascending order.
func (t *Topology) owners() (nodes []int) {
	for _, s := range t.Slots {
		nodes = append(nodes, s.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// slotsOf returns the slots of the node at a position.
func (t *Topology) slotsOf(node int) (owned []slot.Range) {
	for _, s := range t.Slots {
		if s.Node == node {
			owned = append(owned, s.Range)
		}
	}
	return owned
}

// AppendShards appends the reply to CLUSTER SHARDS: one shard for each master with slots.
// A dead node has none. If it were listed, go-redis would send it DBSIZE, SCRIPT LOAD and the like, and fail.
func (t *Topology) AppendShards(out []byte) []byte {
	masters := t.owners()
	out = resp.AppendArray(out, len(masters))
	for _, i := range masters {
		owned, nodes := t.slotsOf(i), t.shardOf(i)
		out = resp.AppendMap(out, 2)
		out = resp.AppendArray(resp.AppendBulk(out, "slots"), 2*len(owned))
		for _, s := range owned {
			out = resp.AppendInt(resp.AppendInt(out, int64(s.First)), int64(s.Last()))
		}
		out = resp.AppendArray(resp.AppendBulk(out, "nodes"), len(nodes))
		for _, n := range nodes {
			out = n.appendToShard(out)
		}
	}
	return out
}

func (n *Node) appendToShard(out []byte) []byte {
	role, health := "master", "online"
	if n.Master != "" {
		role = "replica"
	}
	if !n.Up {
		health = "fail"
	}
	out = resp.AppendMap(out, 7)
	out = appendPair(out, "id", n.ID)
	out = resp.AppendInt(resp.AppendBulk(out, "port"), int64(n.Port))
	out = appendPair(out, "ip", n.Host)
	out = appendPair(out, "endpoint", n.Host)
	out = appendPair(out, "role", role)
	out = resp.AppendInt(resp.AppendBulk(out, "replication-offset"), 0)
	return appendPair(out, "health", health)
}

// AppendNodes appends the reply to CLUSTER NODES: a line for each node, with its slots at the end.
func (t *Topology) AppendNodes(out []byte) []byte {
	lines := make([]string, len(t.Nodes))
	for i := range t.Nodes {
		lines[i] = t.lineOf(&t.Nodes[i])
		for _, s := range t.slotsOf(i) {
			lines[i] += " " + strconv.Itoa(int(s.First))
			if s.Last() != s.First {
				lines[i] += "-" + strconv.Itoa(int(s.Last()))
			}
		}
	}
	slices.Sort(lines[1:])
	return resp.AppendVerbatim(out, strings.Join(lines, "\n")+"\n")
}

// lineOf returns the line of a node in CLUSTER NODES, without its slots.
func (t *Topology) lineOf(n *Node) string {
	flags, master, link := "master", "-", "connected"
	if n.Master != "" {
		flags, master = "slave", n.Master
	}
	switch {
	case !n.Up:
		flags, link = flags+",fail", "disconnected"
	case n.ID == t.Nodes[0].ID:
		flags = "myself," + flags
	}
	return fmt.Sprintf("%s %s@%d %s %s 0 0 1 %s", n.ID, n.Addr(), n.PeerPort, flags, master, link)
}

// AppendReplicas appends the reply to CLUSTER REPLICAS id.
func (t *Topology) AppendReplicas(out []byte, id string) []byte {
	i := slices.IndexFunc(t.Nodes, func(n Node) bool { return n.ID == id })
	switch {
	case i < 0:
		return resp.AppendError(out, fmt.Sprintf("ERR Unknown node %.128s", id))
	case t.Nodes[i].Master != "":
		return resp.AppendError(out, "ERR The specified node is not a master")
	}
	replicas := t.replicasOf(id)
	out = resp.AppendArray(out, len(replicas))
	for _, n := range replicas {
		out = resp.AppendBulk(out, t.lineOf(&n))
	}
	return out
}

func appendPair(out []byte, key, value string) []byte {
	return resp.AppendBulk(resp.AppendBulk(out, key), value)
}
