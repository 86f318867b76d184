package node

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/peer"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/notices"
)

const (
	// topicsAtOnce is the number of topics for which a publisher is locked at a time.
	topicsAtOnce = 1024
	// publisherTick is the interval at which the hub gets the time while it waits for other nodes.
	publisherTick = pubsub.Patience / 8
	// maxPosted is the number of bytes of messages that may wait in publisher.post. It is maxAwaited for those of scripts and
	// transactions, whose clients wait meanwhile.
	maxPosted, maxAwaited = 16 << 20, 256 << 20
)

// publisher owns the pubsub.Hub and connects it with the sessions and the other nodes. Published messages do not pass the
// worker, so that neither delays the other.
type publisher struct {
	self    ident.NodeID
	log     *slog.Logger
	started time.Time
	net     *peer.Transport       // set before the first event
	server  func() *server.Server // returns nil until the node serves clients
	// notices belongs to the worker, apart from the methods that any goroutine may call.
	notices *notices.Notices
	running sync.WaitGroup // the goroutines below; Add only under mu while not closed

	// stamped is held during the delivery of a message with a stamp, because two nodes may send those of one tablet.
	stamped sync.Mutex
	seen    pubsub.Seen // guarded by stamped

	mu            sync.Mutex
	hub           *pubsub.Hub // guarded by mu
	ticking       bool        // guarded by mu: the timer runs
	closed        bool        // guarded by mu
	subscriptions uint64      // guarded by mu: hub.Subscriptions at the last event
	unsent        uint64      // guarded by mu: frames that the transport has refused
	// messages and questions of other nodes. There is an entry for a node while a goroutine works on them.
	messages  map[ident.NodeID][]pubsub.Arrival // guarded by mu
	questions map[ident.NodeID][]pubsub.Asked   // guarded by mu
	// posted are the messages of post.
	posted      []posted // guarded by mu
	postedBytes int      // guarded by mu
	posting     bool     // guarded by mu: a goroutine publishes them
	dropped     uint64   // guarded by mu: messages that post has dropped
	// substitute takes the place of dropped messages about changed keys; nil if there are none.
	substitute *pubsub.ChangedKeys // guarded by mu
}

func newPublisher(self ident.NodeID, memory config.Size, server func() *server.Server, log *slog.Logger) *publisher {
	hub, started := pubsub.New(self), time.Now()
	hub.MaxQueue = max(hub.MaxQueue, int(memory/16))
	hub.Wall = func(at time.Duration) time.Duration { return wallAt(started) + at }
	return &publisher{
		self: self, log: log, started: started, server: server, hub: hub,
		messages: map[ident.NodeID][]pubsub.Arrival{}, questions: map[ident.NodeID][]pubsub.Asked{},
	}
}

// do passes an event to the hub and carries out its effects.
func (p *publisher) do(event func(h *pubsub.Hub)) {
	p.mu.Lock()
	p.hub.At(time.Since(p.started))
	event(p.hub)
	if now := p.hub.Subscriptions(); now != p.subscriptions {
		p.subscriptions = now
		// This precedes the frame that confirms a new subscription: the subscriber learns of all changes after that.
		p.notices.Watch(p.hub.Subscribed(pubsub.CacheTopic))
	}
	ended := p.carryOut()
	p.startTimer()
	p.mu.Unlock()
	for _, w := range ended {
		w.Ended()
	}
}

// carryOut carries out the effects of an event, except for the returned ones. p.mu is held, so that frames leave in order.
func (p *publisher) carryOut() (ended []pubsub.Waiter) {
	p.hub.Send(p.send)
	news := p.hub.News()
	if p.closed {
		return news.Ended
	}
	if news.Detoured {
		p.forgetCaches()
	}
	for _, m := range news.Messages {
		waiting, running := p.messages[m.From]
		p.messages[m.From] = append(waiting, m)
		if !running {
			p.running.Go(func() { p.deliver(m.From) })
		}
	}
	for _, q := range news.Questions {
		waiting, running := p.questions[q.From]
		p.questions[q.From] = append(waiting, q)
		if !running {
			p.running.Go(func() { p.answer(q.From) })
		}
	}
	return news.Ended
}

func (p *publisher) send(to ident.NodeID, frame []byte) {
	err := p.net.SendInOrder(to, frame)
	if err == nil || errors.Is(err, peer.ErrNoConnection) || errors.Is(err, peer.ErrClosed) {
		return
	}
	p.unsent++
	if p.unsent&(p.unsent-1) == 0 { // not for each one
		p.log.Warn("a message for subscribers on another node was not sent", "to", to, "bytes", len(frame), "error", err, "so_far", p.unsent)
	}
}

// startTimer starts the timer for the next tick, unless it runs. p.mu is held.
func (p *publisher) startTimer() {
	if !p.ticking && !p.closed {
		p.ticking = true
		time.AfterFunc(publisherTick, p.tick)
	}
}

