package server

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Deliver sends a message to its subscribers on this node, and returns their number. A client that has subscribed to the
// channel and to matching patterns receives it several times, as in Redis. Any goroutine may call Deliver.
func (s *Server) Deliver(m *pubsub.Message) (clients int) {
	if changed, ok := m.ChangedKeys(); ok {
		s.forgetKeys(&changed)
		return 0
	}
	var body []byte
	if t := s.topics.find(m.Kind, m.Channel); t != nil {
		clients += s.push(t, encodeFor(t, m, &body), m)
	}
	for _, p := range m.Patterns {
		if t := s.topics.find(pubsub.Pattern, []byte(p)); t != nil {
			clients += s.push(t, encodeFor(t, m, &body), m)
		}
	}
	return clients
}

// encodeFor returns a published message for the subscribers of a topic. The topics of a long message share its channel and payload in
// body, which is nil at first. Otherwise each pattern that matches would take a copy.
func encodeFor(t *topic, m *pubsub.Message, body *[]byte) *message {
	const framing = 64
	size := len(m.Channel) + len(m.Payload)
	if size <= freeReplies || len(m.Patterns) == 0 {
		return newPush(appendBody(appendHead(make([]byte, 0, framing+len(t.Name)+size), t), m))
	}
	if *body == nil {
		*body = appendBody(make([]byte, 0, framing+size), m)
	}
	shared := newPush(*body)
	shared.head = appendHead(nil, t)
	return shared
}

// appendHead appends a published message up to its channel.
func appendHead(text []byte, t *topic) []byte {
	switch t.Kind {
	case pubsub.Shard:
		return resp.AppendBulk(append(text, ">3\r\n"...), "smessage")
	case pubsub.Pattern:
		return resp.AppendBulk(resp.AppendBulk(append(text, ">4\r\n"...), "pmessage"), t.Name)
	default:
		return resp.AppendBulk(append(text, ">3\r\n"...), "message")
	}
}

func appendBody(text []byte, m *pubsub.Message) []byte {
	return resp.AppendBulk(resp.AppendBulk(text, m.Channel), m.Payload)
}

// push sends a message to all subscribers of a topic, and returns their number.
func (s *Server) push(t *topic, message *message, m *pubsub.Message) (clients int) {
	t.mu.Lock()
	t.idle = t.idle[:0]
	wait := false
	for _, sub := range t.subscriptions {
		if !sub.gets(m) {
			s.topics.withheld.Add(1)
			continue
		}
		clients++
		idle, crowded := sub.session.enqueue(message)
		if idle {
			t.idle = append(t.idle, sub.session)
		}
		wait = wait || crowded
	}
	s.couriers.add(t.idle...)
	clear(t.idle)
	t.mu.Unlock()
	if wait {
		s.couriers.catchUp()
	}
	return clients
}

// DropSubscribers closes the connections with a subscription that is older than a lost message, and returns their number. Their clients then
// know that they have missed messages, as when Redis closes the connection of a slow subscriber.
func (s *Server) DropSubscribers(age time.Duration) (clients int) {
	lost := time.Now().Add(-age)
	for _, c := range s.topics.subscribersWith(func(sub *subscription) bool { return !sub.since.After(lost) }) {
		if !c.killed.Swap(true) {
			s.counted.slow.Add(1)
			c.disconnect()
			clients++
		}
	}
	return clients
}

// Withheld returns how often a subscription was too young for a repeated or delayed message.
func (s *Server) Withheld() uint64 { return s.topics.withheld.Load() }

// publish executes PUBLISH or SPUBLISH. The reply follows when the other nodes have answered.
func (b *batch) publish(s *Server, k *call, args [][]byte) {
	kind := pubsub.Channel
	if k.entry.name == "spublish" {
		kind = pubsub.Shard
	}
	k.kind, k.from = publishCall, b.published.used
	b.send(s, kind, args[1], args[2])
}

// send sends a message to the subscribers on all nodes.
func (b *batch) send(s *Server, kind pubsub.Kind, channel, payload []byte) {
	b.session.pipeline.NoteWrite()
	p := b.published.add()
	p.Message = pubsub.Message{Kind: kind, Channel: channel, Payload: payload, Patterns: p.Patterns[:0]}
	p.Owner, p.Clients = &b.published, 0
	b.published.open.Add(1)
	if !b.backend.Publish(&p.Publication) {
		b.published.open.Add(-1)
	}
	p.clients = s.Deliver(&p.Message)
}

// publications are the messages that a batch publishes.
type publications struct {
	list []*publication // list[:used] are in use, the rest is spare
	used int
	// open counts the publications without the answers of other nodes, and one more until await.
	open    atomic.Int32
	awaited bool
	task    *loop.Task // of the session
}

type publication struct {
	pubsub.Publication
	clients int // on this node
}

// Ended implements pubsub.Waiter.
func (p *publications) Ended() {
	task := p.task // the session may reuse the batch as soon as none is open
	if p.open.Add(-1) == 0 {
		task.Wake()
	}
}

func (p *publications) add() *publication {
	if p.used == 0 || p.awaited { // all earlier ones have ended
		p.open.Store(1)
		p.awaited = false
	}
	if p.used == len(p.list) {
		p.list = append(p.list, &publication{})
	}
	p.used++
	return p.list[p.used-1]
}

// await waits for the answers of the other nodes.
func (p *publications) await() {
	if p.used == 0 || p.awaited {
		return
	}
	p.awaited = true
	for p.open.Add(-1); p.open.Load() > 0; {
		p.task.Park()
	}
}

// clear waits for the answers, because the node refers to the publications until then, and makes them spare.
func (p *publications) clear() {
	p.await()
	for _, x := range p.list[:p.used] {
		x.Message = pubsub.Message{Patterns: x.Patterns[:0]}
	}
	p.used = 0
}
