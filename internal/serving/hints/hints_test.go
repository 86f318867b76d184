package hints

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
	"pgregory.net/rapid"
)

var self, other = ident.NodeID{1}, ident.NodeID{2}

// node is the host of a Hints. No leader answers unless a test does. Its replica has the hints in merged.
type node struct {
	*Hints
	t       testing.TB
	store   *memstore.Store
	out     *wire.Outbox
	log     eventlog.Log
	tablets *slot.Map
	holders []ident.NodeID
	merged  hint.Run
	merges  []*request.Request
	steps   int // in the latest preview
}

const (
	start    = 1_700_000_000_000
	maxValue = 1 << 20
)

func newNode(t testing.TB) *node {
	n := &node{t: t, store: memstore.New(), out: wire.NewOutbox()}
	n.tablets = slot.Uniform(1).WithLayout(&slot.Layout{Version: 1, Writable: []slot.Writable{{Keyspace: slot.Keyspace{Prefix: "k"}, Phase: slot.Open}}})
	n.boot(1)
	return n
}

func (n *node) boot(number uint64) {
	var err error
	host := &serving.Host{Self: self, Boot: number, Clock: &serving.Moment{Wall: start}, Out: n.out, Slots: func() *slot.Map { return n.tablets }}
	if n.Hints, err = New(Config{Timeout: 4 * time.Second, Log: &n.log}, host, n, n.store); err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) Origin(ident.NodeID) (bool, bool) { return false, false }
func (n *node) Holders() []ident.NodeID          { return slices.Clone(n.holders) }
func (n *node) Members() []ident.NodeID          { return []ident.NodeID{self, other} }
func (n *node) ClocksShow(int64, int) bool       { return true }
func (n *node) MedianClock() int64               { return n.node.Clock.Wall }
func (n *node) Role() role.Role                  { return 0 }
func (n *node) KeepsGuesses() bool               { return true }
func (n *node) Refusal() string                  { return "" }
func (n *node) Replicas(uint32) []ident.NodeID   { return nil }
func (n *node) TabletTime(uint32) (int64, int64) { return 0, start + n.node.Now.Milliseconds() }

func (n *node) Enqueue(r *request.Request, _ time.Duration) { n.Submit(r) }

func (n *node) Submit(r *request.Request) {
	if hint.IsMerge(r.Commands) {
		n.merges = append(n.merges, r)
	} else {
		r.End(nil, request.NoLeader)
	}
}

func (n *node) PreviewEmpty(_ uint32, p *hint.Preview) []byte {
	return statemachine.PreviewEmpty(p, start+n.node.Now.Milliseconds(), maxValue)
}

func (n *node) Peek(_ uint16, c request.Command) []byte {
	p, err := hint.DecodePreview(c.Args[1])
	if err != nil {
		n.t.Fatal(err)
	}
	var seen hint.Previewed
	for _, u := range p.Runs {
		seen.Marks = append(seen.Marks, 0)
		if u.Stream == n.merged.Stream {
			seen.Marks[len(seen.Marks)-1] = uint64(len(n.merged.Hints))
		}
	}
	n.steps, p.Runs = len(p.Runs[0].Hints), append([]hint.Run{n.merged}, p.Runs...)
	seen.Reply = n.PreviewEmpty(0, &p)
	return seen.Append(nil)
}

// turn takes a turn, and returns the messages for other nodes.
func (n *node) turn() (messages []any) {
	n.Step()
	var w kv.Write
	p, err := n.store.Apply(&w, n.Write(&w))
	if err != nil || p.Wait() != nil {
		n.t.Fatal(err)
	}
	n.Persisted()
	collect := func(_ ident.NodeID, frame []byte) {
		if err := wire.Each(bytes.Clone(frame), func(m any) error { messages = append(messages, m); return nil }); err != nil {
			n.t.Fatal(err)
		}
	}
	n.out.BeforeSync(collect)
	n.out.AfterSync(collect)
	return messages
}

type client struct {
	request.Request
	reply string
}

func (c *client) Ended(r *request.Request) {
	if r.Failure != nil {
		c.reply = "-" + r.Failure.Error()
	} else {
		c.reply = string(r.Replies[0])
	}
}

func parse(line string) request.Command { return request.NewCommand(bytes.Fields([]byte(line))...) }

func (n *node) send(line string) *client {
	c, cmd := &client{}, parse(line)
	c.Request = request.Request{TabletEnd: slot.Count, Layout: 1, Write: cmd.Spec.IsWrite(), Commands: []request.Command{cmd}, Owner: c}
	n.Hints.Submit(&c.Request)
	return c
}

func (n *node) do(line string) string {
	c := n.send(line)
	n.turn()
	return c.reply
}

