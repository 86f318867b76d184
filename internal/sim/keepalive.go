package sim

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// The simulator sends no pings. It computes when package peer would notice a silent connection: after a second if the process
// watches it, and otherwise a second after the process has used or probed it.

const (
	// Package peer's defaults: a used connection is watched for watchFor, and any other one is probed after quietFor.
	watchFor, quietFor = 2 * time.Second, 12 * time.Second
	// bySilence is the delay of closeLink for a side that has to notice the silence.
	bySilence time.Duration = -1
)

// keepalives is a process's view of its connections to distant members.
type keepalives struct {
	// usedAt has an entry for each distant member: when the process last sent it more than background traffic.
	usedAt    map[ident.NodeID]time.Duration
	unnoticed []*silentLink
}

// silentLink is a connection that has fallen silent.
type silentLink struct {
	from    ident.NodeID
	delay   time.Duration // from the first unanswered ping to the end of the connection
	lasts   func() bool
	end     func()
	watched bool
	ended   bool
}

// watches reports whether a process pings a node.
func (p *Process) watches(id ident.NodeID) bool {
	at, distant := p.keepalives.usedAt[id]
	return !distant || at > 0 && p.w.now < at+watchFor
}

// Watched returns the number of members that the machine's process is connected to and pings.
func (m *Machine) Watched() int {
	return len(slices.DeleteFunc(m.Core().Membership().Others(), func(id ident.NodeID) bool { return !m.proc.watches(id) }))
}

// onSilence calls end when a process would close its connection to a machine that is silent from now on. lasts reports whether
// the machine is still silent; end has to check that itself.
func (p *Process) onSilence(silent *Machine, lasts func() bool, end func()) {
	s := &silentLink{from: silent.dir.id, delay: p.w.network.silenceDelay(silent, p.m), lasts: lasts, end: end}
	switch k := &p.keepalives; {
	case len(k.usedAt) == 0:
		p.w.after(s.delay, end)
	case p.watches(s.from):
		p.watch(s)
	default:
		k.unnoticed = append(k.unnoticed, s)
		p.endAfter(s, quietFor+s.delay)
	}
}

// watch begins to ping a silent connection.
func (p *Process) watch(s *silentLink) {
	if s.watched {
		return
	}
	s.watched = true
	p.w.after(s.delay/2, func() {
		if !s.ended && s.lasts() {
			p.post(func() { p.core.Membership().PeerLate(s.from) })
		}
	})
	p.endAfter(s, s.delay)
}

func (p *Process) endAfter(s *silentLink, d time.Duration) {
	p.w.after(d, func() {
		if !s.ended {
			s.ended = true
			p.keepalives.unnoticed = slices.DeleteFunc(p.keepalives.unnoticed, func(o *silentLink) bool { return o == s })
			s.end()
		}
	})
}

// noteSent records a frame for a node, like peer.Transport.Send.
func (p *Process) noteSent(to ident.NodeID, frame []byte) {
	k := &p.keepalives
	if _, distant := k.usedAt[to]; !distant || !pubsub.IsFrame(frame) && wire.IsBackground(frame) {
		return
	}
	k.usedAt[to] = p.w.now
	for _, s := range k.unnoticed {
		if s.from == to {
			p.watch(s)
		}
	}
}

// adoptWatch carries out the membership's wishes for the connections, like the worker of package node.
func (p *Process) adoptWatch() {
	k, wish := &p.keepalives, p.core.Membership().TakeWatch()
	if wish.Changed {
		old := k.usedAt
		k.usedAt = make(map[ident.NodeID]time.Duration, len(wish.Distant))
		for _, id := range wish.Distant {
			k.usedAt[id] = old[id]
		}
	}
	if !wish.Changed && !wish.ProbeAll && len(wish.Suspects) == 0 {
		return
	}
	for _, s := range k.unnoticed {
		switch {
		case slices.Contains(wish.Suspects, s.from):
			p.endAfter(s, s.delay-silence/2)
		case p.watches(s.from):
			p.watch(s)
		case wish.ProbeAll:
			p.endAfter(s, s.delay)
		}
	}
}
