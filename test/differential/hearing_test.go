package differential

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// Libraries rely on what they hear beside their replies. Several connections send drawn commands, one at a time. After each, every
// connection must have had the replies, messages, keyspace notifications and invalidations that it has from Redis, and the same ones must
// still wait. XINFO must show the same consumers. These differences are allowed:
//
//   - Invalidations are compared as a set. Those of another client's write may follow its reply; those of the client's own write must not.
//   - Messages keep their order within a channel.
//   - PUBLISH in a script counts another node once, so only whether it counts anybody is compared.
//   - XINFO may take some seconds to show a consumer. Its times are not compared.
//
// The sequences avoid these differences:
//
//   - A client is also told of the keys that its script names without reading them, and of a key that one pipeline writes and then reads.
//   - If a script across tablets writes a key that it does not name, the invalidation may follow the reply.
//   - When several elements come at once, any of the woken clients may get the first.
//   - A pop or XREADGROUP that waits misses an element that the next command of a pipeline removes. So does XREAD, if a script or a
//     transaction has added the entry.
func TestClientsHearWhatRedisTellsThem(t *testing.T) {
	redis := newTestRedis8(t)
	c, err := cluster.Start(t.Context(), cluster.Config{Nodes: 3, Tablets: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	for _, addr := range append(c.Addresses(), addrOf(redis)) {
		untilReply(t, dialNode(t, addr), "CONFIG SET notify-keyspace-events KA", "+OK")
	}
	runs := 0
	for i := range max(2, *seeds/4) {
		s, addrs := *seed+uint64(i), c.Addresses()
		if i%2 == 1 {
			addrs = addrs[i%3:][:1]
		}
		// On a busy machine, a node may be late or a leader may change. The manual then promises less, so such a run is repeated.
		for left := 5; left > 0; left-- {
			t.Run(fmt.Sprintf("%d nodes seed=%d", len(addrs), s), func(t *testing.T) {
				runs++
				prefix := fmt.Sprintf("run%d:", runs)
				want, got := newHearers(t, prefix, addrOf(redis)), newHearers(t, prefix, addrs...)
				switch difference := compareHearing(s, want, got); {
				case difference == "":
					left = 0
				case got.disturbed && left > 1:
					t.Logf("the cluster was disturbed: %s", difference)
				default:
					left = 0
					t.Error(difference)
				}
			})
		}
	}
}

// The commands have these placeholders: @ is the prefix of the run, # the number of the step, ? one of two tags in different tablets, and
// ME the number of the connection. A semicolon separates the commands of a pipeline.
var (
	heardWrites = []string{
		"SET @?s #", "SET @?s # NX", "INCR @?s", "DEL @?s", "DEL @{a}s @{b}s", "MSET @{a}s # @{b}s #", "MSETNX @{a}s # @{b}s #", "RENAME @{a}s @{b}s",
		"EXPIRE @?s 1000", "PERSIST @?s", "GETDEL @?s", "HSET @?h f #", "HSETNX @?h f #", "HDEL @?h f", "SADD @?set m", "SREM @?set m",
		"MULTI;INCR @?s;PUBLISH @?c #;INCR @?s;EXEC", "GET @{a}s;SET @{a}s #", "SET @?s #;PUBLISH @?c #", "PUBLISH @?c #", "SPUBLISH @?c #",
		"RPUSH @?l #", "RPUSH @?l #", "LPOP @?l", "ZADD @?z # m#", "MULTI;RPUSH @{a}l #;DEL @{a}l;EXEC", "XADD @?x #-1 f v", "XADD @?g #-1 f v",
		"XADD @{a}x #-1 f v;DEL @{a}x", "XADD @{b}x #-1 f v;XDEL @{b}x #-1", "XADD @{b}x MAXLEN 1 #-1 f v;XADD @{b}x MAXLEN 1 #-2 f w",
		"MULTI;XADD @{a}x #-1 f v;DEL @{a}x;EXEC", "XADD @?x MAXLEN 0 #-1 f v", "XGROUP CREATECONSUMER @?g g idle",
	}
	heardScripts = []string{
		"EVAL redis.call('incr',KEYS[1])return(math.min(1,redis.call('publish',ARGV[1],'#'))) 1 @?s @?c",
		"EVAL return(math.min(1,redis.call(ARGV[1],KEYS[1],'#'))) 1 @?c SPUBLISH",
		"EVAL redis.call('rpush',KEYS[1],'#')return(math.min(1,redis.call('publish','@?c','#'))) 1 @?l",
		"EVAL redis.call('del',KEYS[1],KEYS[2])return(math.min(1,redis.call('publish',ARGV[1],'#'))) 2 @{a}s @{b}s @?c",
	}
	heardReads         = []string{"GET @?s", "MGET @{a}s @{b}s", "HGET @?h f", "SCARD @?set", "LLEN @?l", "XLEN @?g", "MULTI;GET @?s;EXEC"}
	heardSubscriptions = []string{"SUBSCRIBE @?c", "UNSUBSCRIBE @?c", "SSUBSCRIBE @?c", "SUNSUBSCRIBE @?c", "PSUBSCRIBE @*c", "PUNSUBSCRIBE @*c"}
	heardWaits         = []string{
		"BLPOP @?l 0", "BRPOP @{a}l @{b}l 0", "BLMOVE @{a}l @{b}l LEFT RIGHT 0", "BZPOPMIN @?z 0", "XREAD BLOCK 0 STREAMS @?x $",
		"XREAD BLOCK 0 STREAMS @{a}x @{b}x $ $", "XREADGROUP GROUP g cME BLOCK 0 STREAMS @?g >",
	}
)

// hearerRoles has the first command of each connection, and the lists from which it draws the others.
var hearerRoles = []struct {
	first string
	lists [][]string
}{
	{"XGROUP CREATE @{a}g g $ MKSTREAM;XGROUP CREATE @{b}g g $ MKSTREAM", [][]string{heardWrites, heardScripts}},
	{"CLIENT TRACKING ON", [][]string{heardWrites, heardReads}},
	{"CLIENT TRACKING ON", [][]string{heardWrites, heardReads}},
	{"CLIENT TRACKING ON BCAST PREFIX @{a}", [][]string{heardWrites}},
	{"CLIENT TRACKING ON BCAST PREFIX @", [][]string{heardWrites, heardWrites, heardScripts}},
	{"PSUBSCRIBE __keyspace@0__:*", [][]string{heardSubscriptions}},
	{"SUBSCRIBE @{a}c", [][]string{heardSubscriptions}},
	{"PING", [][]string{heardWaits}},
	{"PING", [][]string{heardWaits}},
	{"PING", [][]string{heardWaits}},
	{"PING", [][]string{heardWaits}},
}

// compareHearing runs one sequence, and describes its first difference.
func compareHearing(seed uint64, redis, quord *hearers) (difference string) {
	const steps = 200
	random := rand.New(rand.NewPCG(seed, 0))
	var history []string
	for step := range steps {
		actor := random.IntN(len(hearerRoles))
		list := hearerRoles[actor].lists[random.IntN(len(hearerRoles[actor].lists))]
		line := list[random.IntN(len(list))]
		switch {
		case step < len(hearerRoles):
			actor, line = step, hearerRoles[step].first
		case redis.clients[actor].due > 0 && random.IntN(8) > 0:
			continue
		case redis.clients[actor].due > 0:
			actor, line = 0, fmt.Sprintf("CLIENT UNBLOCK <%d>", actor)
		}
		for strings.Contains(line, "?") {
			line = strings.Replace(line, "?", []string{"{a}", "{b}"}[random.IntN(2)], 1)
		}
		line = strings.NewReplacer("@0", "@0", "@", redis.prefix, "#", fmt.Sprint(step), "cME", fmt.Sprint("c", actor)).Replace(line)
		history = append(history, fmt.Sprintf("%d: %s", actor, line))
		want, got := redis.step(actor, line, nil), quord.step(actor, line, redis)
		if want != got {
			return fmt.Sprintf("after\n%s\nredis:\n%s\nquord:\n%s", strings.Join(history, "\n"), want, got)
		}
	}
	return ""
}

// hearers are the connections to Redis, or to a cluster.
type hearers struct {
	t       *testing.T
	prefix  string
	clients []*hearer
	// controls has a further connection to each node. It is told of the keys that begin with "fence".
	controls []*hearer
	fences   int
	// disturbed is set if a step has taken about as long as nodes wait for each other, or if a client had to forget all keys.
	disturbed bool
}

type hearer struct {
	*Redis
	all     *hearers
	id      string
	control *hearer // at the same node
	due     int     // replies

	replies, keys []string
	messages      [][2]string // the channel with the kind of subscription, and the payload
}

func newHearers(t *testing.T, prefix string, addrs ...string) *hearers {
	h := &hearers{t: t, prefix: prefix}
	for _, addr := range addrs {
		control := &hearer{Redis: dialNode(t, addr), all: h}
		control.ask("CLIENT TRACKING ON BCAST PREFIX fence")
		h.controls = append(h.controls, control)
	}
	for i := range hearerRoles {
		c := &hearer{Redis: dialNode(t, addrs[i%len(addrs)]), all: h, control: h.controls[i%len(addrs)]}
		c.id = strings.TrimPrefix(c.ask("CLIENT ID"), "(integer) ")
		h.clients = append(h.clients, c)
	}
	return h
}

var consumerTimes = regexp.MustCompile(`"(idle|inactive)" \(integer\) -?\d+`)

// step sends a line, and describes what all have heard. model has made this step already, and so tells for what to wait; it is nil for Redis.
func (h *hearers) step(actor int, line string, model *hearers) string {
	begun, acting := time.Now(), h.clients[actor]
	for i, c := range h.clients {
		line = strings.ReplaceAll(line, fmt.Sprintf("<%d>", i), c.id)
	}
	acting.send(line)
	acting.await(model != nil && model.clients[actor].due == 0)
	withReply, woken := len(slices.Compact(slices.Sorted(slices.Values(acting.keys)))), false
	for i, c := range h.clients {
		c.await(model != nil && model.clients[i].due == 0)
		woken = woken || c != acting && len(c.replies) > 0
	}
	h.fence(acting.control)
	var heard strings.Builder
	for i, c := range h.clients {
		if c.due == 0 {
			c.ask("PING")
		}
		slices.Sort(c.keys)
		c.keys = slices.Compact(c.keys)
		slices.SortStableFunc(c.messages, func(a, b [2]string) int { return cmp.Compare(a[0], b[0]) })
		if c.due+len(c.replies)+len(c.keys)+len(c.messages) > 0 {
			fmt.Fprintf(&heard, "  %d: waits %d, replies %s, forgets %s, messages %s\n", i, c.due, c.replies, c.keys, c.messages)
		}
		if c == acting && model != nil && !woken && len(c.keys) > withReply {
			heard.WriteString("  an invalidation has come later than the reply\n")
		}
		c.replies, c.keys, c.messages = nil, nil, nil
	}
	h.disturbed = h.disturbed || time.Since(begun) > 700*time.Millisecond
	consumers := h.consumers()
	for model != nil && consumers != model.consumers() && time.Since(begun) < 10*time.Second {
		consumers = h.consumers()
	}
	return heard.String() + consumers
}

func (h *hearers) consumers() string {
	return consumerTimes.ReplaceAllString(h.controls[0].ask(strings.ReplaceAll("XINFO CONSUMERS @{a}g g;XINFO CONSUMERS @{b}g g", "@", h.prefix)), "")
}

// fence returns when both leaders have handled all that a node has sent them, and all nodes have their messages. DBSIZE waits for locks.
func (h *hearers) fence(through *hearer) {
	h.fences++
	through.ask("DBSIZE")
	for _, tag := range []string{"{a}", "{b}"} {
		key := fmt.Sprint("fence", tag, h.fences)
		if through.ask("SET "+key+" 1") != `"OK"` {
			continue // after a timeout, which is a disturbance
		}
		for _, c := range h.controls {
			for !slices.Contains(c.keys, key) && !slices.Contains(c.keys, forgetAll) {
				c.read()
			}
			c.keys = nil
		}
	}
}

// send sends a pipeline in one write.
func (c *hearer) send(line string) {
	var text []byte
	for command := range strings.SplitSeq(line, ";") {
		text = resp.AppendCommand(text, strings.Fields(command)...)
		c.due++
	}
	c.allow(replyTimeout)
	if _, err := c.conn.Write(text); err != nil {
		c.all.t.Fatal(err)
	}
}

func (c *hearer) allow(d time.Duration) {
	if err := c.conn.SetDeadline(time.Now().Add(d)); err != nil {
		c.all.t.Fatal(err)
	}
}

// ask returns the replies to a line, which are not compared.
func (c *hearer) ask(line string) string {
	before := len(c.replies)
	for c.send(line); c.due > 0; {
		c.read()
	}
	replies := strings.Join(c.replies[before:], " ")
	c.replies = c.replies[:before]
	return replies
}

// await reads the replies and all that has come with them. Unless they are expected, it also returns if the server shows the client as blocked.
func (c *hearer) await(expected bool) {
	for begun := time.Now(); (c.due > 0 || c.r.Buffered() > 0) && time.Since(begun) < replyTimeout; {
		if !expected && c.due > 0 && strings.Contains(c.control.ask("CLIENT LIST ID "+c.id), "flags=b") {
			return
		}
		c.allow(20 * time.Millisecond)
		if _, err := c.r.Peek(1); err == nil {
			c.read()
		}
	}
}

// read reads a reply or a message.
func (c *hearer) read() {
	c.allow(replyTimeout)
	text, err := readReply(c.r, nil)
	if err != nil {
		c.all.t.Fatal(err)
	}
	v, _, err := resp.Parse(text)
	switch last := len(v.Elems) - 1; {
	case err != nil:
		c.all.t.Fatal(err)
	case text[0] != '>' || strings.HasSuffix(string(v.Elems[0].Text), "subscribe"):
		c.replies, c.due = append(c.replies, v.String()), c.due-1
	case v.String() == forgetAll:
		c.keys, c.all.disturbed = append(c.keys, forgetAll), true
	case string(v.Elems[0].Text) == "invalidate":
		for _, key := range v.Elems[1].Elems {
			c.keys = append(c.keys, string(key.Text))
		}
	case strings.Contains(string(v.Elems[last-1].Text), c.all.prefix):
		c.messages = append(c.messages, [2]string{fmt.Sprint(v.Elems[:last]), string(v.Elems[last].Text)})
	}
}
