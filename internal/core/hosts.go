package core

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// host is the node as the packages in serving/ see it. It implements their interfaces named Host.
type host struct{ core *Core }

func (h host) Peek(t uint32, commands []request.Command) ([]byte, request.Outcome) {
	g := h.core.tablet(t).group
	if g == nil || !g.Leading() {
		return nil, request.NotLeader
	}
	return g.Peek(h.core.now.Mono, commands)
}

func (h host) Replica(t uint32) *tablet.Group { return h.core.Replica(t) }

func (h host) Live(node ident.NodeID) bool { return h.core.members.Live(node) }

func (h host) Touch(t uint32) { h.core.touch(h.core.tablet(t)) }

func (h host) Read(t uint32, known request.Known, commands []request.Command, w tablet.Waiter) request.Outcome {
	return h.core.serve(h.core.tablet(t), known, false, 0, statemachine.RequestID{}, commands, w)
}

func (h host) ReadAlone(t uint32, known request.Known, commands []request.Command, w tablet.Waiter) request.Outcome {
	return h.core.read(h.core.tablet(t), known, h.core.self, 0, commands, w)
}

func (h host) VeryLong(g *tablet.Group, commands []request.Command) bool {
	return h.core.long.VeryLong(g, commands)
}

func (h host) Seen(t uint32, applied uint64, w tablet.Waiter) {
	routerView(h).Seen(t, applied)
	if w, remote := w.(*remoteWaiter); remote {
		w.applied = applied
	}
}

func (h host) Admit(t uint32, commands []request.Command) bool {
	return t != System && h.core.checkCommands(t, false, commands) == nil && h.core.deferred.replyBytes <= maxReadBytes
}

func (h host) Sent(bytes int) { h.core.deferred.replyBytes += bytes }