func (p *publisher) tick() {
	p.mu.Lock()
	p.ticking = false
	p.hub.At(time.Since(p.started))
	if p.hub.Tick() {
		p.startTimer()
	}
	ended := p.carryOut()
	p.mu.Unlock()
	for _, w := range ended {
		w.Ended()
	}
}

// takeWork returns the work of a node for its goroutine. If there is none, the goroutine ends.
func takeWork[T any](p *publisher, of map[ident.NodeID][]T, from ident.NodeID) []T {
	p.mu.Lock()
	defer p.mu.Unlock()
	work := of[from]
	if len(work) == 0 {
		delete(of, from)
		return nil
	}
	of[from] = nil
	return work
}

// deliver gives the messages of a node to the subscribers on this one, in their order.
func (p *publisher) deliver(from ident.NodeID) {
	for work := takeWork(p, p.messages, from); work != nil; work = takeWork(p, p.messages, from) {
		if s := p.server(); s != nil {
			for i := range work {
				if !work[i].Loss {
					work[i].Clients = p.once(s, &work[i].Message, from)
				} else if n := s.DropSubscribers(work[i].Age); n > 0 {
					p.log.Warn("closed the connections of subscribers, because another node could not keep their messages while this one was slow or out of reach",
						"from", from, "clients", n)
				}
			}
		}
		p.do(func(h *pubsub.Hub) { h.Delivered(work) })
	}
}

// once delivers the message of a node unless this node has seen it, and returns the number of its receivers.
func (p *publisher) once(s *server.Server, m *pubsub.Message, from ident.NodeID) (clients int) {
	if m.Stamp != nil {
		p.stamped.Lock()
		defer p.stamped.Unlock()
		if !p.seen.Admit(m.Stamp) {
			return 0
		}
	}
	if cmp.Or(m.Master, from) == p.self {
		return s.Deliver(m)
	}
	return s.Receive(m)
}

// answer answers the questions of a node. Their answers may take long, so they do not delay messages.
func (p *publisher) answer(from ident.NodeID) {
	for work := takeWork(p, p.questions, from); work != nil; work = takeWork(p, p.questions, from) {
		for _, q := range work {
			text := resp.AppendArray(nil, 0)
			if s := p.server(); s != nil {
				text = s.Answer(q.Text)
			}
			p.do(func(h *pubsub.Hub) { h.Answer(q, text) })
		}
	}
}

// linked is called when the connection to a node has begun or ended. Messages about changed keys may have been lost.
func (p *publisher) linked() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forgetCaches()
}

// forgetCaches makes the clients forget all keys, once the other nodes know the subscriptions. p.mu is held.
func (p *publisher) forgetCaches() {
	if s := p.server(); s != nil && s.HasCaches() && !p.closed {
		p.running.Go(func() {
			p.await(0)
			s.ForgetCaches()
		})
	}
}

// receive handles a frame of another node. The goroutine that reads the connection calls it.
func (p *publisher) receive(from ident.NodeID, frame []byte) {
	f, err := pubsub.Decode(frame)
	if err != nil {
		p.log.Error("a frame of published messages could not be read", "from", from, "error", err)
		return
	}
	p.do(func(h *pubsub.Hub) { h.Receive(from, f) })
}

// metrics returns the metrics of the hub, and the number of messages that were dropped outside it.
func (p *publisher) metrics() (m pubsub.Metrics, dropped uint64) {
	p.stamped.Lock()
	dropped = p.seen.Overtaken + p.notices.Dropped()
	p.stamped.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hub.Metrics(), dropped + p.dropped
}

// HasSubscribers implements audience.Subscriptions.
func (p *publisher) HasSubscribers() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hub.HasSubscribers()
}

// Receivers implements audience.Subscriptions.
func (p *publisher) Receivers(kind pubsub.Kind, channel []byte, matches func(pattern, channel []byte) bool, budget *int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hub.Receivers(kind, channel, matches, budget)
}

// AnnouncedChanges implements server.ChangeMarks.
func (p *publisher) AnnouncedChanges() []pubsub.Mark { return p.notices.Announced() }

// EarlierChanges implements server.ChangeMarks.
func (p *publisher) EarlierChanges() []pubsub.Mark {
	announced := p.notices.Announced()
	p.mu.Lock()
	defer p.mu.Unlock()
	return append(announced, p.hub.Marks()...)
}

// setMembers sets the members of the cluster, and its format.
func (p *publisher) setMembers(ids []ident.NodeID, f format.Number) {
	p.do(func(h *pubsub.Hub) {
		h.Format(f)
		h.Members(ids)
	})
}

// stop ends all waits, and waits for the goroutines.
func (p *publisher) stop() {
	p.do(func(h *pubsub.Hub) {
		p.closed = true
		h.Stop()
	})
	p.running.Wait()
}

// signal is a pubsub.Waiter that closes a channel.
type signal chan struct{}

// Ended implements pubsub.Waiter.
func (s signal) Ended() { close(s) }

// await waits until the hub has settled with the other nodes.
func (p *publisher) await(number uint64) {
	p.mu.Lock()
	settled := p.hub.Settled(number)
	p.mu.Unlock()
	if !settled {
		done := make(signal)
		p.do(func(h *pubsub.Hub) { h.Await(&pubsub.Wait{Owner: done}, number) })
		<-done
	}
}