func copyOf(serial uint64, numbers ...uint64) *wire.HintCopy {
	b := hint.Stream{Origin: other, Serial: serial}.Append(nil)
	for _, number := range numbers {
		b = (&held{Hint: hint.Hint{Number: number, Command: parse("incr k")}}).append(b)
	}
	return &wire.HintCopy{Hints: b}
}

// The mark of a later hint would cover the missing one, and its origin would delete that.
func TestAHolderTakesNoStreamWithAGap(t *testing.T) {
	n := newNode(t)
	for i, c := range []struct {
		copy   *wire.HintCopy
		stored bool
	}{
		{copyOf(5, 2), false},
		{copyOf(5, 1, 2), true},
		{copyOf(5, 4), false},
		{copyOf(5, 2), false},
		{copyOf(5, 3, 5), false},
		{copyOf(5, 3), true},
		{copyOf(4, 1), false},
		{copyOf(6, 1), true},
		{nil, false}, // after a restart
	} {
		if c.copy == nil {
			n.boot(2)
			c.copy = copyOf(6, 1)
		}
		n.Receive(other, c.copy)
		if got := n.turn(); len(got) != 1 || got[0].(*wire.HintAck).Stored != c.stored {
			t.Errorf("copy %d: %+v, want stored: %t", i, got[0], c.stored)
		}
	}
	if s := n.Stats(); s.Copies != 4 {
		t.Errorf("%+v, want 4 copies", s)
	}
}

func TestTheReplyWaitsForTheSecondHolder(t *testing.T) {
	n := newNode(t)
	n.holders = []ident.NodeID{other}
	write := func() (*client, *wire.HintCopy, *held) {
		c := n.send("incr k")
		sent := n.turn()
		m := sent[len(sent)-1].(*wire.HintCopy)
		hints, err := decodeCopy(m.Hints)
		if err != nil || c.reply != "" {
			t.Fatalf("%v; the reply is %q before the second holder has answered", err, c.reply)
		}
		return c, m, hints[0]
	}
	c, m, first := write()
	n.Receive(other, &wire.HintAck{Ticket: m.Ticket, Stored: true})
	if c.reply != ":1\r\n" || !n.Waits(c.Hint) {
		t.Errorf("the reply is %q, and the hint waits: %t", c.reply, n.Waits(c.Hint))
	}
	c, _, _ = write()
	n.node.Now = copyTimeout
	if n.turn(); c.reply != ":2\r\n" {
		t.Errorf("with a silent holder, the reply is %q", c.reply)
	}
	n.node.Now = copyTimeout + avoidFor
	if _, _, next := write(); next.Number != 1 || next.stream.Compare(first.stream) <= 0 {
		t.Errorf("hint %d of %v follows %v", next.Number, next.stream, first.stream)
	}
}

// The other holder has merged some of the hints, and the replica has them.
func TestAPreviewCountsNoMergedHintAgain(t *testing.T) {
	n := newNode(t)
	for range 5 {
		n.do("incr k")
	}
	n.merged.Stream = n.stream.name
	for i := range uint64(3) {
		n.merged.Hints = append(n.merged.Hints, hint.Hint{Number: i + 1, Command: parse("incr k")})
	}
	if got := n.do("get k"); got != "$1\r\n5\r\n" {
		t.Errorf("the counter is %q, want 5", got)
	}
}

func TestADamagedHintIsReportedAndOthersStay(t *testing.T) {
	n := newNode(t)
	n.do("incr k")
	n.do("incrby k 10")
	if _, err := n.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: storedKey(1), Value: []byte("damaged")}}}, false); err != nil {
		t.Fatal(err)
	}
	n.boot(2)
	n.merges = nil
	n.turn()
	n.merges[0].End(nil, request.NoLeader)
	if got := n.do("get k"); got != "$2\r\n10\r\n" || n.Stats().Damaged != 1 || n.log.Len() == 0 {
		t.Errorf("the counter is %q, with %+v and %d lines in the log", got, n.Stats(), n.log.Len())
	}
}

func TestAPreviewDoesNotGrowWithThePartition(t *testing.T) {
	n := newNode(t)
	for i := range 500 {
		for _, line := range []string{"incr k1", "hincrby k2 f 1", "expire k2 100", fmt.Sprint("sadd k3 m", i), "sismember k3 m0"} {
			if got := n.do(line); got[0] != ':' || n.steps > fewSteps+1 {
				t.Fatalf("%s: %q, from %d steps", line, got, n.steps)
			}
		}
	}
	if got := n.do("scard k3") + n.do("incr k1"); got != ":500\r\n:501\r\n" {
		t.Errorf("%q", got)
	}
}

