package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// network connects the machines. Two processes share one connection, which delivers frames in order, like that of
// package peer. When a connection breaks, frames in flight are lost, and each side learns of it after a delay.
type network struct {
	w     *World
	links map[[2]int]*link // by the machines' indexes, the lower first
	// cuts counts the faults that interrupt each direction, because faults overlap.
	cuts map[direction]int
	// Faults that apply to all frames.
	loss, twice, swap float64
	slow              time.Duration // largest additional delay of a frame
	slowTo            map[direction]time.Duration
	// silentNames counts the faults during which no name can be looked up.
	silentNames int

	chances map[direction]*linkChance

	traffic Traffic
	// complete is set while no connection can be missing, which saves the search for one.
	complete bool
}

// direction is one direction between two machines.
type direction struct{ from, to int }

// link is a connection.
type link struct {
	ends    [2]*Process // the process on the machine with the lower index first
	open    bool
	since   time.Duration    // time of the handshake
	last    [2]time.Duration // arrival of the last frame in each direction
	path    Path
	senders [2]transmitter
	meters  [2]links.Meter // of each end
	held    [2][][]byte    // frames that wait for the end of a cut
	// unsent counts the bytes in flight in each direction, held frames included.
	unsent [2]int
	told   [2]bool        // the sides that have noticed the end of the connection
	chance [2]*linkChance // the generators of each direction
}

const (
	// The usual time that a frame takes.
	minLatency, maxLatency = 100 * time.Microsecond, 600 * time.Microsecond
	// silence is the time without a frame after which a node closes a connection: package peer's default.
	silence = time.Second
	// closeAfter is the time for which the connection to a removed node stays open.
	closeAfter = time.Second
	// maxHeld bounds the frames that wait for the end of a cut, like an outbox. Further frames are lost.
	maxHeld = 1 << 14
)

func (n *network) init(w *World) {
	n.w, n.links, n.cuts, n.slowTo = w, map[[2]int]*link{}, map[direction]int{}, map[direction]time.Duration{}
	n.chances = map[direction]*linkChance{}
}

func pair(a, b *Machine) [2]int { return [2]int{min(a.index, b.index), max(a.index, b.index)} }

// link returns the open connection between two machines, or nil.
func (n *network) link(a, b *Machine) *link {
	if l := n.links[pair(a, b)]; l != nil && l.open {
		return l
	}
	return nil
}

// side returns the index of a process in the link's ends.
func (l *link) side(p *Process) int {
	if l.ends[0] == p {
		return 0
	}
	return 1
}

// dial opens the connections that a process needs: to the members in its registry, at the addresses there, and to its
// seeds while it is not a member. It closes connections to removed members.
func (n *network) dial(p *Process) {
	if n.complete {
		return
	}
	reg := p.core.Membership().Registry()
	for _, o := range n.w.machines {
		if o == p.m || o.dir.id == p.m.dir.id {
			continue
		}
		l := n.links[pair(p.m, o)]
		switch {
		case l != nil && l.open && reg != nil:
			if _, gone := reg.Removed(o.dir.id); gone && l.ends[1-l.side(p)].m == o {
				n.w.after(closeAfter, func() { n.closeLink(l, 0, 0) })
			}
		case l != nil || o.proc == nil || o.proc.paused:
		case n.silentNames > 0 && !p.resolved[o.addrs.Peer]:
		default:
			wanted := p.core.Joined() != nil && slices.Contains(p.m.seeds, o)
			if reg != nil && !wanted {
				m, ok := reg.Member(o.dir.id)
				wanted = ok && m.Addresses.Peer == o.addrs.Peer
			}
			if reg != nil && !wanted && n.cuts[direction{p.m.index, o.index}] == 0 {
				n.seek(p, o.proc)
			}
			if wanted && n.cuts[direction{p.m.index, o.index}]+n.cuts[direction{o.index, p.m.index}] == 0 {
				n.handshake(p, o.proc)
			}
		}
	}
}

