package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
)

// audience is a set of clients that subscribe and publish through all nodes, and checks the promises of package pubsub:
//   - a subscriber gets each message at most once, and those of one publisher in their order;
//   - a node gets no message without having a subscriber for it;
//   - no client waits for another node for more than pubsub.Patience;
//   - a message reaches each subscription that was confirmed before, if the connection between the two nodes lives, and no
//     node was taken for dead.
type audience struct {
	w          *World
	open       bool
	listeners  []*listener
	announcers *announcers // or nil
	speakers   int         // connections that have published
	messages   int         // published so far
	received   int
}

// listener is a client with one subscription.
type listener struct {
	at        *Process
	topic     pubsub.Topic
	asked     time.Duration
	confirmed bool
	over      bool
	ended     time.Duration
	got       map[int]bool // by message
	latest    map[int]int  // message, by speaker
}

// speaker is a client's connection that publishes.
type speaker struct {
	number int
	at     *Process
	chance *rand.Rand
	last   bool // it publishes one message only
}

const (
	// audienceThink is the mean pause of a client that publishes.
	audienceThink = 40 * time.Millisecond
	// receiveWithin is the time in which a message arrives in a calm cluster. Its publisher may wait for another node first.
	receiveWithin = pubsub.Patience + 2*hubTick + 100*time.Millisecond
)

var (
	simChannels = []string{"a", "ab", "b"}
	simTopics   = []pubsub.Topic{
		{Kind: pubsub.Channel, Name: "a"},
		{Kind: pubsub.Channel, Name: "ab"},
		{Kind: pubsub.Pattern, Name: "a*"},
		{Kind: pubsub.Pattern, Name: "b*"},
		{Kind: pubsub.Shard, Name: "a"},
		{Kind: pubsub.Shard, Name: "b"},
	}
)

// gather starts clients that subscribe, and half as many that publish. Processes that start later exchange messages.
func (w *World) gather(clients int) {
	w.audience = &audience{w: w, open: true}
	for i := range clients {
		chance := w.generator("subscriber %d", i)
		w.after(between(chance, 0, time.Second), func() { w.audience.listen(chance) })
		if i%2 == 0 {
			by := &speaker{chance: w.generator("publisher %d", i)}
			w.after(between(by.chance, 0, time.Second), func() { w.audience.speak(by) })
		}
	}
}

// disperse ends the clients of gather and ReadLevels.
func (w *World) disperse() {
	if w.levels != nil {
		w.levels.open = false
	}
	if w.audience != nil {
		w.audience.open = false
	}
}

// listen subscribes through some node, stays for a while, and begins again.
func (a *audience) listen(chance *rand.Rand) {
	if !a.open {
		return
	}
	m := a.w.serving(chance)
	if m == nil {
		a.w.after(between(chance, 0, 100*ms), func() { a.listen(chance) })
		return
	}
	l := &listener{
		at: m.proc, topic: simTopics[chance.IntN(len(simTopics))], asked: a.w.now, got: map[int]bool{}, latest: map[int]int{},
	}
	a.listeners = append(slices.DeleteFunc(a.listeners, func(l *listener) bool { return l.over && l.ended+10*sec < a.w.now }), l)
	l.at.publishing(func(h *pubsub.Hub) {
		number, err := h.Subscribe([]pubsub.Topic{l.topic})
		if err != nil {
			a.w.violate("SUBSCRIBE at %s: %v", m.Name(), err)
		}
		h.Await(&pubsub.Wait{Owner: a.within(l.at, "SUBSCRIBE", func() {
			l.confirmed = !l.over
			a.speak(&speaker{chance: chance, last: true}) // the first message may come at once
		})}, number)
	})
	a.w.after(between(chance, 100*ms, 8*sec), func() {
		l.over, l.ended = true, a.w.now
		l.at.publishing(func(h *pubsub.Hub) { h.Unsubscribe([]pubsub.Topic{l.topic}) })
		a.listen(chance)
	})
}

// speak publishes a message, and the next one when all nodes have answered.
func (a *audience) speak(by *speaker) {
	if !a.open {
		return
	}
	again := func() {
		if !by.last {
			a.w.after(between(by.chance, 0, 2*audienceThink), func() { a.speak(by) })
		}
	}
	if by.at == nil || by.at.m.proc != by.at || by.chance.IntN(20) == 0 {
		m := a.w.serving(by.chance)
		if m == nil {
			again()
			return
		}
		a.speakers++
		by = &speaker{number: a.speakers, at: m.proc, chance: by.chance, last: by.last}
	}
	p, number := by.at, a.messages
	a.messages++
	pub := &pubsub.Publication{Message: pubsub.Message{
		Channel: []byte(simChannels[by.chance.IntN(len(simChannels))]), Payload: fmt.Appendf(nil, "%d %d", by.number, number),
	}}
	if by.chance.IntN(3) == 0 {
		pub.Kind = pubsub.Shard
	}
	a.expect(p, pub, number)
	finished := false
	a.w.after(4*sec, func() {
		if !finished { // the process has ended, or pauses
			by.at = nil
			again()
		}
		finished = true
	})
	finish := func() {
		if !finished {
			finished = true
			again()
		}
	}
	p.publishing(func(h *pubsub.Hub) {
		h.Await(&pubsub.Wait{Owner: a.within(p, "PUBLISH", func() { a.send(p, pub, finish) })}, 0)
	})
}

