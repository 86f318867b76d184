package pubsub

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// away returns a world of three nodes. The last one has a subscriber, and loses its connections while some messages and answers are on their way.
func away(t *testing.T) (*world, *node) {
	w := connected(t, 3)
	n := w.nodes[2]
	w.subscribe(n, Topic{Channel, "a"})
	w.settle()
	for range 4 {
		w.publish(w.nodes[0], Message{Channel: []byte("a")})
	}
	w.transfer(0, 2)
	w.transfer(0, 2)
	w.deliver(n)
	w.disconnect(0, 2)
	w.disconnect(1, 2)
	return w, n
}

// flood publishes long messages for which no client waits.
func (w *world) flood(n *node, bytes int) {
	const each = 1 << 20
	for range bytes / each {
		m := Message{Channel: []byte("a"), Payload: append(fmt.Appendln(nil, len(w.published)), make([]byte, each)...)}
		p := &published{pub: Publication{Message: m}, may: map[int]bool{1: true, 2: true}}
		w.published = append(w.published, p)
		w.do(n, func() { n.hub.Publish(&p.pub) })
	}
}

// A node that stands still gets each message once, and in the order in which a client has published them through several nodes. That holds
// for more than a window, and also if one node connects later than the other.
func TestAPauseLosesNothing(t *testing.T) {
	w, n := away(t)
	for i := range int((keepFor - 3*time.Second) / tick) {
		w.pass(tick)
		w.publish(w.nodes[i%2], Message{Channel: []byte("a")})
		if w.published[len(w.published)-1].waits {
			t.Fatal("a client waits for an absent node")
		}
		if i%40 < 2 {
			w.flood(w.nodes[i%2], window)
		}
	}
	w.connect(1, 2)
	for w.transfer(1, 2) || w.transfer(2, 1) {
	}
	w.deliver(n)
	w.tick()
	w.publish(w.nodes[1], Message{Channel: []byte("a")})
	w.connect(0, 2)
	w.pass(Patience)
	w.check()
	if len(n.order) != len(w.published) || !slices.IsSorted(n.order) || n.losses > 0 {
		t.Errorf("%d losses; of %d messages, these arrive: %v", n.losses, len(w.published), n.order)
	}
}

// A node that stands still reads its old connections afterwards, in any order. So they must not hold the messages for which no client has waited.
func TestASilentNodeGetsNoFurtherMessages(t *testing.T) {
	w := connected(t, 2)
	w.subscribe(w.nodes[1], Topic{Channel, "a"})
	w.settle()
	w.publish(w.nodes[0], Message{Channel: []byte("a")})
	for range Patience / tick {
		w.tick()
	}
	w.publish(w.nodes[0], Message{Channel: []byte("a")})
	if n := len(w.links[[2]int{0, 1}].frames); n != 1 {
		t.Errorf("%d frames are on their way", n)
	}
	w.settle()
	w.check()
}

// Subscribers must learn that they have missed messages, before they get a later one. Otherwise they must keep their connections.
func TestLossesAreReported(t *testing.T) {
	for name, c := range map[string]struct {
		outage func(w *world)
		losses int
	}{
		"a full queue":       {func(w *world) { w.flood(w.nodes[0], minQueue) }, 1},
		"almost full":        {func(w *world) { w.flood(w.nodes[0], minQueue-window) }, 0},
		"an expired message": {func(w *world) { w.pass(keepFor + time.Second) }, 1},
		"a paused publisher": {func(w *world) { w.now += 2 * keepFor; w.tick() }, 0},
		"a restart": {func(w *world) {
			w.pass(keepFor + time.Second)
			n := w.nodes[2]
			n.hub = New(id(2))
			w.do(n, func() {
				n.hub.Members([]ident.NodeID{id(0), id(1), id(2)})
				_, _ = n.hub.Subscribe([]Topic{{Channel, "a"}})
			})
		}, 0},
	} {
		w, n := away(t)
		c.outage(w)
		w.connect(0, 2)
		w.connect(1, 2)
		w.pass(Patience)
		w.publish(w.nodes[0], Message{Channel: []byte("a")})
		w.settle()
		if last := n.order[len(n.order)-1]; n.losses != c.losses || last != len(w.published)-1 {
			t.Errorf("%s: %d notices, want %d; the last message is %d", name, n.losses, c.losses, last)
		}
		if lost := int(w.nodes[0].hub.Metrics().Lost); len(n.order)+lost < len(w.published) {
			t.Errorf("%s: of %d messages, %d arrive and %d count as lost", name, len(w.published), len(n.order), lost)
		}
	}
}

