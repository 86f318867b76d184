package node

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/notices"
)

// gets reads the elements of messages or confirmations.
func (c *client) gets(want ...string) {
	c.t.Helper()
	for _, w := range want {
		if got, err := c.reply(); err != nil || got != w {
			c.t.Fatalf("got %q, %v; want %q", got, err, w)
		}
	}
}

// subscribe subscribes to a channel.
func (c *client) subscribe(channel string) {
	c.t.Helper()
	c.must("*3", "SUBSCRIBE", channel)
	c.gets("subscribe", channel, ":1")
}

// Programs that are connected to different nodes talk with each other through channels, as soon as SUBSCRIBE has replied,
// and also right after one node was restarted. Nodes without subscribers get no messages.
func TestMessagesReachSubscribersOnAllNodes(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t), newMachine(t)}
	ms[0].start("--init")
	ms[1].start("--join", ms[0].peer)
	ms[2].start("--join", ms[0].peer)
	for round := range 3 {
		var subscribers []*client
		for i, m := range ms[:2] {
			c := m.client()
			c.subscribe("news")
			subscribers = append(subscribers, c)
			ms[(i+1)%3].client().must(fmt.Sprint(":", i+1), "PUBLISH", "news", fmt.Sprint("first ", i))
			for _, s := range subscribers {
				s.gets("*3", "message", "news", fmt.Sprint("first ", i))
			}
		}
		before, _ := ms[2].node.publisher.metrics()
		p := ms[0].client()
		for i := range 100 {
			p.must(":2", "PUBLISH", "news", fmt.Sprint(i))
		}
		for i := range 100 {
			for _, s := range subscribers {
				s.gets("*3", "message", "news", fmt.Sprint(i))
			}
		}
		if after, _ := ms[2].node.publisher.metrics(); after.Received != before.Received || after.Lost != 0 {
			t.Errorf("a node without subscribers received %d messages, lost %d", after.Received-before.Received, after.Lost)
		}
		for _, s := range subscribers {
			s.conn.Close()
		}
		if round < 2 {
			ms[round].stop()
			ms[round].start()
		}
	}
}

// Messages of transactions and scripts go out once, in order, to all nodes: from one tablet and from several, and before the next PUBLISH of
// their connection. EXEC and scripts count the subscribers.
func TestMessagesOfWritesArePublished(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t)}
	ms[0].start("--init", "--tablets", "4")
	ms[1].start("--join", ms[0].peer)
	a, b, shard := ms[0].client(), ms[1].client(), ms[1].client()
	a.subscribe("news")
	b.must("*3", "PSUBSCRIBE", "n*")
	b.gets("psubscribe", "n*", ":1")
	shard.must("*3", "SSUBSCRIBE", "news")
	shard.gets("ssubscribe", "news", ":1")
	const write = "EVAL redis.call('mset',KEYS[1],1,KEYS[2],1)return(redis.call('publish','news',ARGV[1])) 2"
	for _, m := range ms {
		for _, keys := range []string{"{a}1 {a}2", "a b"} {
			c := m.client()
			for _, line := range []string{
				"PUBLISH news 0", write + " " + keys + " 1", "PUBLISH news 2",
				"MULTI", "PUBLISH news 3", write + " " + keys + " 4", "SPUBLISH news 5", "PUBLISH old x", "PUBLISH news 5", "EXEC",
				"MULTI", "PUBLISH news 6", "PUBLISH news 7", "EXEC", write + " " + keys + " 8", "PUBLISH news 9",
			} {
				c.send(string(resp.AppendCommand(nil, strings.Fields(line)...)))
			}
			const queued = "+QUEUED"
			c.gets(":2", ":2", ":2", "+OK", queued, queued, queued, queued, queued, "*5", ":2", ":2", ":1", ":0", ":2")
			c.gets("+OK", queued, queued, "*2", ":2", ":2", ":2", ":2")
			for i := range 10 {
				a.gets("*3", "message", "news", fmt.Sprint(i))
				b.gets("*4", "pmessage", "n*", "news", fmt.Sprint(i))
			}
			shard.gets("*3", "smessage", "news", "5")
		}
	}
}

// expendable returns a batch of messages for which nobody waits.
func expendable(messages ...pubsub.Message) *notices.Batch {
	b := new(notices.Batch)
	for _, m := range messages {
		b.Messages = append(b.Messages, notices.Message{Publication: pubsub.Publication{Message: m, Expendable: true}})
	}
	return b
}

// A node that falls silent delays publishers once, for a second at most, and messages that nobody takes have a bound.
func TestPostedMessagesAreBounded(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	p := m.node.publisher
	silent := ident.NodeID{1}
	p.do(func(h *pubsub.Hub) { h.Connected(silent) })
	payload := make([]byte, 1<<20)
	message := pubsub.Message{Channel: []byte("a"), Payload: payload}
	// The bound counts only messages that the goroutine has not taken. So it takes one, and waits for the silent node.
	p.post(expendable(message), nil)
	for taken := false; !taken; runtime.Gosched() {
		p.mu.Lock()
		taken = len(p.posted) == 0
		p.mu.Unlock()
	}
	for range 39 {
		p.post(expendable(message), nil)
	}
	if _, dropped := p.metrics(); dropped < 20 {
		t.Errorf("%d messages were dropped", dropped)
	}
	m.client().must(":0", "PUBLISH", "a", "x")
	if m, _ := p.metrics(); m.Late != 1 {
		t.Errorf("%d nodes are late", m.Late)
	}
}

// Clients with caches must not keep old values because the message about the last change was dropped.
func TestDroppedChangesMakeClientsForgetAllKeys(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.start("--init")
	c := m.client()
	c.must("%7", "HELLO", "3")
	c.send("PING\r\n")
	for line, err := c.reply(); line != "+PONG"; line, err = c.reply() {
		if err != nil {
			t.Fatal(err)
		}
	}
	c.must("+OK", "CLIENT", "TRACKING", "ON")
	c.must("_", "GET", "a")
	var messages []pubsub.Message
	for i := range uint64(2 * maxPosted >> 20) {
		changed := pubsub.ChangedKeys{Origin: 7, Number: i + 1, Keys: []pubsub.ChangedKey{{Name: make([]byte, 1<<20)}}}
		messages = append(messages, changed.Message())
	}
	m.node.publisher.post(expendable(messages...), nil)
	c.gets(">2", "invalidate", "_")
}
