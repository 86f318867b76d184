package server

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Cluster-aware clients connect to an address of their own (ServeCluster). They learn from CLUSTER SLOTS which node leads the
// tablet of a key, and send each command there. On that address the node plays the part of a master of Redis Cluster, with one
// difference: it also serves the keys of other nodes.

// topologyAge is the maximum age of the topology that clients see.
const topologyAge = time.Second

// topologyCache holds the latest topology, because any number of clients may ask for it.
type topologyCache struct {
	mu   sync.Mutex // held while the node is asked, so that one session asks for all
	last *topology.Topology
	at   time.Time
}

// topology returns which node serves which slots, at most topologyAge old.
func (s *Server) topology() *topology.Topology {
	c := &s.topologyCache
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := s.cfg.Now(); c.last == nil || now.Sub(c.at) > topologyAge {
		t := s.backend.Topology()
		c.last, c.at = &t, now
	}
	return c.last
}

// tablets returns the tablets that a command on the whole keyspace covers: all, or those that this node owns for a cluster-aware
// client, which asks every node and adds up the replies.
func (s *Server) tablets(clusterAware bool) []slot.Range {
	all := s.fanout.Tablets()
	if !clusterAware {
		return all
	}
	t := s.topology()
	return slices.DeleteFunc(all, func(r slot.Range) bool { return t.Owner(r.First) != 0 })
}

const (
	// redirectEvery is the minimum time between two redirections of one connection.
	redirectEvery = time.Minute
	// redirectFor is the time for which commands on a redirected slot are redirected as well. A client may have sent several
	// before it reads the first reply, and must send them to the other node in the same order.
	redirectFor = time.Second
)

// lastMoved is the latest MOVED reply to a cluster-aware client.
type lastMoved struct {
	slot uint16
	at   time.Time
}

// replyMoved answers a command with MOVED if another node leads the tablet of its first key, so that a cluster-aware client fetches
// the new topology. It does that rarely: this node serves the key as well.
func (c *session) replyMoved(b *batch, spec *command.Spec, args [][]byte) bool {
	first, last, _ := spec.KeyRange(args)
	if c.transaction.open || first > last {
		return false
	}
	s, now := slot.Of(args[first]), c.srv.cfg.Now()
	if b.slots.Layout().Slot(uint8(c.database.Load()), args[first]) != s {
		return false // the client finds the tablet by CRC16, and could not find this one
	}
	since := now.Sub(c.lastMoved.at)
	if since < redirectEvery && (since > redirectFor || s != c.lastMoved.slot) {
		return false
	}
	t := c.srv.topology()
	owner := t.Owner(s)
	if owner == 0 || t.Nodes[owner].Host == "" {
		return false
	}
	if since >= redirectEvery {
		c.lastMoved = lastMoved{s, now}
	}
	b.inline = resp.AppendError(b.inline, "MOVED "+strconv.Itoa(int(s))+" "+t.Nodes[owner].Addr())
	return true
}
