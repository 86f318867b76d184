package topology

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The commands of Redis Cluster show every node as a master without replicas. A client that has lost the connection to a node asks
// another one, and finds the new owners of the slots.

// Addr returns host:port as Redis writes it, without brackets around an IPv6 address.
func (n *Node) Addr() string { return n.Host + ":" + strconv.Itoa(n.Port) }

// AppendID appends the reply to CLUSTER MYID.
func (t *Topology) AppendID(out []byte) []byte { return resp.AppendBulk(out, t.Nodes[0].ID) }

// AppendInfo appends the reply to CLUSTER INFO.
func (t *Topology) AppendInfo(out []byte) []byte {
	serving := map[int]bool{}
	for _, s := range t.Slots {
		serving[s.Node] = true
	}
	return resp.AppendVerbatim(out, fmt.Sprintf("cluster_state:ok\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%[1]d\r\n"+
		"cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\ncluster_current_epoch:1\r\n"+
		"cluster_my_epoch:1\r\ncluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n"+
		"total_cluster_links_buffer_limit_exceeded:0\r\n", slot.Count, len(t.Nodes), len(serving)))
}

// AppendSlots appends the reply to CLUSTER SLOTS.
func (t *Topology) AppendSlots(out []byte) []byte {
	out = resp.AppendArray(out, len(t.Slots))
	for _, s := range t.Slots {
		n := &t.Nodes[s.Node]
		out = resp.AppendArray(out, 3)
		out = resp.AppendInt(resp.AppendInt(out, int64(s.First)), int64(s.Last()))
		out = resp.AppendArray(out, 4)
		out = resp.AppendInt(resp.AppendBulk(out, n.Host), int64(n.Port))
		out = resp.AppendArray(resp.AppendBulk(out, n.ID), 0)
	}
	return out
}

// AppendShards appends the reply to CLUSTER SHARDS: one shard for each node.
func (t *Topology) AppendShards(out []byte) []byte {
	out = resp.AppendArray(out, len(t.Nodes))
	for i := range t.Nodes {
		n := &t.Nodes[i]
		var owned []OwnedSlots
		for _, s := range t.Slots {
			if s.Node == i {
				owned = append(owned, s)
			}
		}
		out = resp.AppendMap(out, 2)
		out = resp.AppendArray(resp.AppendBulk(out, "slots"), 2*len(owned))
		for _, s := range owned {
			out = resp.AppendInt(resp.AppendInt(out, int64(s.First)), int64(s.Last()))
		}
		health := "online"
		if !n.Up {
			health = "fail"
		}
		out = resp.AppendMap(resp.AppendArray(resp.AppendBulk(out, "nodes"), 1), 7)
		out = appendPair(out, "id", n.ID)
		out = resp.AppendInt(resp.AppendBulk(out, "port"), int64(n.Port))
		out = appendPair(out, "ip", n.Host)
		out = appendPair(out, "endpoint", n.Host)
		out = appendPair(out, "role", "master")
		out = resp.AppendInt(resp.AppendBulk(out, "replication-offset"), 0)
		out = appendPair(out, "health", health)
	}
	return out
}

// AppendNodes appends the reply to CLUSTER NODES: a line for each node, with its slots at the end.
func (t *Topology) AppendNodes(out []byte) []byte {
	lines := make([]string, len(t.Nodes))
	for i := range t.Nodes {
		n := &t.Nodes[i]
		flags, link := "master", "connected"
		if i == 0 {
			flags = "myself,master"
		}
		if !n.Up {
			flags, link = "master,fail", "disconnected"
		}
		lines[i] = fmt.Sprintf("%s %s@%d %s - 0 0 1 %s", n.ID, n.Addr(), n.PeerPort, flags, link)
	}
	for _, s := range t.Slots {
		text := strconv.Itoa(int(s.First))
		if s.Last() != s.First {
			text += "-" + strconv.Itoa(int(s.Last()))
		}
		lines[s.Node] += " " + text
	}
	slices.Sort(lines[1:])
	return resp.AppendVerbatim(out, strings.Join(lines, "\n")+"\n")
}

func appendPair(out []byte, key, value string) []byte {
	return resp.AppendBulk(resp.AppendBulk(out, key), value)
}
