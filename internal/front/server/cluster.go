package server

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

// addr returns host:port as Redis writes it, without brackets around an IPv6 address.
func (n *ClusterNode) addr() string { return n.Host + ":" + strconv.Itoa(n.Port) }

// clusterOnly returns the handler of a command that only cluster-aware clients use.
func clusterOnly(describe func(t *Topology, out []byte) []byte) handler {
	return func(c *session, _ [][]byte, out []byte) []byte {
		if !c.clusterAware {
			return c.clusterDisabled(out)
		}
		return describe(c.srv.topology(), out)
	}
}

func (c *session) clusterDisabled(out []byte) []byte {
	where := "the address for cluster-aware clients is switched off (--cluster-addr)"
	if addr := c.srv.backend.Identity().ClusterAddr; addr != "" {
		where = "cluster-aware clients connect to " + addr
	}
	return resp.AppendError(out, "ERR This instance has cluster support disabled: this address serves all keys as one big Redis; "+where)
}

// acceptMode implements ASKING. Every node serves every key.
func acceptMode(_ *Topology, out []byte) []byte { return resp.AppendOK(out) }

func (t *Topology) appendID(out []byte) []byte { return resp.AppendBulk(out, t.Nodes[0].ID) }

func (t *Topology) appendInfo(out []byte) []byte {
	serving := map[int]bool{}
	for _, s := range t.Slots {
		serving[s.Node] = true
	}
	var p infoText
	p.lines("cluster_state", "ok", "cluster_slots_assigned", slot.Count, "cluster_slots_ok", slot.Count, "cluster_slots_pfail", 0,
		"cluster_slots_fail", 0, "cluster_known_nodes", len(t.Nodes), "cluster_size", len(serving), "cluster_current_epoch", 1,
		"cluster_my_epoch", 1, "cluster_stats_messages_sent", 0, "cluster_stats_messages_received", 0,
		"total_cluster_links_buffer_limit_exceeded", 0)
	return resp.AppendVerbatim(out, p.String())
}

// appendSlots appends the reply to CLUSTER SLOTS.
func (t *Topology) appendSlots(out []byte) []byte {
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

// appendShards appends the reply to CLUSTER SHARDS: one shard for each node.
func (t *Topology) appendShards(out []byte) []byte {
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

// appendNodes appends the reply to CLUSTER NODES: a line for each node, with its slots at the end.
func (t *Topology) appendNodes(out []byte) []byte {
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
		lines[i] = fmt.Sprintf("%s %s@%d %s - 0 0 1 %s", n.ID, n.addr(), n.PeerPort, flags, link)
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

func mode(clusterAware bool) string {
	if clusterAware {
		return "cluster"
	}
	return "standalone"
}
