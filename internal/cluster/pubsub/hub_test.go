package pubsub

import (
	"bytes"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Applications rely on the promises of the package comment, whatever the order in which nodes connect, disconnect, fall
// silent, and change their subscriptions: a subscription that was confirmed gets all later messages, each once and in
// order, other nodes get none, and no client waits for long.
func TestPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, rapid.IntRange(2, 4).Draw(t, "nodes"))
		if rapid.Bool().Draw(t, "faulty") {
			w.fault = func() int { return rapid.IntRange(0, 19).Draw(t, "fault") }
		}
		node := rapid.IntRange(0, len(w.nodes)-1)
		channel := rapid.SampledFrom([]string{"a", "ab", "abc", "b"})
		topic := rapid.Custom(func(t *rapid.T) Topic {
			k := rapid.SampledFrom([]Kind{Channel, Channel, Pattern, Shard}).Draw(t, "kind")
			if k == Pattern {
				return Topic{k, rapid.SampledFrom([]string{"a*", "ab", "ab*", "*"}).Draw(t, "pattern")}
			}
			return Topic{k, channel.Draw(t, "channel")}
		})
		for a := range w.nodes {
			for b := range a {
				if rapid.Bool().Draw(t, "connected") {
					w.connect(a, b)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"subscribe":   func(t *rapid.T) { w.subscribe(w.nodes[node.Draw(t, "node")], topic.Draw(t, "topic")) },
			"unsubscribe": func(t *rapid.T) { w.unsubscribe(w.nodes[node.Draw(t, "node")], topic.Draw(t, "topic")) },
			"publish": func(t *rapid.T) {
				k := rapid.SampledFrom([]Kind{Channel, Channel, Shard}).Draw(t, "kind")
				w.publish(w.nodes[node.Draw(t, "node")], Message{Kind: k, Channel: []byte(channel.Draw(t, "channel"))})
			},
			"transfer":   func(t *rapid.T) { w.transfer(node.Draw(t, "from"), node.Draw(t, "to")) },
			"deliver":    func(t *rapid.T) { w.deliver(w.nodes[node.Draw(t, "node")]) },
			"settle":     func(*rapid.T) { w.settle() },
			"raise":      func(t *rapid.T) { w.raise(w.nodes[node.Draw(t, "node")]) },
			"tick":       func(*rapid.T) { w.tick() },
			"connect":    func(t *rapid.T) { w.connect(node.Draw(t, "from"), node.Draw(t, "to")) },
			"disconnect": func(t *rapid.T) { w.disconnect(node.Draw(t, "from"), node.Draw(t, "to")) },
		})
		w.fault = nil
		for _, n := range w.nodes { // if the end of a detour was lost, the next frame finds it
			w.subscribe(n, Topic{Channel, "last"})
		}
		w.pass(rapid.SampledFrom([]time.Duration{3 * answerWithin, keepFor + answerWithin}).Draw(t, "outage"))
		for _, n := range w.nodes {
			for _, o := range w.nodes {
				if relays := w.relays(n, o); relays && n.hub.peer(o.hub.self) == nil {
					t.Fatalf("node %d has no detour to node %d", n.index, o.index)
				} else if !relays && !w.connected(n.index, o.index) && n.hub.peer(o.hub.self) != nil {
					t.Fatalf("node %d still expects node %d", n.index, o.index)
				}
			}
		}
		for a := range w.nodes {
			for b := range a {
				w.connect(a, b)
			}
		}
		w.pass(keepFor + answerWithin)
		w.check()
	})
}

// relays reports whether a third node is connected to two others.
func (w *world) relays(a, b *node) bool {
	return a != b && slices.ContainsFunc(w.nodes, func(r *node) bool { return w.connected(a.index, r.index) && w.connected(r.index, b.index) })
}

