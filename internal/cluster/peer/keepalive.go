package peer

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// measureEvery is the interval, in multiples of PingEvery, at which busy connections are also pinged to measure the
	// round-trip time.
	measureEvery = 10
	// The connection to a distant node is watched for watchFor after a Send, and probed after quietFor without incoming data.
	// Both are multiples of Silence.
	watchFor, quietFor = 2, 12
)

// watch is the state by which a connection is pinged and found silent. Times are nanoseconds since the Transport was opened.
type watch struct {
	used      atomic.Bool // Send was called since the last tick
	receiving atomic.Bool // a frame is being read or handled
	probe     atomic.Pointer[probe]

	// Only sendKeepalives uses these.
	asked  int64 // time of the last ping
	until  int64 // end of the watch of a distant node
	since  int64 // the last tick at which the connection was not watched
	lateAt int64 // the beginning of the last silence that Config.Late was told of
}

// probe is a single ping on a connection that is not watched. Any incoming data answers it.
type probe struct{ sent, deadline int64 }

// SetDistant sets the nodes whose connections get no pings, except for some time after a Send. Only a probe or a long quiet
// reveals the silence of such a connection.
func (t *Transport) SetDistant(nodes []ident.NodeID) {
	distant := make(map[ident.NodeID]bool, len(nodes))
	for _, id := range nodes {
		distant[id] = true
	}
	t.distant.Store(&distant)
}

// Suspect pings a distant node, and ends its connection if no data arrives within half of Silence.
func (t *Transport) Suspect(id ident.NodeID) {
	if c := (*t.live.Load())[id]; c != nil && (*t.distant.Load())[id] {
		c.startProbe(t.nanos(), t.cfg.Silence/2)
	}
}

// ProbeAll pings all distant nodes, and ends the connections on which no data arrives within Silence.
func (t *Transport) ProbeAll() {
	live, now := *t.live.Load(), t.nanos()
	for id := range *t.distant.Load() {
		if c := live[id]; c != nil {
			c.startProbe(now, t.cfg.Silence)
		}
	}
}

// startProbe sends a ping, unless an unanswered one has an earlier deadline.
func (c *conn) startProbe(now int64, limit time.Duration) {
	next := &probe{now, now + c.allow(limit)}
	if p := c.watch.probe.Load(); p == nil || c.waiting.Load() >= p.sent || p.deadline > next.deadline {
		c.watch.probe.Store(next)
		c.out.queueKeepalive(kindPing, now)
	}
}

// allow adds two round trips to a limit of silence: TCP needs about as long to replace a packet that is lost twice.
func (c *conn) allow(limit time.Duration) int64 {
	return int64(limit + 2*min(c.meter.Link(0).RoundTrip, limit))
}

// sendKeepalives pings the connections and closes the silent ones. This detects nodes that have disappeared without closing
// their connections.
func (t *Transport) sendKeepalives() {
	ticker := time.NewTicker(t.cfg.PingEvery)
	defer ticker.Stop()
	last := t.nanos()
	for {
		if len(*t.live.Load()) == 0 { // a node without others stays asleep
			ticker.Stop()
			select {
			case <-t.published:
			case <-t.ctx.Done():
				return
			}
			ticker.Reset(t.cfg.PingEvery)
			last = t.nanos()
		}
		select {
		case <-ticker.C:
		case <-t.ctx.Done():
			return
		}
		now := t.nanos()
		// If this tick is late, the process was stopped or had no CPU time, and data may have arrived that is not yet
		// read. So do not close any connection before the next tick.
		late := now-last > 2*int64(t.cfg.PingEvery)
		last = now
		distant := *t.distant.Load()
		watchAll := len(distant) == 0 || t.cfg.WatchAll != nil && t.cfg.WatchAll()
		for id, c := range *t.live.Load() {
			if c.watch.used.Swap(false) {
				c.watch.until = now + watchFor*int64(t.cfg.Silence)
			}
			switch {
			case c.probeFailed(now) && !late:
				c.close(ErrSilent)
			case watchAll || !distant[id] || now < c.watch.until:
				c.tickWatched(now, late, len(distant) > 0)
			default:
				c.tickDistant(now)
			}
		}
	}
}

// probeFailed reports whether a probe has had no answer until its deadline.
func (c *conn) probeFailed(now int64) bool {
	p := c.watch.probe.Load()
	if p == nil {
		return false
	}
	if waiting := c.waiting.Load(); waiting == 0 || waiting >= p.sent {
		c.watch.probe.CompareAndSwap(p, nil)
		return false
	}
	return now > p.deadline
}

// tickWatched closes the connection if no data has arrived for Silence. It sends a ping if either direction had no data since
// about the last tick, and from time to time to measure the round-trip time. A pong also counts as data, so on an idle
// connection only one side needs to send pings.
func (c *conn) tickWatched(now int64, late, tell bool) {
	cfg, w := &c.t.cfg, &c.watch
	silent, waiting := int64(0), c.waiting.Load()
	if waiting != 0 {
		silent = now - max(waiting, w.since)
	}
	switch {
	case late:
	case silent > c.allow(cfg.Silence):
		c.close(ErrSilent)
		return
	case silent > int64(cfg.Silence)/2 && tell && cfg.Late != nil && w.lateAt != waiting:
		w.lateAt = waiting
		cfg.Late(c.peer.ID)
	}
	if max(now-c.wrote.Load(), silent) > int64(cfg.PingEvery)*3/4 || now-w.asked > measureEvery*int64(cfg.PingEvery) {
		w.asked = now
		c.out.queueKeepalive(kindPing, now)
	}
}

// tickDistant probes the connection if it has been quiet for long. It also sends a ping while a frame takes long to arrive or to be
// handled: the other node may watch the connection, and its pings wait behind that frame.
func (c *conn) tickDistant(now int64) {
	cfg := &c.t.cfg
	c.watch.since = now
	if waiting := c.waiting.Load(); waiting != 0 && now-waiting > quietFor*int64(cfg.Silence) {
		c.startProbe(now, cfg.Silence)
	} else if c.watch.receiving.Load() && now-c.wrote.Load() > int64(cfg.PingEvery)*3/4 {
		c.out.queueKeepalive(kindPing, now)
	}
}

// keepaliveTime decodes the payload of a ping or a pong.
func keepaliveTime(payload []byte) int64 { return int64(binary.BigEndian.Uint64(payload)) }