// send sends a message to the nodes and to the subscribers at the process.
func (a *audience) send(p *Process, pub *pubsub.Publication, then func()) {
	p.publishing(func(h *pubsub.Hub) {
		if pub.Kind == pubsub.Channel {
			pub.Patterns = slices.DeleteFunc(h.Candidates(nil, pub.Channel), func(t string) bool {
				return !hasTopic(pubsub.Topic{Kind: pubsub.Pattern, Name: t}, &pub.Message)
			})
		}
		owner := a.within(p, "PUBLISH", then)
		pub.Owner = owner
		if !h.Publish(pub) {
			owner.ended = true
			a.w.after(0, then)
		}
		a.deliver(p, &pub.Message)
	})
}

// hasTopic reports whether subscribers of a topic get a message. Patterns end with a star.
func hasTopic(t pubsub.Topic, m *pubsub.Message) bool {
	if t.Kind != pubsub.Pattern {
		return t.Kind == m.Kind && t.Name == string(m.Channel)
	}
	prefix := t.Name[:len(t.Name)-1]
	return m.Kind == pubsub.Channel && len(m.Channel) >= len(prefix) && string(m.Channel[:len(prefix)]) == prefix
}

// deliver gives a message to the subscribers at a process, and returns their number.
func (a *audience) deliver(p *Process, m *pubsub.Message) (clients int) {
	var speaker, number int
	if _, err := fmt.Sscan(string(m.Payload), &speaker, &number); err != nil {
		a.w.violate("a damaged message: %q", m.Payload)
	}
	for _, l := range a.listeners {
		if l.at != p || l.over || !l.confirmed || !hasTopic(l.topic, m) {
			continue
		}
		if latest, any := l.latest[speaker]; any && latest >= number {
			a.w.violate("a subscriber at %s gets message %d after %d", p.m.Name(), number, latest)
		}
		l.got[number], l.latest[speaker] = true, number
		a.received++
		clients++
	}
	return clients
}

// receive is deliver for a message of another node. That has to know of a subscriber, who may have left a moment ago.
func (a *audience) receive(p *Process, m *pubsub.Message) (clients int) {
	if isAnnouncement(m) {
		return a.announcers.deliver(p, m)
	}
	if !slices.ContainsFunc(a.listeners, func(l *listener) bool { return l.at == p && hasTopic(l.topic, m) }) {
		a.w.violate("%s gets message %q, and has no subscriber", p.m.Name(), m.Payload)
	}
	return a.deliver(p, m)
}

// expect checks later that a message that is published now has reached all subscriptions.
func (a *audience) expect(from *Process, pub *pubsub.Publication, number int) {
	for _, l := range a.listeners {
		if l.over || !l.confirmed || !hasTopic(l.topic, &pub.Message) {
			continue
		}
		var link *link
		if l.at != from {
			if link = a.w.network.link(from.m, l.at.m); link == nil {
				continue
			}
		}
		a.w.after(receiveWithin, func() {
			calm := a.w.ring.trouble+repairTime < l.asked && (link == nil || link.open) && from.m.proc == from && l.at.m.proc == l.at
			if calm && !l.over && !l.got[number] {
				a.w.violate("message %d of %s has not reached a subscriber at %s, who was confirmed before", number, from.m.Name(), l.at.m.Name())
			}
		})
	}
}

// promptly is a pubsub.Waiter.
type promptly struct {
	ended bool
	then  func()
}

// Ended implements pubsub.Waiter.
func (p *promptly) Ended() { p.ended = true; p.then() }

// within returns a Waiter that calls then, and checks that a client of the process does not wait too long.
func (a *audience) within(at *Process, command string, then func()) *promptly {
	x := &promptly{then: then}
	const limit = pubsub.Patience + 2*hubTick
	var check func()
	check = func() {
		switch {
		case x.ended || at.m.proc != at:
		case at.paused || a.w.now < at.woke+limit:
			a.w.after(limit, check)
		default:
			a.w.violate("a client at %s waits for %s", at.m.Name(), command)
		}
	}
	a.w.after(limit, check)
	return x
}
