package sim

import (
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/serving/notices"
)

// hubTick is the interval at which a process gives its pubsub.Hub the time.
const hubTick = pubsub.Patience / 8

// messaging is a process's part in the publishing between nodes, like the publisher of package node.
type messaging struct {
	hub      *pubsub.Hub
	seen     pubsub.Seen
	revision uint64           // of the registry whose members the hub knows
	arrived  []pubsub.Arrival // messages of other nodes that are not delivered yet
}

// beginMessaging starts the exchange of messages, if the world has subscribers.
func (p *Process) beginMessaging() {
	if p.w.audience == nil {
		return
	}
	p.messages = &messaging{hub: pubsub.New(p.m.dir.id)}
	p.messages.hub.Links = p.core.Membership().Links()
	p.core.Notices().Audience.Subscriptions = p.messages.hub
	p.tickHub()
}

func (p *Process) tickHub() {
	if p.m.proc == p {
		if !p.paused {
			p.publishing(func(h *pubsub.Hub) { h.Tick() })
		}
		p.w.after(hubTick, p.tickHub)
	}
}

// publishing passes an event to the hub, now or when a paused process resumes, and carries out its effects.
func (p *Process) publishing(event func(h *pubsub.Hub)) {
	if p.messages == nil || p.m.proc != p {
		return
	}
	if p.paused {
		p.inbox = append(p.inbox, func() { p.publishing(event) })
		return
	}
	x := p.messages
	x.hub.At(p.w.now)
	if reg := p.core.Membership().Registry(); reg != nil && reg.Revision() != x.revision {
		x.revision = reg.Revision()
		var ids []ident.NodeID
		for _, m := range reg.Members() {
			ids = append(ids, m.ID)
		}
		x.hub.Format(format.Number(reg.Settings().Format))
		x.hub.Members(ids)
	}
	event(x.hub)
	x.hub.Send(p.send)
	news := x.hub.News()
	if len(news.Messages) > 0 {
		if len(x.arrived) == 0 {
			p.w.after(between(p.m.chance.messages, 0, time.Millisecond), p.deliver)
		}
		x.arrived = append(x.arrived, news.Messages...)
	}
	for _, w := range news.Ended {
		p.w.after(0, w.Ended)
	}
}

// receiveMessage handles a frame for the hub.
func (p *Process) receiveMessage(from ident.NodeID, frame []byte) {
	f, err := pubsub.Decode(frame)
	if err != nil {
		p.w.violate("%s cannot read a frame of messages: %v", p.m.Name(), err)
		return
	}
	p.publishing(func(h *pubsub.Hub) { h.Receive(from, f) })
}

// deliver gives the messages of other nodes to the clients.
func (p *Process) deliver() {
	if p.m.proc != p {
		return
	}
	if p.paused {
		p.inbox = append(p.inbox, p.deliver)
		return
	}
	messages := p.messages.arrived
	p.messages.arrived = nil
	for i := range messages {
		if !messages[i].Loss { // the clients of a simulation keep their connections
			messages[i].Clients = p.w.audience.receive(p, &messages[i].Message)
		}
	}
	p.publishing(func(h *pubsub.Hub) { h.Delivered(messages) })
}

// postMessages publishes the messages of a turn after those of earlier turns, and up to World.PublishLag later.
func (p *Process) postMessages(b *notices.Batch) {
	if p.w.PublishLag == 0 {
		p.publishBatch(b)
		return
	}
	if p.posted = append(p.posted, b); len(p.posted) > 1 {
		return
	}
	p.w.after(between(p.m.chance.messages, 0, p.w.PublishLag), func() {
		p.post(func() {
			batches := p.posted
			p.posted = nil
			for _, b := range batches {
				p.publishBatch(b)
			}
		})
	})
}

// publishBatch shows the messages to World.OnPublish. It sends those of the announcers to their subscribers, and reports the delivery.
func (p *Process) publishBatch(b *notices.Batch) {
	open := 1
	ended := func() {
		if open--; open == 0 && b.Awaited {
			p.w.after(0, func() { p.post(func() { p.core.Notices().Delivered(b) }) }) // not during a turn
		}
	}
	defer ended()
	for i := range b.Messages {
		m := &b.Messages[i]
		if p.w.OnPublish != nil && (m.Stamp == nil || p.w.shown.Admit(m.Stamp)) {
			p.w.OnPublish(m.Message)
		}
		if p.messages == nil || !isAnnouncement(&m.Message) {
			continue
		}
		open++
		m.Owner = &promptly{then: ended}
		p.publishing(func(h *pubsub.Hub) {
			if !h.Publish(&m.Publication) {
				ended()
			}
			m.Here = p.w.audience.announcers.deliver(p, &m.Message)
		})
	}
}
