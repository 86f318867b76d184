package core

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/acks"
	"github.com/quorddb/quord/internal/serving/coordinator"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/hints"
	"github.com/quorddb/quord/internal/serving/longread"
	"github.com/quorddb/quord/internal/serving/mover"
	"github.com/quorddb/quord/internal/serving/participant"
	"github.com/quorddb/quord/internal/serving/quorum"
	"github.com/quorddb/quord/internal/serving/surveys"
	"github.com/quorddb/quord/internal/serving/waits"
	"github.com/quorddb/quord/internal/serving/witness"
)

// startServices makes the services, and lists those with timers or messages in the order in which they get each event. The three
// that take a step in every turn (hints, backups and transactions) are also called by Turn and HasWork, where their place matters.
func (c *Core) startServices() (err error) {
	cfg, h, node := &c.cfg, host{c}, &c.node
	*node = serving.Host{
		Self: c.self, Boot: cfg.Boot, Out: c.out, Log: &c.log, Members: c.members, Slots: c.Slots, Replica: c.Replica, Touch: func(t uint32) { c.touch(c.tablet(t)) },
		Submit: c.submit, Background: c.inBackground,
	}
	c.hints, err = hints.New(hints.Config{Serial: cfg.Seed >> 1, Timeout: cfg.RequestTimeout, Bytes: cfg.HintBytes, Log: &c.log}, node, hintHost{c}, c.store)
	c.quorums, c.waits, c.copies = quorum.New(node, h), waits.New(node, h), acks.New(node, cfg.RequestTimeout)
	c.txn = transactions{coordinator.New(node, transactionHost{c}), participant.New(node, transactionHost{c})}
	c.witness, c.backups, c.layouts.mover = witness.New(node, cfg.Key, cfg.Sign), cut.New(node, cutHost{c}, c.store), mover.New(node, moverHost{c})
	c.long = longread.New(longread.Config{Store: c.store, Long: &c.heavy.Long, Timeout: cfg.RequestTimeout, Background: cfg.Background}, node, h)
	c.heavy.Node, c.master.core, c.surveys = node, c, surveys.New(node, c.ownReport)
	c.services = []serving.Service{&c.quorums, c.hints, &c.waits, c.txn.participant, c.txn.coordinator, c.witness, &c.copies, &c.master, c.backups, c.surveys}
	return err
}

// host implements the interfaces named Host of waits, longread and quorum.
type host struct{ core *Core }

func (h host) Peek(t uint32, commands []request.Command) ([]byte, request.Outcome) {
	g := h.core.tablet(t).group
	if g == nil || !g.Leading() {
		return nil, request.NotLeader
	}
	return g.Peek(h.core.now.Mono, commands)
}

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
	return t != System && checkCommands(t, false, commands) == nil && h.core.deferred.replyBytes <= maxReadBytes
}

func (h host) Sent(bytes int) { h.core.deferred.replyBytes += bytes }