// seek greets a node that a member has found at another member's address.
func (n *network) seek(p, found *Process) {
	for _, m := range p.core.Membership().Registry().Members() {
		if m.Addresses.Peer == found.m.addrs.Peer && m.ID != found.m.dir.id {
			found.core.Membership().NodeExpected(p.m.dir.id, p.core.Membership().Cluster(), m.ID)
		}
	}
}

// handshake performs the handshake of two processes.
func (n *network) handshake(a, b *Process) {
	for _, side := range [2][2]*Process{{a, b}, {b, a}} {
		me, other := side[0], side[1]
		if err := me.core.Membership().CheckPeer(other.m.dir.id, other.core.Membership().Cluster(), other.core.Membership().Process()); err != nil {
			if text := err.Error(); other.m.refused != text {
				other.m.refused = text
				n.w.logf("%s refuses %s: %s", me.m.Name(), other.m.Name(), text)
			}
			var refusal *membership.Refusal
			if errors.As(err, &refusal) && refusal.Detail() != "" {
				other.post(func() { other.core.Membership().RefusedBy(me.m.dir.id, refusal.Detail()) })
			}
			return
		}
	}
	l := n.connect(a, b)
	a, b = l.ends[0], l.ends[1]
	n.w.note('C', a.m.index, b.m.index, nil)
	up := func(me, other *Process) {
		if n.silentNames == 0 {
			me.resolved[other.m.addrs.Peer] = true
		}
		id, process, in, wall := other.m.dir.id, other.core.Membership().Process(), !other.core.Membership().Cluster().IsZero(), other.m.now().Wall
		me.publishing(func(h *pubsub.Hub) { h.Connected(id) })
		me.post(func() { me.core.Membership().PeerUp(id, process, wall, in) })
	}
	up(a, b)
	up(b, a)
	if a.m.proc != a || b.m.proc != b {
		n.closeLink(l, minLatency, minLatency) // a process has ended during the handshake, as after a disk failure
	}
}

// connect opens a connection between two processes, without telling them.
func (n *network) connect(a, b *Process) *link {
	if a.m.index > b.m.index {
		a, b = b, a
	}
	l := &link{ends: [2]*Process{a, b}, open: true, since: n.w.now, path: n.w.path(a.m, b.m)}
	l.meters[0].Pinged(l.path.RoundTrip)
	l.meters[1].Pinged(l.path.RoundTrip)
	l.chance = [2]*linkChance{n.chance(a.m, b.m), n.chance(b.m, a.m)}
	n.links[pair(a.m, b.m)] = l
	return l
}

// closeLink closes a connection. Each side notices after its own delay, and a new connection is possible only after
// both have.
func (n *network) closeLink(l *link, after0, after1 time.Duration) {
	if !l.open {
		return
	}
	l.open = false
	l.held = [2][][]byte{}
	a, b := l.ends[0], l.ends[1]
	n.w.note('H', a.m.index, b.m.index, nil)
	for i, after := range [2]time.Duration{after0, after1} {
		me, other := l.ends[i], l.ends[1-i]
		id := other.m.dir.id
		tell := func() {
			me.publishing(func(h *pubsub.Hub) { h.Disconnected(id) })
			me.post(func() { me.core.Membership().PeerDown(id) })
			l.told[i] = true
			if l.told[1-i] && n.links[pair(a.m, b.m)] == l {
				delete(n.links, pair(a.m, b.m))
			}
		}
		if after == bySilence {
			me.onSilence(other.m, func() bool { return true }, tell)
		} else {
			n.w.after(after, tell)
		}
	}
}

// gone closes the connections of a process that has ended. The others notice soon if its machine closes them (heard),
// otherwise by the silence.
func (n *network) gone(m *Machine, heard bool) {
	for _, o := range n.w.machines {
		l := n.link(m, o)
		if l == nil {
			continue
		}
		after := l.path.RoundTrip/2 + between(n.chance(m, o).closes, minLatency, 2*time.Millisecond)
		if !heard || n.cuts[direction{m.index, o.index}] > 0 {
			after = bySilence
		}
		if l.ends[0].m == m {
			n.closeLink(l, 0, after)
		} else {
			n.closeLink(l, after, 0)
		}
	}
}

