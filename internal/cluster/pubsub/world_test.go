package pubsub

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// world is a few nodes with connections that keep the order of frames, unless they are faulty.
type world struct {
	t     failer
	now   time.Duration
	nodes []*node
	links map[[2]int]*link
	// published holds all messages by their number, which is the payload.
	published []*published
	// fault, if set, draws a fault for each frame: 0 loses it, 1 repeats it, 2 lets the latest one overtake it.
	fault func() int
}

// failer is the part of testing.T and rapid.T that worlds use.
type failer interface {
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

type node struct {
	w        *world
	index    int
	hub      *Hub
	topics   map[Topic]int // subscriptions
	known    map[Topic]bool
	got      map[int]int // by number of the message: how often it arrived
	latest   map[int]int // by sender: number of the latest message
	arrived  []Arrival
	order    []int // the delivered messages
	losses   int   // notices of lost messages
	awaiting int
}

// link is one direction of a connection.
type link struct{ frames [][]byte }

type published struct {
	w       *world
	pub     Publication
	from    int
	at      time.Duration
	sent    bool
	waits   bool
	ended   int
	must    map[int]bool // nodes that have to get it
	may     map[int]bool // nodes that may get it
	clients int
}

// Ended implements Waiter.
func (p *published) Ended() {
	p.ended++
	if late := p.w.now - p.at; late > Patience+tick {
		p.w.t.Fatalf("a client waited %v for the answers to message %s", late, p.pub.Payload)
	}
}

// waiter is a client that waits for the other nodes.
type waiter struct {
	n     *node
	at    time.Duration
	then  func()
	ended bool
}

// Ended implements Waiter.
func (w *waiter) Ended() {
	if w.ended {
		w.n.w.t.Fatal("a client was notified twice")
	}
	if late := w.n.w.now - w.at; late > Patience+tick {
		w.n.w.t.Fatalf("a client waited %v for the other nodes", late)
	}
	w.ended = true
	w.n.awaiting--
	w.then()
}

const tick = Patience / 8

func id(i int) ident.NodeID { return ident.NodeID{byte(i + 1)} }

func newWorld(t failer, nodes int) *world {
	w := &world{t: t, links: map[[2]int]*link{}}
	var all []ident.NodeID
	for i := range nodes {
		all = append(all, id(i))
	}
	for i := range nodes {
		n := &node{w: w, index: i, hub: New(id(i)), topics: map[Topic]int{}, known: map[Topic]bool{}, got: map[int]int{}, latest: map[int]int{}}
		w.nodes = append(w.nodes, n)
		w.do(n, func() { n.hub.Members(all) })
	}
	return w
}

// do lets a node handle an event and carries out the effects, except for the deliveries.
func (w *world) do(n *node, event func()) {
	n.hub.At(w.now)
	event()
	n.hub.Send(func(to ident.NodeID, frame []byte) {
		if l := w.links[[2]int{n.index, int(to[0]) - 1}]; l != nil {
			l.frames = append(l.frames, slices.Clone(frame))
		}
	})
	news := n.hub.News()
	n.arrived = append(n.arrived, news.Messages...)
	for _, e := range news.Ended {
		e.Ended()
	}
	for _, q := range news.Questions {
		w.do(n, func() { n.hub.Answer(q, fmt.Appendf(nil, "%d: %s", n.index, q.Text)) })
	}
}

func (w *world) connected(a, b int) bool { return w.links[[2]int{a, b}] != nil }

func (w *world) connect(a, b int) {
	if a == b || w.connected(a, b) {
		return
	}
	w.links[[2]int{a, b}], w.links[[2]int{b, a}] = &link{}, &link{}
	w.do(w.nodes[a], func() { w.nodes[a].hub.Connected(id(b)) })
	w.do(w.nodes[b], func() { w.nodes[b].hub.Connected(id(a)) })
}

func (w *world) disconnect(a, b int) {
	if !w.connected(a, b) {
		return
	}
	delete(w.links, [2]int{a, b})
	delete(w.links, [2]int{b, a})
	for _, p := range w.published { // a client that still waits for the subscriptions goes on without them
		if p.from == a && !p.sent {
			delete(p.must, b)
		}
		if p.from == b && !p.sent {
			delete(p.must, a)
		}
	}
	w.do(w.nodes[a], func() { w.nodes[a].hub.Disconnected(id(b)) })
	w.do(w.nodes[b], func() { w.nodes[b].hub.Disconnected(id(a)) })
}

// transfer lets the first frame of a connection arrive.
func (w *world) transfer(from, to int) bool {
	l := w.links[[2]int{from, to}]
	if l == nil || len(l.frames) == 0 {
		return false
	}
	at := 0
	if w.fault != nil {
		switch w.fault() {
		case 0:
			l.frames = l.frames[1:]
			return true
		case 1:
			l.frames = append(l.frames, l.frames[0])
		case 2:
			at = len(l.frames) - 1
		}
	}
	frame := l.frames[at]
	l.frames = slices.Delete(l.frames, at, at+1)
	f, err := Decode(frame)
	if err != nil {
		w.t.Fatalf("frame %x: %v", frame, err)
	}
	w.do(w.nodes[to], func() { w.nodes[to].hub.Receive(id(from), f) })
	return true
}

// deliver gives the messages that have arrived at a node to its subscribers.
func (w *world) deliver(n *node) {
	for i := range n.arrived {
		m := &n.arrived[i]
		if m.Loss {
			n.losses++
			for _, p := range w.published {
				delete(p.must, n.index)
			}
			continue
		}
		var number int
		if _, err := fmt.Sscan(string(m.Payload), &number); err != nil {
			w.t.Fatal(err)
		}
		p := w.published[number]
		from := int(m.From[0]) - 1
		switch {
		case n.got[number] > 0:
			w.t.Fatalf("message %d arrived twice at node %d", number, n.index)
		case n.latest[from] > number:
			w.t.Fatalf("message %d arrived at node %d after message %d", number, n.index, n.latest[from])
		case !p.may[n.index]:
			w.t.Fatalf("message %d arrived at node %d, which has no subscriber", number, n.index)
		}
		n.got[number]++
		n.order = append(n.order, number)
		n.latest[from] = number
		m.Clients = n.subscribers(&p.pub.Message)
		p.clients += m.Clients
		delete(p.must, n.index)
	}
	arrived := n.arrived
	n.arrived = nil
	w.do(n, func() { n.hub.Delivered(arrived) })
}

// has reports whether subscribers of a topic get a message.
func (t Topic) has(m *Message) bool {
	return t == Topic{m.Kind, string(m.Channel)} || t.Kind == Pattern && m.Kind == Channel && matches(t.Name, string(m.Channel))
}

func (n *node) subscribers(m *Message) (clients int) {
	for t, c := range n.topics {
		if t.has(m) {
			clients += c
		}
	}
	return clients
}

// matches compares a channel with a pattern of these tests: a text, and perhaps a star at the end.
func matches(pattern, channel string) bool {
	n := len(pattern) - 1
	if pattern[n] == '*' {
		return len(channel) >= n && channel[:n] == pattern[:n]
	}
	return pattern == channel
}

// publish publishes a message as a session does: first it waits until the subscriptions on all nodes are known.
func (w *world) publish(n *node, m Message) {
	p := &published{w: w, from: n.index, at: w.now, must: map[int]bool{}, may: map[int]bool{}}
	m.Payload = fmt.Append(nil, len(w.published))
	w.published = append(w.published, p)
	p.pub = Publication{Message: m, Owner: p}
	for _, o := range w.nodes {
		if o == n || !w.connected(n.index, o.index) || w.fault != nil || o.hub.peer(n.hub.self).late {
			continue // a client of o that subscribes does not wait for a late node
		}
		for t := range o.known {
			if t.has(&m) {
				p.must[o.index] = true
			}
		}
	}
	w.await(n, 0, func() { w.send(n, p) })
}

func (w *world) send(n *node, p *published) {
	p.at, p.sent = w.now, true
	m := &p.pub.Message
	for _, o := range w.nodes {
		at := n.hub.peer(o.hub.self)
		current := at != nil && at.number == o.hub.own.number
		p.may[o.index] = !current || o.subscribers(m) > 0
		if at != nil && !at.complete && at.late {
			delete(p.must, o.index)
		}
	}
	w.do(n, func() {
		if m.Kind == Channel {
			m.Patterns = slices.DeleteFunc(n.hub.Candidates(nil, m.Channel), func(t string) bool { return !matches(t, string(m.Channel)) })
		}
		p.waits = n.hub.Publish(&p.pub)
	})
}

// await runs then when the hub of a node has settled with the others.
func (w *world) await(n *node, number uint64, then func()) {
	x := &waiter{n: n, at: w.now, then: then}
	n.awaiting++
	w.do(n, func() { n.hub.Await(&Wait{Owner: x}, number) })
}

func (w *world) subscribe(n *node, t Topic) {
	for _, p := range w.published { // it may come in time for messages on their way
		p.may[n.index] = true
	}
	n.topics[t]++
	var number uint64
	var err error
	w.do(n, func() { number, err = n.hub.Subscribe([]Topic{t}) })
	if err != nil {
		w.t.Fatal(err)
	}
	w.await(n, number, func() {
		if n.topics[t] > 0 {
			n.known[t] = true
		}
	})
}

func (w *world) unsubscribe(n *node, t Topic) {
	if n.topics[t] == 0 {
		return
	}
	n.topics[t]--
	if n.topics[t] == 0 {
		delete(n.topics, t)
		delete(n.known, t)
		for _, p := range w.published {
			delete(p.must, n.index)
		}
	}
	w.do(n, func() { n.hub.Unsubscribe([]Topic{t}) })
}

// settle lets everything arrive.
func (w *world) settle() {
	for moved := true; moved; {
		moved = false
		for a := range w.nodes {
			for b := range w.nodes {
				for w.transfer(a, b) {
					moved = true
				}
			}
			if len(w.nodes[a].arrived) > 0 {
				w.deliver(w.nodes[a])
				moved = true
			}
		}
	}
}

// pass lets some time pass, in which everything arrives.
func (w *world) pass(d time.Duration) {
	for range d / tick {
		w.settle()
		w.tick()
	}
	w.settle()
}

func (w *world) tick() {
	w.now += tick
	for _, n := range w.nodes {
		w.do(n, func() { n.hub.Tick() })
	}
}
