package server

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
)

// changed tells the server of changed keys, as the leader of a tablet does. number counts these messages.
func (s *testServer) changed(number uint64, keys ...string) {
	c := pubsub.ChangedKeys{Origin: 7, Number: number, All: keys == nil}
	for _, k := range keys {
		c.Keys = append(c.Keys, pubsub.ChangedKey{Name: []byte(k), Origin: 99})
	}
	m := c.Message()
	s.Deliver(&m)
}

// told expects a message.
func (c *client) told(want string) {
	c.t.Helper()
	if got := c.reply(); got != want {
		c.t.Errorf("got %s, want %s", got, want)
	}
}

func TestClientsAreToldOfKeysThatTheyHaveRead(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 4))
	c := s.dial()
	c.do("HELLO", "3")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON")
	c.want("(nil)", "GET", "a")
	c.do("MGET", "b", "c")
	if info := c.do("INFO", "stats"); !strings.Contains(info, `tracking_total_keys:3\r\ntracking_total_items:3\r\ntracking_total_prefixes:0`) {
		t.Errorf("INFO does not count three keys in caches: %s", info)
	}
	s.changed(1, "x", "c", "a")
	c.told(`["invalidate" ["c"]]`)
	c.told(`["invalidate" ["a"]]`)
	s.changed(2, "a") // which was not read again
	c.do("GET", "a")
	s.changed(3)
	c.told(`["invalidate" (nil)]`)
	c.do("EVAL", "return redis.call('GET', KEYS[1])", "1", "d")
	s.changed(4, "d")
	c.told(`["invalidate" ["d"]]`)
	s.changed(6, "y") // number 5 was lost
	c.told(`["invalidate" (nil)]`)
	c.want(`"OK"`, "CLIENT", "TRACKING", "OFF")
	s.changed(7)
	c.want(`"PONG"`, "PING")
	if n := s.readers.clients.Load(); n != 0 {
		t.Errorf("%d clients have a cache", n)
	}
}

func TestClientsChooseWhatTheyCache(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 4))
	c := s.dial()
	c.do("HELLO", "3")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON", "OPTIN")
	c.do("GET", "a")
	c.want(`"OK"`, "CLIENT", "CACHING", "YES")
	c.do("GET", "b")
	c.do("GET", "c")
	c.want(`"OK"`, "CLIENT", "CACHING", "YES")
	c.do("MULTI") // as rueidis does
	c.do("PTTL", "d")
	c.do("GET", "d")
	c.do("EXEC")
	c.do("MULTI")
	c.do("GET", "e")
	c.do("CLIENT", "CACHING", "YES")
	c.do("GET", "f")
	c.do("EXEC")
	s.changed(1, "a", "b", "c", "d", "e", "f")
	c.told(`["invalidate" ["b"]]`)
	c.told(`["invalidate" ["d"]]`)
	c.told(`["invalidate" ["f"]]`)
	c.want(`"OK"`, "CLIENT", "TRACKING", "OFF")

	c.want(`"OK"`, "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "user:", "PREFIX", "item:")
	s.changed(2, "user:1", "use", "item:", "x")
	c.told(`["invalidate" ["user:1"]]`)
	c.told(`["invalidate" ["item:"]]`)
}

// Clients with RESP2 receive the messages at a second connection.
func TestMessagesGoToAnotherClient(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 4))
	c, other := s.dial(), s.dial()
	id := integer(other.do("CLIENT", "ID"))
	other.want(`["subscribe" "__redis__:invalidate" (integer) 1]`, "SUBSCRIBE", "__redis__:invalidate")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON", "REDIRECT", strconv.Itoa(id))
	c.want("(integer) "+strconv.Itoa(id), "CLIENT", "GETREDIR")
	c.do("GET", "a")
	s.changed(1, "a")
	other.told(`["message" "__redis__:invalidate" ["a"]]`)
	s.changed(2)
	other.told(`["message" "__redis__:invalidate" (nil)]`)
}

