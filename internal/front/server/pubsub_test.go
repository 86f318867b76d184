package server

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/quorddb/quord/internal/redis/resp"
)

// says compares the replies and messages that a client receives next.
func (c *client) says(want ...string) {
	c.t.Helper()
	for _, w := range want {
		if got := c.next(); got != w {
			c.t.Errorf("got %.300s, want %.300s", got, w)
		}
	}
}

// asks sends a command and compares the replies.
func (c *client) asks(command string, want ...string) {
	c.t.Helper()
	c.send(resp.AppendCommand(nil, strings.Fields(command)...))
	c.says(want...)
}

// Clients in RESP2 read replies and messages from one stream, and get errors for commands whose replies they could not tell
// from messages.
func TestSubscriberInRESP2(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		c, p := s.patient(), s.patient()
		c.asks("UNSUBSCRIBE", `*["unsubscribe" (nil) (integer) 0]`)
		c.asks("SUBSCRIBE a b a", `*["subscribe" "a" (integer) 1]`, `*["subscribe" "b" (integer) 2]`, `*["subscribe" "a" (integer) 2]`)
		c.asks("PSUBSCRIBE a* ab*", `*["psubscribe" "a*" (integer) 3]`, `*["psubscribe" "ab*" (integer) 4]`)
		c.asks("SSUBSCRIBE a", `*["ssubscribe" "a" (integer) 1]`)
		only := ": only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
		c.asks("GET a", "-(error) ERR Can't execute 'get'"+only)
		c.asks("CLIENT ID", "-(error) ERR Can't execute 'client|id'"+only)
		c.asks("PING", `*["pong" ""]`)
		c.asks("PING x", `*["pong" "x"]`)
		p.asks("PUBLISH a x", ":(integer) 2")
		c.says(`*["message" "a" "x"]`, `*["pmessage" "a*" "a" "x"]`)
		p.asks("SPUBLISH a y", ":(integer) 1")
		c.says(`*["smessage" "a" "y"]`)
		p.asks("PUBLISH c x", ":(integer) 0")
		c.asks("UNSUBSCRIBE b a c", `*["unsubscribe" "b" (integer) 3]`, `*["unsubscribe" "a" (integer) 2]`, `*["unsubscribe" "c" (integer) 2]`)
		c.asks("PUNSUBSCRIBE a* ab*", `*["punsubscribe" "a*" (integer) 1]`, `*["punsubscribe" "ab*" (integer) 0]`)
		c.asks("GET a", "-(error) ERR Can't execute 'get'"+only)
		c.asks("SUNSUBSCRIBE", `*["sunsubscribe" "a" (integer) 0]`)
		c.asks("GET a", "_(nil)")
		c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
		c.asks("RESET", `+"RESET"`)
		p.asks("PUBLISH a x", ":(integer) 0")
		c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
		c.asks("QUIT", `+"OK"`)
		c.closed()
		synctest.Wait()
		p.asks("PUBLISH a x", ":(integer) 0")
		if n := s.subscribed.Load() + s.subscribers.Load(); n != 0 {
			t.Errorf("%d bytes and subscribers are left", n)
		}
	})
}

// In RESP3 a subscriber uses all commands. It gets its own messages before the reply.
func TestSubscriberInRESP3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		c := s.patient()
		c.wantPrefix(`["server"`, "HELLO", "3")
		c.asks("SUBSCRIBE a b", `>["subscribe" "a" (integer) 1]`, `>["subscribe" "b" (integer) 2]`)
		c.asks("PUBLISH a x", `>["message" "a" "x"]`, ":(integer) 1")
		c.asks("PING", `+"PONG"`)
		c.asks("GET a", "_(nil)")
		c.send(resp.AppendCommand(nil, "CLIENT", "REPLY", "OFF")) // does not concern pushes
		c.asks("UNSUBSCRIBE a", `>["unsubscribe" "a" (integer) 1]`)
		c.send(resp.AppendCommand(nil, "PUBLISH", "b", "x"))
		c.says(`>["message" "b" "x"]`)
		c.asks("CLIENT REPLY ON", `+"OK"`)
		c.wantPrefix(`["server"`, "HELLO", "2")
		s.patient().asks("PUBLISH b y", ":(integer) 1")
		c.says(`*["message" "b" "y"]`)
	})
}

