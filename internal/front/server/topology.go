package server

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// Cluster-aware clients connect to an address of their own (ServeCluster). They learn from CLUSTER SLOTS which node leads the
// tablet of a key, and send each command there. On that address the node plays the part of a master of Redis Cluster, with one
// difference: it also serves the keys of other nodes.

const (
	// topologyAge is the maximum age of the topology that clients see.
	topologyAge = 100 * time.Millisecond
	// hintAge is the maximum age of the topology by which a session decides that a command needs no redirection.
	hintAge = time.Second
)

// topologyCache holds the latest topology, because any number of clients may ask for it.
type topologyCache struct {
	asked atomic.Uint64 // how often the node was asked; changed under mu

	mu   sync.Mutex // held while the node is asked, so that one session asks for all
	last *topology.Topology
	at   time.Time
}

// topology returns which node serves which slots, at most maxAge old. With 0 it is from after the start of the call.
func (s *Server) topology(maxAge time.Duration) *topology.Topology {
	c := &s.topologyCache
	before := c.asked.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := s.cfg.Now(); c.asked.Load() == before && (c.last == nil || now.Sub(c.at) >= maxAge || maxAge == 0) {
		c.asked.Add(1)
		t := s.backend.Topology()
		c.last, c.at = &t, now
	}
	return c.last
}

// tablets returns the tablets that a command on the whole keyspace covers: all, or those of this node's shard for a cluster-aware
// client, which asks one node of every shard and adds up the replies.
func (s *Server) tablets(clusterAware bool) []slot.Range {
	all := fanout.Tablets(s.backend.Slots())
	if !clusterAware {
		return all
	}
	t := s.topology(topologyAge)
	return slices.DeleteFunc(all, func(r slot.Range) bool { return !t.InShard(t.Owner(r.First)) })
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
	to   string // the address
	// answered is the number of commands that the session had answered. It is the same within a batch.
	answered int64
}

// replyMoved answers a command with MOVED if another node leads the tablet of its first key, so that a cluster-aware client fetches
// the new topology. It does that rarely: this node serves the key as well.
//
// Only the present knowledge of this node sends a client away, not a guess or a cached topology. Of two replicas that name each
// other as the leader, one would have to be in an older term than it was, so clients are not sent back and forth.
func (c *session) replyMoved(b *batch, spec *eval.Spec, args [][]byte) bool {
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
	m, again := &c.lastMoved, since < redirectEvery
	if !again || m.answered != c.commands.Load() { // the commands of one batch go together
		level := c.level.Load()
		readOnly := level != nil && level.Kind != request.Leader && !spec.IsWrite()
		if !again && c.srv.topology(hintAge).Redirection(s, readOnly) == "" {
			return false
		}
		to := c.srv.topology(0).Redirection(s, readOnly)
		if to == "" {
			return false
		}
		if !again {
			m.slot, m.at = s, now
		}
		m.to, m.answered = to, c.commands.Load()
	}
	b.inline = resp.AppendError(b.inline, "MOVED "+strconv.Itoa(int(s))+" "+m.to)
	return true
}