// check checks a world in which all nodes are connected, and nothing is on its way.
func (w *world) check() {
	for i, p := range w.published {
		if want := map[bool]int{true: 1}[p.waits]; p.ended != want {
			w.t.Fatalf("the client of message %d was notified %d times, want %d", i, p.ended, want)
		}
		for n := range p.must {
			w.t.Fatalf("message %d of node %d did not arrive at node %d", i, p.from, n)
		}
		if p.pub.Clients > int64(p.clients) {
			w.t.Fatalf("message %d reached %d clients, and %d were counted", i, p.clients, p.pub.Clients)
		}
	}
	for _, n := range w.nodes {
		if n.awaiting > 0 || len(n.hub.merge.senders) > 0 {
			w.t.Fatalf("clients of node %d wait for subscriptions or for a merge", n.index)
		}
		patterns := map[string]int{}
		count := func(of []string) {
			for _, p := range of {
				patterns[p]++
			}
		}
		count(n.hub.own.patterns.list)
		for _, o := range w.nodes {
			p := n.hub.peer(o.hub.self)
			if o == n {
				continue
			}
			if p == nil {
				w.t.Fatalf("node %d has no way to node %d", n.index, o.index)
			}
			channels, known := slices.Sorted(slices.Values(o.hub.own.channels.list)), slices.Sorted(maps.Keys(p.channels))
			if !slices.Equal(channels, known) || len(p.patterns) != len(o.hub.own.patterns.list) || p.late || p.openBytes+p.queueBytes+p.arrived > 0 {
				w.t.Fatalf("node %d knows %d, and should know %d; late: %t, bytes open: %d, queued: %d, arrived: %d", n.index, known, channels,
					p.late, p.openBytes, p.queueBytes, p.arrived)
			}
			count(slices.Collect(maps.Keys(p.patterns)))
		}
		if !maps.Equal(patterns, n.hub.patterns.nodes) {
			w.t.Fatalf("node %d counts patterns as %v, want %v", n.index, n.hub.patterns.nodes, patterns)
		}
	}
}

// connected returns a world of nodes that are connected with each other and know everything.
func connected(t *testing.T, nodes int) *world {
	t.Helper()
	w := newWorld(t, nodes)
	for a := range w.nodes {
		for b := range a {
			w.connect(a, b)
		}
	}
	w.settle()
	return w
}

// PUBLISH returns the number of receivers, and needs no answer if no other node has any.
func TestReceiversAreCounted(t *testing.T) {
	w := connected(t, 4)
	for range 3 {
		w.subscribe(w.nodes[1], Topic{Channel, "a"})
	}
	w.subscribe(w.nodes[1], Topic{Pattern, "a*"})
	w.subscribe(w.nodes[2], Topic{Pattern, "a*"})
	w.subscribe(w.nodes[2], Topic{Shard, "a"})
	w.settle()
	w.publish(w.nodes[0], Message{Channel: []byte("a")})
	w.publish(w.nodes[0], Message{Kind: Shard, Channel: []byte("a")})
	w.publish(w.nodes[1], Message{Kind: Shard, Channel: []byte("b")})
	w.settle()
	w.check()
	for i, want := range []int64{5, 1, 0} {
		if p := w.published[i]; p.pub.Clients != want || p.waits != (want > 0) {
			t.Errorf("message %d: %d clients, an answer: %t; want %d", i, p.pub.Clients, p.waits, want)
		}
	}
	if n := w.nodes[3].hub.Metrics().Received; n != 0 {
		t.Errorf("a node without subscribers received %d messages", n)
	}
}

// A paused node delays each client for a second at most, and afterwards none. It gets the messages when it goes on, up to a
// bound.
func TestLateNode(t *testing.T) {
	w := connected(t, 3)
	w.subscribe(w.nodes[2], Topic{Channel, "a"})
	w.settle()
	paused := func() {
		for w.transfer(0, 1) || w.transfer(1, 0) {
		}
		w.deliver(w.nodes[1])
	}
	w.publish(w.nodes[0], Message{Channel: []byte("a")})
	w.subscribe(w.nodes[0], Topic{Channel, "b"})
	paused()
	if w.published[0].ended != 0 || w.nodes[0].awaiting != 1 {
		t.Error("clients do not wait for a node that may answer soon")
	}
	for range Patience / tick {
		w.tick()
		paused()
	}
	if w.published[0].ended != 1 || w.nodes[0].awaiting != 0 || w.nodes[0].hub.Metrics().Late != 1 {
		t.Error("clients still wait for a silent node")
	}
	w.subscribe(w.nodes[0], Topic{Channel, "c"})
	paused()
	for range 100 {
		w.publish(w.nodes[0], Message{Channel: []byte("a")})
		if w.published[len(w.published)-1].waits {
			t.Fatal("a client waits for a node that is late")
		}
	}
	if w.nodes[0].awaiting != 0 {
		t.Error("a client waits until a node that is late knows its subscription")
	}
	w.settle()
	w.check()
	if m := w.nodes[0].hub.Metrics(); m.Late != 0 || m.Lost != 0 {
		t.Errorf("after the pause: %+v", m)
	}
	w.publish(w.nodes[0], Message{Channel: []byte("a")})
	if !w.published[len(w.published)-1].waits {
		t.Error("clients do not wait for the node again")
	}
	for range Patience/tick + 1 {
		w.tick()
	}
	long := make([]byte, 1<<20)
	for range 40 {
		w.do(w.nodes[0], func() { w.nodes[0].hub.Publish(&Publication{Message: Message{Channel: []byte("a"), Payload: long}}) })
	}
	if m := w.nodes[0].hub.Metrics(); m.Queued > m.MaxQueued || m.Lost != 40-uint64(m.Queued>>20) {
		t.Errorf("long messages to a silent node: %+v", m)
	}
}