// A program that gets a message reads the keys that were written before it, also if both were sent in one pipeline.
func TestMessagesFollowEarlierWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFakeNode(t, 16)
		s := newPipedServer(t, Config{}, node)
		c, p := s.patient(), s.patient()
		c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
		node.hold = make(chan struct{})
		synctest.Wait() // the reply has been counted
		before := s.all()[0].out.Load()
		p.send([]byte("PING\r\nSET a 1\r\nPUBLISH a x\r\nPUBLISH a y\r\nGET a\r\n"))
		synctest.Wait()
		if s.all()[0].out.Load() != before {
			t.Error("a message came before the write was applied")
		}
		close(node.hold)
		p.says(`+"PONG"`, `+"OK"`, ":(integer) 1", ":(integer) 1", `$"1"`)
		c.says(`*["message" "a" "x"]`, `*["message" "a" "y"]`)
	})
}

// PUBLISH counts the subscribers on other nodes. The messages of a pipeline wait for them together.
func TestPublishCountsAllNodes(t *testing.T) {
	node := newFakeNode(t, 16)
	node.async = true
	s := newTestServer(t, Config{}, node)
	c, p := s.dial(), s.dial()
	c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
	p.asks("PUBLISH a x", ":(integer) 101")
	p.send([]byte(strings.Repeat("PUBLISH a x\r\nSPUBLISH a x\r\n", 500) + "GET a\r\n"))
	for range 500 {
		p.says(":(integer) 101", ":(integer) 100")
	}
	p.says("_(nil)")
	p.asks("PUBSUB NUMSUB a b", `*["a" (integer) 2 "b" (integer) 1]`)
}

// Monitoring counts subscribers, and operators disconnect them.
func TestSubscribersAreShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		c, d, p := s.patient(), s.patient(), s.patient()
		c.asks("SUBSCRIBE news", `*["subscribe" "news" (integer) 1]`)
		c.asks("PSUBSCRIBE n*", `*["psubscribe" "n*" (integer) 2]`)
		d.wantPrefix(`["server"`, "HELLO", "3")
		d.asks("SSUBSCRIBE s t", `>["ssubscribe" "s" (integer) 1]`, `>["ssubscribe" "t" (integer) 2]`)
		d.asks("SUBSCRIBE news old", `>["subscribe" "news" (integer) 1]`, `>["subscribe" "old" (integer) 2]`)
		for command, want := range map[string]string{
			"PUBSUB CHANNELS":          `*["news" "old"]`,
			"PUBSUB CHANNELS n*":       `*["news"]`,
			"PUBSUB CHANNELS x*":       `*[]`,
			"PUBSUB SHARDCHANNELS":     `*["s" "t"]`,
			"PUBSUB NUMSUB":            `*[]`,
			"PUBSUB NUMSUB news s x":   `*["news" (integer) 2 "s" (integer) 0 "x" (integer) 0]`,
			"PUBSUB SHARDNUMSUB s s":   `*["s" (integer) 1 "s" (integer) 1]`,
			"PUBSUB NUMPAT":            `:(integer) 1`,
			"PUBSUB CHANNELS x y":      "-(error) ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. Try PUBSUB HELP.",
			"CLIENT KILL TYPE replica": `:(integer) 0`,
		} {
			p.asks(command, want)
		}
		info := p.do("INFO", "clients", "stats")
		for _, field := range []string{"pubsub_clients:2", "pubsub_channels:2", "pubsub_patterns:1", "pubsubshard_channels:2"} {
			if !strings.Contains(info, field+`\r\n`) {
				t.Errorf("INFO lacks %s: %s", field, info)
			}
		}
		list := p.do("CLIENT", "LIST", "TYPE", "pubsub")
		if !strings.Contains(list, "flags=P db=0 sub=1 psub=1 ssub=0 ") || !strings.Contains(list, "flags=P db=0 sub=2 psub=0 ssub=2 ") || strings.Contains(list, "flags=N") {
			t.Error(list)
		}
		p.asks("CLIENT KILL TYPE pubsub", ":(integer) 2")
		c.closed()
		d.closed()
		synctest.Wait()
		p.asks("PUBSUB CHANNELS", "*[]")
	})
}