// A client with RESP2 takes each unexpected message for a reply, and all later replies for those to other commands.
func TestClientsWithRESP2GetMessagesOnlyAsSubscribers(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 4))
	c, other := s.dial(), s.dial()
	id := integer(other.do("CLIENT", "ID"))
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON", "REDIRECT", strconv.Itoa(id))
	c.do("GET", "a")
	s.changed(1, "a")
	other.want(`"PONG"`, "PING")

	c.do("GET", "a")
	other.want(`"OK"`, "QUIT")
	waitFor(t, func() bool { return s.sessionOf(int64(id)) == nil })
	s.changed(2, "a")
	c.want(`"PONG"`, "PING")
	c.do("HELLO", "3")
	c.do("GET", "a")
	s.changed(3, "a")
	c.told(`["tracking-redir-broken" (integer) ` + strconv.Itoa(id) + `]`)
}

// The texts are those of Redis 7.0.
func TestTrackingErrors(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c := s.dial()
	for _, step := range []struct {
		want string
		args []string
	}{
		{"(integer) -1", []string{"GETREDIR"}},
		{"(error) ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled", []string{"CACHING", "YES"}},
		{"(error) ERR The client ID you want redirect to does not exist", []string{"TRACKING", "ON", "REDIRECT", "9999"}},
		{"(error) ERR value is not an integer or out of range", []string{"TRACKING", "ON", "REDIRECT", "x"}},
		{"(error) ERR PREFIX option requires BCAST mode to be enabled", []string{"TRACKING", "ON", "PREFIX", "a"}},
		{"(error) ERR You can't specify both OPTIN mode and OPTOUT mode", []string{"TRACKING", "ON", "OPTIN", "OPTOUT"}},
		{"(error) ERR OPTIN and OPTOUT are not compatible with BCAST", []string{"TRACKING", "ON", "OPTIN", "BCAST"}},
		{
			"(error) ERR Prefix 'a' overlaps with another provided prefix 'ab'. Prefixes for a single client must not overlap.",
			[]string{"TRACKING", "ON", "BCAST", "PREFIX", "a", "PREFIX", "ab"},
		},
		{`"OK"`, []string{"TRACKING", "ON", "BCAST", "PREFIX", "foo", "PREFIX", "bar", "NOLOOP"}},
		{
			"(error) ERR Prefix 'fo' overlaps with an existing prefix 'foo'. Prefixes for a single client must not overlap.",
			[]string{"TRACKING", "ON", "BCAST", "PREFIX", "fo"},
		},
		{`"OK"`, []string{"TRACKING", "ON", "BCAST", "PREFIX", "baz"}},
		{"(error) ERR the prefixes of this client take more than 65536 bytes", []string{"TRACKING", "ON", "BCAST", "PREFIX", strings.Repeat("x", 65_500)}},
		{`["flags" ["on" "bcast"] "redirect" (integer) 0 "prefixes" ["bar" "baz" "foo"]]`, []string{"TRACKINGINFO"}},
		{
			"(error) ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.",
			[]string{"TRACKING", "ON"},
		},
		{"(error) ERR syntax error", []string{"TRACKING", "x"}},
		{"(error) ERR syntax error", []string{"TRACKING", "ON", "nonsense"}},
		{`"OK"`, []string{"TRACKING", "OFF"}},
		{`"OK"`, []string{"TRACKING", "ON", "OPTIN"}},
		{
			"(error) ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.",
			[]string{"TRACKING", "ON", "OPTOUT"},
		},
		{"(error) ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.", []string{"CACHING", "NO"}},
		{`"OK"`, []string{"CACHING", "YES"}},
		{`["flags" ["on" "optin" "caching-yes"] "redirect" (integer) 0 "prefixes" []]`, []string{"TRACKINGINFO"}},
	} {
		c.want(step.want, append([]string{"CLIENT"}, step.args...)...)
	}
}