// silenceDelay returns a delay after which one machine notices the silence of another.
func (n *network) silenceDelay(silent, listener *Machine) time.Duration {
	return 2*min(n.w.path(silent, listener).RoundTrip, silence) + between(n.chance(silent, listener).closes, silence, silence+silence/4)
}

// remembers reports whether another node has yet to notice the end of the machine's previous process.
func (n *network) remembers(m *Machine) bool {
	for _, o := range n.w.machines {
		if o != m && n.links[pair(m, o)] != nil {
			return true
		}
	}
	return false
}

// silent closes the connections of a paused process, which answers no ping.
func (n *network) silent(p *Process) {
	for _, o := range n.w.machines {
		if l := n.link(p.m, o); l != nil {
			l.ends[1-l.side(p)].onSilence(p.m, func() bool { return l.open && p.paused }, func() {
				if l.open && p.paused {
					n.closeLink(l, 0, 0)
				}
			})
		}
	}
}

// cut interrupts one direction. The connection survives a short cut; its held frames arrive afterwards.
func (n *network) cut(from, to *Machine) {
	d := direction{from.index, to.index}
	n.w.ring.disturbed()
	n.cuts[d]++
	if n.cuts[d] > 1 {
		return
	}
	l := n.link(from, to)
	if l == nil {
		return
	}
	lasts := func() bool { return l.open && n.cuts[d] > 0 }
	end := func() {
		if !lasts() {
			return
		}
		// The receiver closes the connection, and tells the sender if it can.
		sender := between(n.chance(to, from).closes, minLatency, 2*time.Millisecond)
		if n.cuts[direction{d.to, d.from}] > 0 {
			sender = between(n.chance(to, from).closes, 0, silence/4)
		}
		if l.ends[0].m == to {
			n.closeLink(l, 0, sender)
		} else {
			n.closeLink(l, sender, 0)
		}
	}
	listener, speaker := l.ends[0], l.ends[1]
	if speaker.m == to {
		listener, speaker = speaker, listener
	}
	listener.onSilence(from, lasts, end)
	if !listener.watches(from.dir.id) {
		speaker.onSilence(to, lasts, end) // the listener sends no pings, and gets none to answer
	}
}

// uncut ends one cut of a direction.
func (n *network) uncut(from, to *Machine) {
	d := direction{from.index, to.index}
	if n.cuts[d] == 0 {
		return
	}
	n.cuts[d]--
	if n.cuts[d] > 0 {
		return
	}
	delete(n.cuts, d)
	l := n.link(from, to)
	if l == nil {
		return
	}
	side := 0
	if l.ends[1].m == from {
		side = 1
	}
	held := l.held[side]
	l.held[side] = nil
	for _, frame := range held {
		l.unsent[side] -= len(frame)
		n.deliver(l, side, frame)
	}
}

// troubled reports whether the network may make a running node look dead.
func (n *network) troubled() bool {
	if n.loss > 0 || n.slow > 0 || n.swap > 0 || n.silentNames > 0 {
		return true
	}
	for _, c := range n.cuts { // in any order
		if c > 0 {
			return true
		}
	}
	return len(n.slowTo) > 0
}

// split cuts the selected machines off from all others, in both directions, and returns a function that ends the cut.
func (n *network) split(apart func(*Machine) bool) (heal func()) {
	var cut [][2]*Machine
	for _, a := range n.w.machines {
		for _, b := range n.w.machines {
			if a != b && apart(a) != apart(b) {
				n.cut(a, b)
				cut = append(cut, [2]*Machine{a, b})
			}
		}
	}
	return func() {
		for _, c := range cut {
			n.uncut(c[0], c[1])
		}
		cut = nil
	}
}