// One client gets the whole budget for subscriptions. It must not exhaust the memory, nor exclude a few subscriptions of others.
func TestSubscriptionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxSubscribed: 10_000, MaxKey: 500}, newFakeNode(t, 16))
		greedy := s.patient()
		greedy.wantPrefix(`["server"`, "HELLO", "3")
		n := 0
		for {
			got := greedy.do("SUBSCRIBE", fmt.Sprint(n))
			if strings.HasPrefix(got, "(error) OOM") {
				break
			}
			n++
		}
		if n != 10_000/(subscriptionBytes+2) {
			t.Errorf("one client has got %d subscriptions", n)
		}
		c := s.patient()
		c.wantPrefix(`["subscribe" "a" (integer) 1]`, "SUBSCRIBE", "a")
		if got := c.do("SUBSCRIBE", "b", "c", "d", "e", "f", "g", "h"); !strings.Contains(got, "OOM") || !strings.Contains(got, "--memory") {
			t.Errorf("a client gets %s for more than a few subscriptions beyond the budget", got)
		}
		greedy.asks("UNSUBSCRIBE 0 1", `>["unsubscribe" "0" (integer) `+fmt.Sprint(n-1)+"]", `>["unsubscribe" "1" (integer) `+fmt.Sprint(n-2)+"]")
		greedy.asks("SUBSCRIBE x", `>["subscribe" "x" (integer) `+fmt.Sprint(n-1)+"]")
		c.wantPrefix("(error) ERR a channel of 501 bytes is over the limit", "SUBSCRIBE", strings.Repeat("x", 501))
		c.wantPrefix("(error) ERR a pattern of 1025 bytes is over the limit", "PSUBSCRIBE", strings.Repeat("x", 1025))
		greedy.conn.Close()
		c.conn.Close()
		synctest.Wait()
		if used := s.subscribed.Load(); used != 0 {
			t.Errorf("%d bytes are left", used)
		}
	})
}

// A client that subscribes and unsubscribes while others publish gets each message between its two confirmations, in
// order, and none outside of them.
func TestSubscriptionsBeginAndEndExactly(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	const subscribers, rounds = 8, 40
	stop := make(chan struct{})
	var publisher, all sync.WaitGroup
	publisher.Go(func() {
		p := s.dial()
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				p.do("PUBLISH", "a", fmt.Sprint(i))
			}
		}
	})
	for range subscribers {
		all.Go(func() {
			c := s.dial()
			for range rounds {
				c.send([]byte("SUBSCRIBE a\r\n"))
				if got := c.next(); got != `*["subscribe" "a" (integer) 1]` {
					t.Errorf("instead of a confirmation: %s", got)
				}
				latest := -1
				for count := 0; ; count++ {
					if count == 3 {
						c.send([]byte("UNSUBSCRIBE a\r\n"))
					}
					got := c.next()
					if got == `*["unsubscribe" "a" (integer) 0]` {
						break
					}
					var i int
					if _, err := fmt.Sscanf(got, `*["message" "a" "%d"]`, &i); err != nil || latest >= 0 && i != latest+1 {
						t.Errorf("%s after message %d: %v", got, latest, err)
						return
					}
					latest = i
				}
			}
		})
	}
	all.Wait()
	close(stop)
	publisher.Wait()
}