// Messages on their way to one node have a bound, so that Raft messages on the same connection do not wait long.
func TestWindow(t *testing.T) {
	w := connected(t, 2)
	w.subscribe(w.nodes[1], Topic{Pattern, "a*"})
	w.settle()
	for range 50 {
		w.publish(w.nodes[0], Message{Channel: bytes.Repeat([]byte("a"), 100_000)})
	}
	size := 0
	for _, f := range w.links[[2]int{0, 1}].frames {
		size += len(f)
	}
	if size < window-100_000 || size > window+1000 {
		t.Errorf("%d bytes are on their way", size)
	}
	w.settle()
	w.check()
}

// A client that changes thousands of subscriptions at once, and one node that is slow to confirm them, cost few frames.
func TestManyChanges(t *testing.T) {
	w := connected(t, 2)
	var topics []Topic
	for i := range 3 * maxLog {
		topics = append(topics, Topic{Channel, fmt.Sprint(i)})
	}
	frames := func() int { return len(w.links[[2]int{0, 1}].frames) }
	for i := range topics {
		w.do(w.nodes[0], func() {
			if _, err := w.nodes[0].hub.Subscribe(topics[i : i+1]); err != nil {
				t.Fatal(err)
			}
		})
	}
	if n := frames(); n != 1 {
		t.Errorf("%d frames are on their way", n)
	}
	w.settle()
	w.check()
	w.do(w.nodes[0], func() { w.nodes[0].hub.Unsubscribe(topics) })
	w.settle()
	w.check()
}

// A node refuses subscriptions that it could not announce, and keeps none of them.
func TestTooManyPatterns(t *testing.T) {
	h := New(id(0))
	var topics []Topic
	for i := range maxPatternBytes / 1000 {
		topics = append(topics, Topic{Pattern, fmt.Sprintf("%01000d", i)})
	}
	if _, err := h.Subscribe(topics); err != nil {
		t.Fatal(err)
	}
	if _, err := h.Subscribe([]Topic{{Channel, "a"}, {Pattern, fmt.Sprintf("%01000d", -1)}}); err == nil {
		t.Error("one more pattern was accepted")
	}
	if m := h.Metrics(); m.Channels != 0 || m.PatternBytes != 1000*len(topics) {
		t.Errorf("%+v", m)
	}
}

// A question gets the answers of all nodes that answer in time.
func TestQuestions(t *testing.T) {
	w := connected(t, 3)
	ended := 0
	ask := func() *Question {
		q := &Question{Text: []byte("?"), Owner: ender(func() { ended++ })}
		w.do(w.nodes[0], func() {
			if !w.nodes[0].hub.Ask(q) {
				t.Error("no node was asked")
			}
		})
		return q
	}
	q := ask()
	w.settle()
	if ended != 1 || len(q.Answers) != 2 || !strings.Contains(fmt.Sprintf("%s", q.Answers), "2: ?") {
		t.Errorf("%d answers: %s", len(q.Answers), q.Answers)
	}
	q = ask()
	for w.transfer(0, 1) || w.transfer(1, 0) {
	}
	w.disconnect(0, 2)
	if ended != 2 || len(q.Answers) != 1 {
		t.Errorf("after the end of a connection: %d answers, ended %d times", len(q.Answers), ended)
	}
	ask()
	for range questionTimeout / tick {
		w.tick()
	}
	if ended != 3 {
		t.Error("a question has no timeout")
	}
	w.disconnect(0, 1)
	w.do(w.nodes[0], func() {
		if w.nodes[0].hub.Ask(&Question{}) {
			t.Error("a node without others asks")
		}
	})
}