// publish sends a message to the other nodes with subscribers; see server.Backend.
func (p *publisher) publish(pub *pubsub.Publication) (waits bool) {
	p.await(0)
	if pub.Kind == pubsub.Channel {
		p.mu.Lock()
		pub.Patterns = p.hub.Candidates(pub.Patterns[:0], pub.Channel)
		p.mu.Unlock()
		// Comparing may take long, so it happens without the lock.
		pub.Patterns = slices.DeleteFunc(pub.Patterns, func(t string) bool { return !eval.MatchChannel([]byte(t), pub.Channel) })
	}
	p.do(func(h *pubsub.Hub) { waits = h.Publish(pub) })
	return waits
}

// posted is a message that waits in post.
type posted struct {
	*notices.Message
	delivery *delivery // nil unless the message is awaited
}

// delivery waits for the awaited messages of a batch.
type delivery struct {
	open atomic.Int32
	done func()
}

// Ended implements pubsub.Waiter.
func (d *delivery) Ended() {
	if d.open.Add(-1) == 0 {
		d.done()
	}
}

// post publishes the messages of log entries, after all earlier ones. It does not block. If too many bytes wait, it drops the messages.
// Clients with caches forget all keys if one about changed keys was dropped. If the batch is awaited, any goroutine calls delivered afterwards.
func (p *publisher) post(b *notices.Batch, delivered func()) {
	var d *delivery
	if b.Awaited {
		d = &delivery{done: delivered}
		d.open.Store(1)
		defer d.Ended()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range b.Messages {
		m := posted{Message: &b.Messages[i]}
		size, limit := len(m.Channel)+len(m.Payload), maxAwaited
		if m.Expendable {
			limit = maxPosted
		}
		substitute, changes := m.Substitute()
		if p.closed || p.postedBytes > 0 && p.postedBytes+size > limit {
			p.dropped++
			if changes {
				p.substitute = &substitute
			}
			continue
		}
		if changes {
			p.substitute = nil // the number of this message shows the loss
		}
		if m.Awaited {
			m.delivery = d
			d.open.Add(1)
		}
		p.postedBytes += size
		p.posted = append(p.posted, m)
	}
	if len(p.posted) > 0 && !p.posting {
		p.posting = true
		p.running.Go(p.publishPosted)
	}
}

// publishPosted publishes the messages of post until there are none.
func (p *publisher) publishPosted() {
	for {
		p.mu.Lock()
		messages := p.posted
		if p.substitute != nil {
			messages = append(messages, posted{Message: &notices.Message{Publication: pubsub.Publication{Message: p.substitute.Message()}}})
		}
		p.posted, p.postedBytes, p.substitute = nil, 0, nil
		p.posting = len(messages) > 0
		p.mu.Unlock()
		if len(messages) == 0 {
			return
		}
		for _, m := range messages {
			p.publishOne(m)
		}
	}
}

// publishOne gives a posted message to the other nodes, and to the subscribers on this one. Its delivery waits for both.
func (p *publisher) publishOne(m posted) {
	d := m.delivery
	if d != nil {
		m.Owner = d
		d.open.Add(1)
		defer d.Ended()
	}
	if waits := p.publish(&m.Publication); !waits && d != nil {
		d.Ended()
	}
	if s := p.server(); s != nil {
		m.Here = p.once(s, &m.Publication.Message, p.self)
	}
}

// Subscribe implements server.Backend.
func (b *backend) Subscribe(topics []pubsub.Topic) error {
	p := b.node.publisher
	var latest uint64
	done := 0
	for some := range slices.Chunk(topics, topicsAtOnce) {
		var number uint64
		var err error
		p.do(func(h *pubsub.Hub) { number, err = h.Subscribe(some) })
		if err != nil {
			b.Unsubscribe(topics[:done])
			return err
		}
		latest = max(latest, number)
		done += len(some)
	}
	p.await(latest)
	return nil
}

// Unsubscribe implements server.Backend.
func (b *backend) Unsubscribe(topics []pubsub.Topic) {
	for some := range slices.Chunk(topics, topicsAtOnce) {
		b.node.publisher.do(func(h *pubsub.Hub) { h.Unsubscribe(some) })
	}
}

// Publish implements server.Backend.
func (b *backend) Publish(pub *pubsub.Publication) (waits bool) { return b.node.publisher.publish(pub) }

// AskAll implements server.Backend.
func (b *backend) AskAll(question []byte, within time.Duration) map[string][]byte {
	answered := make(signal)
	q := &pubsub.Question{Text: question, Within: within, Owner: answered}
	var sent bool
	b.node.publisher.do(func(h *pubsub.Hub) { sent = h.Ask(q) })
	if sent {
		<-answered
	}
	answers := make(map[string][]byte, len(q.From))
	for i, from := range q.From {
		answers[from.String()] = q.Answers[i]
	}
	return answers
}
