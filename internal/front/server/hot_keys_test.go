package server

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/latency"
	"github.com/quorddb/quord/internal/serving/hot"
)

// heat sends a command so often that its key is hot.
func (c *client) heat(line string) {
	for range 20 {
		c.pipeline(strings.Split(strings.Repeat("|"+line, 100), "|")[1:]...)
	}
}

// A copy answers only at the level stale, only for users who may read the key, and not for clients with a cache or with watched keys.
// The fake node's clock hardly moves, so the copy keeps the old value.
func TestWhoReadsACopy(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 4)
	node.remote = func(uint32) bool { return true }
	node.clock = func() time.Duration { return time.Second }
	s := newTestServer(t, Config{}, node)
	c := s.dial()
	long := strings.Repeat("v", 200_000)
	c.want(`"OK"`, "MSET", "{k}", "old", "{k}long", long, "{k}cold", "cold")
	c.heat("GET {k}")
	if m := s.Metrics().Hot; m.Hot != 1 || m.Fetches != 0 {
		t.Fatalf("at the default level: %+v", m)
	}
	c.want(`"OK"`, "QUORD.LEVEL", "stale=1m")
	c.heat("GET {k}")
	c.heat("STRLEN {k}long")
	c.want(`"OK"`, "MSET", "{k}", "new", "{k}long", "short")
	c.raw("GET {k}cold\r\nGET {k}\r\nMGET {k} {k}cold\r\nGET {k}long\r\nGET {k}\r\n",
		"$4\r\ncold\r\n$3\r\nold\r\n*2\r\n$3\r\nnew\r\n$4\r\ncold\r\n$200000\r\n"+long+"\r\n$3\r\nold\r\n")

	for _, first := range []string{"QUORD.LEVEL default", "READONLY", "WATCH other", "CLIENT TRACKING ON", "MULTI"} {
		other := s.dial()
		other.do("HELLO", "3")
		replies := other.pipeline("QUORD.LEVEL stale=1m", "GET {k}", first, "GET {k}", "EXEC")
		if after := strings.Join(replies[3:], " "); replies[1] != `"old"` || !strings.Contains(after, "new") {
			t.Errorf("before and after %s: %q", first, replies)
		}
	}
	c.set("guest", "on nopass ~public:* +@all")
	guest := s.as("guest")
	guest.want(`"OK"`, "QUORD.LEVEL", "stale=1m")
	guest.wantPrefix("(error) NOPERM", "GET", "{k}")
	if m := s.Metrics(); m.Hot.Copies != 2 || m.Hot.Found < 3000 || m.ReplyBytes != 0 {
		t.Errorf("%+v, and %d bytes of replies", m.Hot, m.ReplyBytes)
	}
}

// Several clients read one key while its copy is fetched again and again.
func TestClientsShareACopy(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 1)
	node.remote, node.rules.Coordinator = func(uint32) bool { return true }, true
	s := newTestServer(t, Config{}, node)
	s.dial().want(`"OK"`, "SET", "k", "v", "PX", "1") // the fake tablet's time stands still, so each copy is due at once
	var clients sync.WaitGroup
	for range 4 {
		c := s.dial()
		clients.Go(func() {
			c.want(`"OK"`, "QUORD.LEVEL", "stale=1m")
			for range 20 {
				c.raw(strings.Repeat("GET k\r\nEXISTS none\r\n", 50), strings.Repeat("$1\r\nv\r\n:0\r\n", 50))
			}
		})
	}
	clients.Wait()
	found := s.Metrics().Hot.Found // a read may use a copy whose fetch another client has begun after it
	c := s.dial()
	c.want(`"OK"`, "QUORD.LEVEL", "stale=1m")
	c.heat("GET k")
	if m := s.Metrics().Hot; m.Found != found || m.Missed == 0 || m.Fetches < 3 {
		t.Errorf("only the absent key should have a copy that answers: %+v", m)
	}
}