// Split partitions the given machines from all others until Heal.
func (w *World) Split(apart ...*Machine) {
	w.network.split(func(m *Machine) bool { return slices.Contains(apart, m) })
}

// Sever interrupts the link between two machines until Heal.
func (w *World) Sever(a, b *Machine) {
	w.network.cut(a, b)
	w.network.cut(b, a)
}

// Disconnect breaks the connection between two machines. Frames in flight are lost, and the nodes connect again.
func (w *World) Disconnect(a, b *Machine) {
	if l := w.network.link(a, b); l != nil {
		w.network.closeLink(l, 0, minLatency)
	}
}

// Lose makes the network lose a share of all frames until Heal.
func (w *World) Lose(share float64) { w.network.loss = share }

// Heal ends all faults of the network.
func (w *World) Heal() { w.network.heal() }

// heal ends all cuts and all other network faults.
func (n *network) heal() {
	for _, a := range n.w.machines {
		for _, b := range n.w.machines {
			for n.cuts[direction{a.index, b.index}] > 0 {
				n.uncut(a, b)
			}
		}
	}
	n.loss, n.twice, n.swap, n.slow = 0, 0, 0, 0
	clear(n.slowTo)
}

// send transmits a frame of a process. It copies the frame.
func (n *network) send(p *Process, to ident.NodeID, frame []byte) {
	o := n.w.byID[to]
	if o == nil {
		return
	}
	for _, c := range n.w.copies {
		if c.dir.id == to && n.link(p.m, c) != nil {
			o = c
		}
	}
	l := n.link(p.m, o)
	if l == nil || l.ends[l.side(p)] != p || l.ends[1-l.side(p)].m.dir.id != to {
		return
	}
	n.traffic.add(frame)
	side := l.side(p)
	if n.loss > 0 && l.chance[side].faults.Float64() < n.loss {
		return
	}
	own := slices.Clone(frame)
	if n.cuts[direction{p.m.index, o.index}] > 0 {
		if len(l.held[side]) < maxHeld {
			l.held[side] = append(l.held[side], own)
			l.unsent[side] += len(own)
		}
		return
	}
	n.deliver(l, side, own)
	if n.twice > 0 && l.chance[side].faults.Float64() < n.twice {
		n.deliver(l, side, slices.Clone(own))
	}
}

// deliver delivers a frame, after all earlier ones of its lane unless frames are being reordered.
func (n *network) deliver(l *link, side int, frame []byte) {
	l.unsent[side] += len(frame)
	if lane := wire.LaneOf(frame); lane != links.Short && l.path.Bandwidth > 0 {
		n.enqueue(l, side, lane, frame)
		return
	}
	n.arrive(l, side, frame, n.transmit(l, side, len(frame)))
}

// arrive delivers a frame whose last byte leaves at a time.
func (n *network) arrive(l *link, side int, frame []byte, leaves time.Duration) {
	from, to := l.ends[side], l.ends[1-side]
	at := leaves + l.path.RoundTrip/2 + between(l.chance[side].latency, minLatency, maxLatency)
	if slow := n.slow + n.slowTo[direction{from.m.index, to.m.index}]; slow > 0 {
		at += between(l.chance[side].faults, 0, slow)
	}
	if n.swap == 0 || l.chance[side].faults.Float64() >= n.swap {
		at = max(at, l.last[side])
		l.last[side] = at
	}
	n.w.queue.add(at, func() {
		l.unsent[side] -= len(frame)
		if !l.open || to.m.proc != to {
			return
		}
		to.m.received += uint64(len(frame))
		n.w.note('F', from.m.index, to.m.index, frame)
		if pubsub.IsFrame(frame) {
			to.receiveMessage(from.m.dir.id, frame)
			return
		}
		to.busy = true
		to.post(func() {
			if err := to.core.Receive(from.m.dir.id, frame); err != nil {
				n.w.violate("%s cannot read a frame of %s: %v", to.m.Name(), from.m.Name(), err)
			}
		})
	})
}
