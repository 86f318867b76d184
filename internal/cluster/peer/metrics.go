package peer

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Metrics are the metrics of a Transport. Counters start when it is opened.
type Metrics struct {
	// Peers holds all nodes with a connection or a SetPeer, ordered by id.
	Peers []PeerMetrics
	// QueueLimit is the limit of each QueueBytes.
	QueueLimit int
	// Failed counts handshakes that were invalid or too slow, and Refused those that one side refused.
	Failed, Refused uint64
	// Overrun counts incoming connections that were closed because of Settings.MaxStrangers.
	Overrun uint64
}

// PeerMetrics are the metrics of the connections with one node. When the node has neither a connection nor a SetPeer,
// its counters are deleted and later start again at zero.
type PeerMetrics struct {
	ID        ident.NodeID
	Connected bool
	// Connects counts the connections with the node.
	Connects uint64
	// BytesIn and BytesOut count all frames, including those of keepalive, before encryption.
	BytesIn, BytesOut uint64
	// QueueBytes is the size of the waiting frames. QueueFull counts the frames that Send refused because the queue was
	// full.
	QueueBytes int
	QueueFull  uint64
	// RTT is the smoothed round-trip time of keepalive frames; 0 means unknown.
	RTT time.Duration
}

// stats are the counters of one link.
type stats struct {
	connects, bytesIn, bytesOut, queueFull atomic.Uint64
}

// counters are the counters of a Transport.
type counters struct {
	failed, refused atomic.Uint64
}

// Metrics returns the current metrics.
func (t *Transport) Metrics() Metrics {
	m := Metrics{
		QueueLimit: t.cfg.MaxQueue, Failed: t.counters.failed.Load(), Refused: t.counters.refused.Load(), Overrun: t.strangers.closed.Load(),
	}
	live := *t.live.Load()
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, l := range t.links {
		p := PeerMetrics{
			ID: id, Connects: l.stats.connects.Load(),
			BytesIn: l.stats.bytesIn.Load(), BytesOut: l.stats.bytesOut.Load(),
			QueueFull: l.stats.queueFull.Load(),
		}
		if c := live[id]; c != nil {
			p.Connected = true
			p.QueueBytes = c.out.size()
			p.RTT = time.Duration(c.rtt.Load())
		}
		m.Peers = append(m.Peers, p)
	}
	slices.SortFunc(m.Peers, func(a, b PeerMetrics) int { return a.ID.Compare(b.ID) })
	return m
}