// The console asks for the status all the time, and must not push other entries out of the slow log.
func TestTheStatusIsNoSlowCommand(t *testing.T) {
	t.Parallel()
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.want(`"OK"`, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	c.do("QUORD.STATUS")
	c.do("GET", "k")
	if log := c.do("SLOWLOG", "GET"); strings.Contains(log, "STATUS") || !strings.Contains(log, "GET") {
		t.Errorf("the slow log is %s", log)
	}
}

// others is a node in a cluster whose other nodes report hot keys, after they have waited for a signal.
type others struct {
	*fakeNode
	signal  chan struct{}
	reports map[string][]byte
}

func (o others) AskAll([]byte, time.Duration) map[string][]byte {
	<-o.signal
	return o.reports
}

func TestTheStatusDoesNotWaitForASilentNode(t *testing.T) {
	t.Parallel()
	key := admin.HotKey{Key: "k", ReadsPerSecond: 100}
	backend := others{signal: make(chan struct{}), reports: map[string][]byte{"other": hot.AppendReport(nil, []admin.HotKey{key})}}
	var o othersHotKeys
	if got := o.ask(backend).keys; got != nil {
		t.Errorf("without an answer: %+v", got)
	}
	close(backend.signal)
	awaitThat(t, "the keys of the other node", func() bool { got := o.ask(backend).keys; return len(got) == 1 && got[0] == key })
}

// The console warns of a missed objective as the status does.
func TestWarningsOfLateRequests(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	if got := s.Warnings(); len(got) > 0 {
		t.Errorf("without requests: %q", got)
	}
	for range 4 {
		s.latency.Tick()
		for range 10 {
			s.latency.Add(latency.Write, time.Second, time.Millisecond)
		}
	}
	got := s.Warnings()
	if len(got) != 1 || !strings.Contains(got[0], "latency-objective") || !strings.Contains(s.dial().do("QUORD.STATUS"), got[0]) {
		t.Errorf("after late writes: %q", got)
	}
}

func TestTheStatusNamesOnlyKeysThatTheUserMayRead(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 4)
	node.status = admin.Status{
		LargestCollection: &admin.Collection{Key: "secret-list"},
		Transactions:      admin.Transactions{BusiestPrefixes: []admin.Prefix{{Prefix: "secret-key"}, {Prefix: "secret:"}, {Prefix: "public:jobs:"}}},
	}
	s := newTestServer(t, Config{}, node)
	c := s.dial()
	c.heat("INCR secret-counter")
	c.heat("GET public:news")
	c.set("guest", "on nopass ~public:* +@all")
	if got := s.as("guest").do("QUORD.STATUS"); strings.Contains(got, "secret") || !strings.Contains(got, "public:news") || !strings.Contains(got, "jobs:") {
		t.Errorf("a user with the right to public:* sees %s", got)
	}
	if got := c.do("QUORD.STATUS"); strings.Count(got, "secret") != 4 || !strings.Contains(got, "public:news") {
		t.Errorf("a user with all rights sees %s", got)
	}
}

func TestTheLargestSlotNamesOnlyPrefixesThatTheUserMayRead(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 1)
	node.status.LargestSlot = &admin.KeptSlot{Keys: 4711, Keyspaces: []admin.KeyspaceName{{Prefix: "secret:", DB: -1}, {Prefix: "public:", DB: -1}}}
	s := newTestServer(t, Config{}, node)
	c := s.dial()
	c.set("guest", "on nopass ~public:* +@all")
	c.set("stranger", "on nopass ~other:* +@all")
	if got := s.as("guest").do("QUORD.STATUS"); strings.Contains(got, "secret") || !strings.Contains(got, "public:") {
		t.Errorf("a user with the right to public:* sees %s", got)
	}
	if got := s.as("stranger").do("QUORD.STATUS"); strings.Contains(got, "secret") || strings.Contains(got, "4711") {
		t.Errorf("a user with the right to neither prefix sees %s", got)
	}
	if got := c.do("QUORD.STATUS"); !strings.Contains(got, "secret:") || !strings.Contains(got, "public:") {
		t.Errorf("a user with all rights sees %s", got)
	}
}