// A channel with many subscribers and messages reaches all of them completely, as long as they read, and does not wait for
// those that do not.
func TestManySubscribersGetAllMessages(t *testing.T) {
	// All messages have 1.4 MB. On a busy machine, a courier may pause while they are published.
	s := newTestServer(t, Config{MaxPushed: 2 << 20}, newFakeNode(t, 16))
	const subscribers, publishers, messages = 60, 4, 150
	text := strings.Repeat("x", 3000)
	stuck := s.dial()
	stuck.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
	var all sync.WaitGroup
	ready := make(chan struct{}, subscribers)
	for range subscribers {
		all.Go(func() {
			c := s.dial()
			c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
			ready <- struct{}{}
			next := make([]int, publishers)
			for range publishers * messages {
				v, err := c.in.Read()
				var from, i int
				if err == nil {
					_, err = fmt.Sscanf(string(v.Elems[2].Text), "%d:%d", &from, &i)
				}
				if err != nil || i != next[from] {
					t.Errorf("message %.20s after %v: %v", v, next, err)
					return
				}
				next[from]++
			}
		})
	}
	for range subscribers {
		<-ready
	}
	for from := range publishers {
		all.Go(func() {
			c := s.dial()
			for i := range messages {
				size := 1 + i%7*500
				if i%50 == 0 {
					size = 40_000
				}
				c.send(resp.AppendCommand(nil, "PUBLISH", "a", fmt.Sprintf("%d:%d %s", from, i, strings.Repeat(text, 14)[:size])))
			}
			for range messages {
				if got := c.reply(); !slices.Contains([]string{"(integer) 60", "(integer) 61"}, got) {
					t.Errorf("PUBLISH returns %s", got)
				}
			}
		})
	}
	all.Wait()
}

// A subscriber must not lose its connection because the couriers are behind.
func TestPublishersWaitForTheCouriers(t *testing.T) {
	s := newTestServer(t, Config{MaxPushed: 2 * crowdedQueue}, newFakeNode(t, 16))
	c, p, k := s.dial(), s.dial(), &s.couriers
	c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
	idle := runtime.GOMAXPROCS(0)
	k.mu.Lock()
	k.running += idle // no courier starts
	k.mu.Unlock()
	text := strings.Repeat("x", crowdedQueue*2/3)
	p.want("(integer) 1", "PUBLISH", "a", text)
	p.send(resp.AppendCommand(nil, "PUBLISH", "a", text))
	resume := sync.OnceFunc(func() {
		k.mu.Lock()
		k.running -= idle
		k.mu.Unlock()
		k.add()
	})
	defer resume()
	waitFor(t, func() bool {
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.waiting == 1
	})
	resume()
	if got := p.reply(); got != "(integer) 1" {
		t.Errorf("PUBLISH returns %s", got)
	}
	for range 2 {
		if got := c.next(); got != `*["message" "a" "`+text+`"]` {
			t.Fatalf("the message is %.100s", got)
		}
	}
}

// A client that begins to read late gets its messages complete and in order, although the couriers do not wait for it.
func TestSlowSubscriberGetsAllMessages(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	c, p := s.dial(), s.dial()
	c.asks("SUBSCRIBE a", `*["subscribe" "a" (integer) 1]`)
	const messages = 1200 // together more than the buffers of a connection take
	text := strings.Repeat("x", 20_000)
	for i := range messages {
		p.want("(integer) 1", "PUBLISH", "a", fmt.Sprint(i, " ", text[:i%3*9_999]))
	}
	for i := range messages {
		if got, want := c.next(), fmt.Sprintf(`*["message" "a" "%d %s"]`, i, text[:i%3*9_999]); got != want {
			t.Fatalf("message %d is %.100s", i, got)
		}
	}
}