// A digest gives the replies of all hints, one after the other. The TTLs are set only on keys that exist, and the key keeps a field.
func TestADigestHasTheEffectOfItsHints(t *testing.T) {
	families := [][]string{
		{"set k 7", "set k 8 ex 2", "setex k 3 9", "set k 5 keepttl", "del k", "incr k", "decr k", "incrby k 10", "decrby k 3", "incr k;expire k 2", "get k", "ttl k"},
		{"hset k a 1 b 2", "hset k b 5", "hdel k a", "hincrby k a 3", "hincrby k b -1", "del k", "hset k z 1;pexpire k 2500", "hmget k a b", "ttl k", "hlen k"},
		{"sadd k a b", "srem k b", "sadd k c", "srem k a c", "unlink k", "sadd k z;expire k 3", "smismember k a b c", "ttl k", "scard k"},
	}
	rapid.Check(t, func(rt *rapid.T) {
		n, family := newNode(t), rapid.SampledFrom(families).Draw(rt, "family")
		var all hint.Run
		for _, lines := range rapid.SliceOfN(rapid.SampledFrom(family), 1, 40).Draw(rt, "commands") {
			n.node.Now = n.node.Now + time.Duration(rapid.IntRange(0, 2).Draw(rt, "pause"))*700*time.Millisecond
			for line := range bytes.SplitSeq([]byte(lines), []byte(";")) {
				c := parse(string(line))
				want := n.PreviewEmpty(0, &hint.Preview{Runs: []hint.Run{all}, Command: c})
				if got := n.do(string(line)); got != string(want) {
					rt.Fatalf("%s: %q, want %q", line, got, want)
				}
				if c.Spec.IsWrite() {
					all.Hints = append(all.Hints, hint.Hint{Number: uint64(len(all.Hints) + 1), Command: c, Time: start + n.node.Now.Milliseconds()})
				}
			}
		}
	})
}

// A TTL stays when a later command replaces the one that has created the key.
func TestAPreviewKeepsTheTTL(t *testing.T) {
	for _, lines := range [][]string{
		{"incr k", "expire k 9", "set k 5 keepttl"},
		{"set k 4 keepttl", "expire k 9", "incr k", "set k 5 keepttl"},
		{"hincrby k f 1", "expire k 9", "hset k f 5"},
	} {
		n := newNode(t)
		for _, line := range lines {
			n.do(line)
		}
		if got := n.do("ttl k"); got != ":9\r\n" {
			t.Errorf("after %q, the TTL is %q", lines, got)
		}
	}
}

// A counter whose TTL is renewed again and again outlives its first TTL.
func TestAPreviewFollowsARenewedTTL(t *testing.T) {
	n := newNode(t)
	n.do("set k 8 ex 2")
	for i := range 5 {
		n.node.Now = n.node.Now + time.Second
		if got, want := n.do("incr k")+n.do("expire k 2"), fmt.Sprintf(":%d\r\n:1\r\n", 9+i); got != want {
			t.Fatalf("after %d s: %q, want %q", i+1, got, want)
		}
	}
}

// The stored key may expire before the first TTL of the hints. Later writes must not be folded into steps from before that.
func TestAHintAfterATTLKeepsItsTime(t *testing.T) {
	var hints []*held
	for i, line := range []string{"incr k", "expire k 9", "incr k"} {
		hints = append(hints, &held{key: new(keyHints), Hint: hint.Hint{Command: parse(line), Time: int64(1 + i)}})
	}
	get := parse("get k")
	steps := digestOf(hints).appendFor(nil, &get)
	if last := steps[len(steps)-1]; last.Command.Spec.Name != "incrby" || string(last.Command.Args[2]) != "1" || last.Time != 3 {
		t.Errorf("the last step is %q at %d", last.Command.Args, last.Time)
	}
}

func FuzzDecodeCopy(f *testing.F) {
	f.Add(copyOf(1, 1, 2).Hints)
	f.Fuzz(func(t *testing.T, b []byte) {
		hints, err := decodeCopy(b)
		if err != nil {
			return
		}
		again := hints[0].stream.Append(nil)
		for _, e := range hints {
			again = e.append(again)
		}
		if same, err := decodeCopy(again); err != nil || len(same) != len(hints) || !bytes.Equal(same[0].Key(), hints[0].Key()) {
			t.Fatalf("%d hints became %d: %v", len(hints), len(same), err)
		}
	})
}

// A digest has a step for each member, which needs far more memory than the member.
func TestTheBytesOfHintsCoverTheirDigests(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	n, before := newNode(t), heap()
	for i := range 200 {
		line := []byte("sadd k")
		for m := range 100 {
			line = fmt.Appendf(line, " %d", 100*i+m)
		}
		n.do(string(line))
	}
	if used := heap() - before; used > 2*n.Stats().Bytes {
		t.Errorf("the hints take %d bytes, and count as %d", used, n.Stats().Bytes)
	}
}
