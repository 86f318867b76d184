package pubsub

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// Two members without a connection exchange their frames through a third one, the relay. Such a detour is a connection like any other, and a
// direct one replaces it. The member with the lower identifier opens it; the other one only invites that one to do so.

// detour identifies a connection through a relay. It is zero for a direct connection.
type detour struct {
	relay  ident.NodeID
	number uint64 // chosen by the node that opens it
}

// search is the search for a detour to one member.
type search struct {
	offered detour // has no answer yet; or zero
	tries   int
	nextAt  time.Duration
}

// step is the purpose of a relayed frame.
type step byte

const (
	stepInvite step = iota
	stepOpen
	stepCarry
	stepClose // with the number 0, it closes any detour through this relay
)

// relayed is a frame on its way to the relay, or from there.
type relayed struct {
	step   step
	passed bool         // it comes from the relay
	other  ident.NodeID // the sender if passed is set, and otherwise the receiver
	number uint64
	text   []byte // the frame that stepCarry carries
	frame  Frame  // the decoded text, if passed is set
}

// relayedPrefix begins a relayed frame. It is the answer to a question that is never asked, so older versions ignore it.
const relayedPrefix = "\x86\x00"

func isRelayed(frame []byte) bool {
	return len(frame) >= len(relayedPrefix) && string(frame[:len(relayedPrefix)]) == relayedPrefix
}

func decodeRelayed(frame []byte) (Frame, error) {
	r := codec.NewReader(frame[len(relayedPrefix):])
	head := r.Byte()
	f := &relayed{step: step(head >> 1), passed: head&1 != 0}
	r.Fill(f.other[:])
	f.number, f.text = r.Uvarint(), r.Rest()
	if r.Failed() || f.step > stepClose || isRelayed(f.text) {
		return nil, ErrDamaged
	}
	if f.passed && f.step == stepCarry {
		var err error
		if f.frame, err = Decode(f.text); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// sendRelayed begins a relayed frame on the direct connection to a node.
func (h *Hub) sendRelayed(to ident.NodeID, f relayed) {
	h.frames = append(h.frames, outgoing{to, len(h.out)})
	head := byte(f.step) << 1
	if f.passed {
		head |= 1
	}
	h.out = append(append(append(h.out, relayedPrefix...), head), f.other[:]...)
	h.out = append(binary.AppendUvarint(h.out, f.number), f.text...)
}

func (p *peer) direct() bool { return p != nil && p.connected && p.detour == detour{} }

// seekDetour tries the next relay for an absent member. a may be nil.
func (h *Hub) seekDetour(a *absence) {
	if a == nil || h.peer(a.id) != nil {
		return
	}
	first, _ := h.find(h.self) // so that the nodes of a large cluster ask different relays
	for range h.peers {
		a.search.tries++
		if relay := h.peers[(first+a.search.tries)%len(h.peers)]; relay.direct() && h.members[relay.id] {
			h.offer(a, relay.id)
			return
		}
	}
}

// offer offers a detour to an absent member, or invites it to offer one.
func (h *Hub) offer(a *absence, relay ident.NodeID) {
	a.search.nextAt = h.now + h.patience()
	if h.self.Compare(a.id) > 0 {
		h.sendRelayed(relay, relayed{step: stepInvite, other: a.id})
		return
	}
	h.links++
	a.search.offered = detour{relay, h.links}
	h.sendRelayed(relay, relayed{step: stepOpen, other: a.id, number: h.links})
}

// handleRelayed handles a relayed frame from a direct connection.
func (h *Hub) handleRelayed(from *peer, f *relayed) {
	if !h.members[from.id] || !h.members[f.other] || f.other == h.self || f.other == from.id {
		return
	}
	if !f.passed {
		h.pass(from, f)
		return
	}
	p, a, way := h.peer(f.other), h.absence(f.other), detour{from.id, f.number}
	current, offered := p != nil && p.detour == way, p == nil && a != nil && a.search.offered == way
	switch {
	case f.step == stepInvite:
		if p != nil && !p.direct() { // the other node refuses this frame if it has given up the detour
			h.confirm(p, false)
		} else if p == nil && a != nil && a.search.offered == (detour{}) {
			h.offer(a, from.id)
		}
	case f.step == stepClose:
		if current || p != nil && p.detour.relay == from.id && f.number == 0 {
			h.drop(p)
		} else if offered {
			a.search.offered = detour{}
		}
	case current:
		h.handle(p, f.frame)
	case f.step == stepOpen && !p.direct() && (a != nil || p != nil): // a new member is about to connect directly
		h.connect(f.other, way)
	case f.step == stepCarry && offered:
		a.search.offered = detour{}
		h.handle(h.connect(f.other, way), f.frame)
	default:
		h.sendRelayed(from.id, relayed{step: stepClose, other: f.other, number: f.number})
	}
}

// pass passes a frame on as the relay.
func (h *Hub) pass(from *peer, f *relayed) {
	to := h.peer(f.other)
	switch {
	case to.direct():
		if !slices.Contains(to.partners, from.id) {
			to.partners = append(to.partners, from.id)
		}
		h.sendRelayed(to.id, relayed{step: f.step, passed: true, other: from.id, number: f.number, text: f.text})
	case f.step == stepOpen, f.step == stepCarry:
		h.sendRelayed(from.id, relayed{step: stepClose, passed: true, other: f.other, number: f.number})
	}
}

// closeDetours ends the detours that have used a connection.
func (h *Hub) closeDetours(p *peer) {
	for _, id := range p.partners {
		if h.peer(id).direct() {
			h.sendRelayed(id, relayed{step: stepClose, passed: true, other: p.id})
		}
	}
	for _, o := range slices.Clone(h.peers) {
		if o.detour != (detour{}) && o.detour.relay == p.id {
			h.drop(o)
		}
	}
}