// The messages for a node that is out of reach die with their publisher's node. The death of that node alone disconnects no subscriber.
func TestADeathDuringAnOutageIsReported(t *testing.T) {
	restart := func(w *world) {
		from := w.nodes[0]
		from.hub = New(id(0))
		w.do(from, func() { from.hub.Members([]ident.NodeID{id(0), id(1), id(2)}) })
		w.connect(0, 2)
		w.settle()
	}
	heal := func(w *world) { w.connect(1, 2); w.settle() }
	for name, steps := range map[string][]func(*world){
		"it stays away": {heal}, "it returns first": {restart, heal}, "it returns last": {heal, restart},
		"another connection breaks again": {func(w *world) { w.pass(2 * together) }, heal, func(w *world) { w.disconnect(1, 2) }, heal},
	} {
		w, n := away(t)
		w.disconnect(0, 1)
		for _, step := range steps {
			w.pass(Patience)
			step(w)
		}
		if w.pass(keepFor); n.losses != 1 {
			t.Errorf("%s: %d notices, want 1", name, n.losses)
		}
	}

	w, n := away(t)
	w.connect(0, 2)
	heal(w)
	w.pass(together + Patience)
	w.disconnect(0, 1)
	w.disconnect(0, 2)
	w.pass(2 * together)
	if restart(w); n.losses != 0 {
		t.Errorf("a failover some time after an outage causes %d notices", n.losses)
	}
}

// The queue for a node that is slow, but connected, overflows. Its subscribers get no message from behind the gap.
func TestTheNoticeOfALossComesFirst(t *testing.T) {
	w := connected(t, 2)
	n := w.nodes[1]
	w.subscribe(n, Topic{Channel, "a"})
	w.settle()
	w.flood(w.nodes[0], 2*minQueue)
	w.publish(w.nodes[0], Message{Channel: []byte("a")})
	for n.losses == 0 && w.transfer(0, 1) {
		w.deliver(n)
		w.transfer(1, 0)
	}
	if n.losses != 1 || n.order[len(n.order)-1] != len(n.order)-1 {
		t.Errorf("%d notices, after the messages %v", n.losses, n.order)
	}
}

// A restarted publisher numbers its messages anew. The subscribers' node must not take them for those of the earlier process.
func TestARestartedPublisherLosesNothing(t *testing.T) {
	w, n := away(t)
	from := w.nodes[0]
	w.disconnect(0, 1)
	from.hub = New(id(0))
	w.do(from, func() { from.hub.Members([]ident.NodeID{id(0), id(2)}) })
	w.connect(0, 2)
	w.settle()
	w.publish(from, Message{Channel: []byte("a")})
	w.disconnect(0, 2)
	w.connect(0, 2)
	w.pass(3 * Patience)
	if !slices.Equal(n.order, []int{0, 1, 4}) {
		t.Errorf("the messages %v arrive", n.order)
	}
}

// During an upgrade, a node of format 7 gets no frame that it does not know, and no message twice.
func TestANodeWithoutGreetingsGetsOnlyStampedMessagesAgain(t *testing.T) {
	w, n := away(t)
	w.publish(w.nodes[0], Message{Channel: []byte("a"), Stamp: &Stamp{}})
	w.connect(0, 2)
	back := w.links[[2]int{2, 0}]
	back.frames = slices.DeleteFunc(back.frames, func(f []byte) bool { return bytes.HasPrefix(f, appendTicket(nil, kindAnswer, greetingTicket, nil)) })
	w.transfer(2, 0)
	for _, f := range w.links[[2]int{0, 2}].frames {
		if frameKind(f[0]) > kindAnswer {
			t.Errorf("the node gets the frame %x", f)
		}
	}
	w.settle()
	if !slices.Equal(n.order, []int{0, 1, 4}) {
		t.Errorf("the messages %v arrive", n.order)
	}
}