// Operators see in CLIENT LIST which clients have a cache, and whether their messages arrive.
func TestClientListShowsTracking(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c, target, other := s.dial(), s.dial(), s.dial()
	c.do("PING")
	id := strconv.Itoa(integer(target.do("CLIENT", "ID")))
	shows := func(flags, redirect string) {
		t.Helper()
		if list := other.do("CLIENT", "LIST", "ID", "1"); !strings.Contains(list, " flags="+flags+" ") || !strings.Contains(list, " redir="+redirect+" ") {
			t.Errorf("CLIENT LIST does not show the flags %s and the target %s: %s", flags, redirect, list)
		}
	}
	shows("N", "-1")
	const times = 50
	c.send([]byte(strings.Repeat("CLIENT TRACKING OFF\r\nCLIENT TRACKING ON\r\n", times)))
	other.do("CLIENT", "LIST") // meanwhile
	for range 2 * times {
		c.told(`"OK"`)
	}
	shows("t", "0")
	c.do("CLIENT", "TRACKING", "OFF")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", id)
	shows("tB", id)
	target.do("QUIT")
	waitFor(t, func() bool { return s.sessionOf(int64(integer("(integer) "+id))) == nil })
	shows("tRB", id)
}

// A client may wait for data for hours. Meanwhile it is told of changes like any other.
func TestWaitingClientsAreToldOfChanges(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c := s.dial()
	c.do("HELLO", "3")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON")
	c.do("GET", "a")
	c.send(resp.AppendCommand(nil, "XREAD", "BLOCK", "0", "STREAMS", "s", "$"))
	s.waitForBlocked(1)
	s.changed(1, "a")
	c.told(`["invalidate" ["a"]]`)
}

// A client with NOLOOP is not told of its own write, so it keeps its value. It must learn of another write right after that one.
func TestAChangeRightAfterTheOwnOneIsTold(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c := s.dial()
	c.do("HELLO", "3")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON", "NOLOOP")
	c.want("(nil)", "GET", "a")
	s.readers.mu.Lock()
	for _, tracked := range s.readers.caches {
		tracked.own.add(1)
	}
	s.readers.mu.Unlock()
	both := pubsub.ChangedKeys{Origin: 7, Number: 1, Keys: []pubsub.ChangedKey{{Name: []byte("a"), Origin: 1}, {Name: []byte("a"), Origin: 2}}}
	m := both.Message()
	s.Deliver(&m)
	c.told(`["invalidate" ["a"]]`)
	c.want(`"PONG"`, "PING")
}

// leaderMarks is a ChangeMarks with one leader, whose message 5 precedes the first cache. It calls written after each write.
type leaderMarks struct{ written func() uint64 }

func (*leaderMarks) EarlierChanges() []pubsub.Mark { return []pubsub.Mark{{Origin: 7, Number: 5}} }

func (l *leaderMarks) AnnouncedChanges() []pubsub.Mark {
	return []pubsub.Mark{{Origin: 7, Number: l.written()}}
}

// node-redis reads its cache as soon as its write has a reply. The first message of a leader names the key, and a lost one empties the cache.
func TestAWriteWaitsForItsInvalidations(t *testing.T) {
	for _, lost := range []bool{false, true} {
		marks := new(leaderMarks)
		s := newTestServer(t, Config{Marks: marks}, newFakeNode(t, 1))
		marks.written = sync.OnceValue(func() uint64 {
			if !lost {
				s.changed(6, "a")
			}
			return 6
		})
		c := s.dial()
		c.do("HELLO", "3")
		c.want(`"OK"`, "CLIENT", "TRACKING", "ON")
		c.do("GET", "a")
		c.want(`"OK"`, "SET", "a", "1")
		c.want(map[bool]string{false: `["invalidate" ["a"]]`, true: `["invalidate" (nil)]`}[lost], "PING")
	}
}
