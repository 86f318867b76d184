package sim

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// Distance is not a fault: it lasts for the life of a world. The lanes of a connection are modelled after package peer.

// Path describes both directions between two machines.
type Path struct {
	// RoundTrip is added to the usual time of a round trip, which is below a millisecond.
	RoundTrip time.Duration
	// Bandwidth limits each direction, in bytes a second. 0 means unlimited.
	Bandwidth int64
}

// Apart returns the configuration with a round trip between all machines, and with a RequestTimeout of at least 20 of them. If regions is
// true, the machines are in three regions instead, in turn. The first two are a tenth of the round trip apart. The links to the third one
// have the whole, and the least bandwidth that Quord supports.
func (c Config) Apart(roundTrip time.Duration, regions bool) Config {
	if roundTrip == 0 {
		return c
	}
	c.RequestTimeout = max(requestTimeout, 20*roundTrip)
	c.Paths = func(a, b int) Path {
		switch {
		case !regions:
			return Path{RoundTrip: roundTrip}
		case a%3 == b%3:
			return Path{}
		case a%3 == 2 || b%3 == 2:
			return Path{RoundTrip: roundTrip, Bandwidth: links.MinRate}
		}
		return Path{RoundTrip: roundTrip / 10}
	}
	return c
}

// path returns the path between two machines.
func (w *World) path(a, b *Machine) Path {
	var p Path
	if ends := pair(a, b); w.cfg.Paths != nil {
		p = w.cfg.Paths(ends[0], ends[1])
	}
	set(&p.Bandwidth, w.cfg.Bandwidth)
	return p
}

// transmitter is one direction of a link with limited bandwidth.
type transmitter struct {
	free    time.Duration // when it has transmitted all bytes in its socket
	lanes   [links.Lanes][]waitingFrame
	pumping bool
	// queued and written are the fields of links.Link.
	queued, written uint64
}

// waitingFrame is a frame in the lane links.Long or links.Copy.
type waitingFrame struct {
	frame []byte
	sent  int
	since time.Duration
}

// transmit puts bytes into the socket of a direction, and returns when the last one leaves.
func (n *network) transmit(l *link, side, bytes int) time.Duration {
	if l.path.Bandwidth == 0 {
		return n.w.now
	}
	s := &l.senders[side]
	s.free = max(s.free, n.w.now) + l.path.takes(bytes)
	return s.free
}

func (p Path) takes(bytes int) time.Duration {
	return time.Duration(bytes) * sec / time.Duration(p.Bandwidth)
}

// enqueue adds a frame to a lane.
func (n *network) enqueue(l *link, side int, lane links.Lane, frame []byte) {
	s := &l.senders[side]
	s.lanes[lane] = append(s.lanes[lane], waitingFrame{frame: frame, since: n.w.now})
	if lane == links.Long {
		s.queued += uint64(len(frame))
	}
	if !s.pumping {
		s.pumping = true
		n.pump(l, side)
	}
}

// pump puts a piece of each lane into the socket, and goes on when the socket has room.
func (n *network) pump(l *link, side int) {
	s := &l.senders[side]
	if s.pumping = l.open && len(s.lanes[links.Long])+len(s.lanes[links.Copy]) > 0; !s.pumping {
		return
	}
	for lane := links.Long; lane < links.Lanes; lane++ {
		if len(s.lanes[lane]) == 0 {
			continue
		}
		f := &s.lanes[lane][0]
		piece := min(len(f.frame)-f.sent, links.Piece)
		leaves := n.transmit(l, side, piece)
		l.meters[1-side].Received(piece, l.path.takes(piece))
		if lane == links.Long {
			s.written += uint64(piece)
			l.meters[side].Moved(f.since, n.w.now)
			l.meters[1-side].Moved(f.since, n.w.now)
		}
		if f.sent += piece; f.sent == len(f.frame) {
			n.arrive(l, side, f.frame, leaves)
			s.lanes[lane] = s.lanes[lane][1:]
		}
	}
	n.w.queue.add(max(s.free-l.path.takes(links.MaxUnsent), n.w.now), func() { n.pump(l, side) })
}

// linkTo implements membership.Config.Link.
func (m *Machine) linkTo(node ident.NodeID) links.Link {
	other := m.w.byID[node]
	if other == nil || m.w.cfg.Paths == nil && m.w.cfg.Bandwidth == 0 {
		return links.Link{}
	}
	l := m.w.network.link(m, other)
	if l == nil {
		return links.Link{}
	}
	side := l.side(m.proc)
	measured := l.meters[side].Link(m.w.now)
	measured.Queued, measured.Written = l.senders[side].queued, l.senders[side].written
	return measured
}