func TestQuestionToOneNode(t *testing.T) {
	w := connected(t, 3)
	ended := 0
	q := &Question{Text: []byte("?"), To: id(2), Owner: ender(func() { ended++ })}
	w.do(w.nodes[0], func() { w.nodes[0].hub.Ask(q) })
	w.settle()
	if got := fmt.Sprintf("%s", q.Answers); ended != 1 || len(q.Answers) != 1 || !strings.Contains(got, "2: ?") {
		t.Errorf("the question has ended %d times, with the answers %s", ended, got)
	}
}

type ender func()

// Ended implements Waiter.
func (e ender) Ended() { e() }

// A message must be compared with each pattern that it matches, and with few others.
func TestCandidates(t *testing.T) {
	p := newPatterns()
	for i := range 5000 {
		p.add(fmt.Sprintf("user:%d:*", i))
	}
	for _, t := range []string{"*", "user:?:*", "user:12*", "user:12:*", "[u]ser", strings.Repeat("x", 50) + "*", `user\:1*`} {
		p.add(t)
	}
	for channel, want := range map[string]string{
		"user:12:a":             `[* [u]ser user\:1* user:?:* user:12* user:12:*]`,
		"":                      "[* [u]ser]",
		strings.Repeat("x", 60): "[* [u]ser " + strings.Repeat("x", 50) + "*]",
	} {
		if got := fmt.Sprint(p.candidates(nil, []byte(channel))); got != want {
			t.Errorf("%s: %s, want %s", channel, got, want)
		}
	}
	for i := range 5000 {
		p.remove(fmt.Sprintf("user:%d:*", i))
	}
	if len(p.byPrefix) != 6 {
		t.Errorf("%d prefixes are left: %v", len(p.byPrefix), p.byPrefix)
	}
}

// FuzzReceive gives a Hub frames that no Hub has made. A damaged frame must not stop a node or take much memory.
func FuzzReceive(f *testing.F) {
	stamped := (&Message{Stamp: &Stamp{Again: true, Prepared: []Place{{Index: 1}}}}).appendBody(appendNumber(nil, 1))
	f.Add(stamped)
	f.Add((&Message{}).appendBody(appendDelayed(nil, 1, time.Second, time.Hour, true)))
	f.Add(appendLoss(nil, 1, time.Second))
	f.Add((&Message{Master: id(2)}).appendBody(appendNumber(nil, 1)))
	relay := New(id(0))
	relay.sendRelayed(id(1), relayed{step: stepCarry, passed: true, other: id(2), number: 1, text: stamped})
	f.Add(relay.out)
	w := newWorld(f, 2)
	w.subscribe(w.nodes[0], Topic{Channel, "a"})
	w.subscribe(w.nodes[0], Topic{Pattern, "a*"})
	w.connect(0, 1)
	w.subscribe(w.nodes[0], Topic{Pattern, "b*"})
	step := func() {
		for _, l := range w.links { // in any order
			for _, frame := range l.frames {
				f.Add(frame)
			}
		}
		for w.transfer(0, 1) || w.transfer(1, 0) {
		}
	}
	step()
	w.subscribe(w.nodes[0], Topic{Channel, "c"})
	w.do(w.nodes[0], func() { w.nodes[0].hub.Ask(&Question{Text: []byte("?"), Owner: ender(func() {})}) })
	step()
	w.publish(w.nodes[1], Message{Channel: []byte("a")})
	step()
	w.deliver(w.nodes[0])
	step()
	f.Fuzz(func(t *testing.T, frame []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		decoded, err := Decode(frame)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > uint64(128*len(frame)+128<<10) {
			t.Fatalf("%d bytes cost %d bytes of memory", len(frame), took)
		}
		if err != nil {
			return
		}
		h := New(id(0))
		h.Connected(id(1))
		h.Receive(id(1), &whole{number: 3, patterns: map[string]struct{}{"a*": {}}, channels: map[uint64]struct{}{}})
		h.Publish(&Publication{Message: Message{Channel: []byte("a"), Patterns: []string{"a*"}}, Owner: ender(func() {})})
		for range 2 {
			h.Receive(id(1), decoded)
			h.Delivered(h.News().Messages)
			h.Tick()
		}
		h.Disconnected(id(1))
		if len(h.patterns.nodes)+len(h.peers) > 0 {
			t.Errorf("a node without connections knows %v", h.patterns.nodes)
		}
	})
}
