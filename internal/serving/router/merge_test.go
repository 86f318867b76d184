package router

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// enqueue enqueues a write with an INCR for each key.
func (n *node) enqueue(change func(*request.Request), keys ...string) *client {
	cl := &client{}
	cl.Request = request.Request{Write: true, Owner: cl}
	for _, k := range keys {
		cl.Commands = append(cl.Commands, request.NewCommand([]byte("INCR"), []byte(k)))
	}
	if change != nil {
		change(&cl.Request)
	}
	n.Enqueue(&cl.Request)
	return cl
}

// newFollower returns a node that knows a as the leader.
func newFollower(t *testing.T) *node {
	n := newNode(t, 1)
	n.replica = Replica{Leader: a, Descriptor: descriptor(1, self, a, b)}
	return n
}

// admitted admits the backlog, and returns the requests for the leader with their keys, as in "a b|c".
func (n *node) admitted() (requests []*wire.Request, keys string) {
	n.Admit(true)
	var all []string
	for _, s := range n.take() {
		m := s.m.(*wire.Request)
		commands, err := statemachine.DecodeCommands(m.Commands)
		if err != nil {
			n.t.Fatal(err)
		}
		var some []string
		for _, c := range commands {
			some = append(some, string(c.Args[1][:1]))
		}
		requests, all = append(requests, m), append(all, strings.Join(some, " "))
	}
	return requests, strings.Join(all, "|")
}

func (n *node) reply(m *wire.Request, replies ...string) {
	var list [][]byte
	for _, r := range replies {
		list = append(list, []byte(r))
	}
	n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: request.Done, Replies: statemachine.AppendReplies(nil, list)})
}

func (c *client) replies() string { return fmt.Sprintf("%d: %s", c.ends, c.Replies) }

// Each client gets its own replies. If the tablet stops within the entry, no command is lost or executed twice.
func TestMergedWritesKeepTheirReplies(t *testing.T) {
	n := newFollower(t)
	first, second, third := n.enqueue(nil, "a"), n.enqueue(nil, "b", "c"), n.enqueue(nil, "d")
	sent, keys := n.admitted()
	if keys != "a b c d" {
		t.Fatalf("the requests are %q, want one", keys)
	}
	n.reply(sent[0], "A", "B")
	again, keys := n.admitted()
	if keys != "d" || again[0].Number == sent[0].Number {
		t.Fatalf("after two replies, the requests are %q, want only the write that has none, with a new number", keys)
	}
	n.reply(again[0], "D")
	if got := []string{first.replies(), second.replies(), third.replies()}; !slices.Equal(got, []string{"1: [A]", "1: [B]", "1: [D]"}) {
		t.Errorf("the clients have the replies %q", got)
	}
}

// A write with a property of the whole entry would pass it to other clients, or lose it.
func TestSpecialWritesStayApart(t *testing.T) {
	for name, change := range map[string]func(*request.Request){
		"named":          func(r *request.Request) { r.Named = true },
		"yielding":       func(r *request.Request) { r.Yields = true },
		"W":              func(r *request.Request) { r.Copies = 3 },
		"another layout": func(r *request.Request) { r.Layout = 7 },
		"another end":    func(r *request.Request) { r.TabletEnd = 7 },
		"coordinated":    func(r *request.Request) { r.Coordinated = true },
		"a deadline":     func(r *request.Request) { r.Deadline = time.Second },
		"long":           func(r *request.Request) { r.Commands[0].Args[1] = []byte(strings.Repeat("c", maxMergedBytes/2)) },
		"blocking": func(r *request.Request) {
			r.Commands[0] = request.NewCommand([]byte("BLPOP"), []byte("c"), []byte("0"))
		},
		"GETEX": func(r *request.Request) { r.Commands[0] = request.NewCommand([]byte("GETEX"), []byte("c")) },
		"on all keys": func(r *request.Request) {
			r.Commands[0] = request.NewCommand([]byte("SWAPDB"), []byte("c"), []byte("0"))
		},
	} {
		n := newFollower(t)
		n.enqueue(nil, "a")
		n.enqueue(nil, "b")
		n.enqueue(change, "c")
		if _, keys := n.admitted(); keys != "a b|c" {
			t.Errorf("a write that is %s is merged: the requests are %q", name, keys)
		}
	}
}

// A write must not wait for the lock of another one, nor fail at the deadline of a much older one.
func TestWritesStayApartWhileTheyMayWait(t *testing.T) {
	for name, between := range map[string]func(*node){
		"a lock":      func(n *node) { n.lock("b") },
		"a long time": func(n *node) { n.At(time.Second) },
	} {
		n := newFollower(t)
		n.enqueue(nil, "a")
		between(n)
		n.enqueue(nil, "b")
		if _, keys := n.admitted(); keys != "a|b" {
			t.Errorf("after %s, the requests are %q", name, keys)
		}
	}
}

func (n *node) lock(locked string) {
	n.held = func(_ uint8, key []byte) bool { return string(key) == locked }
}

func (n *node) Held(uint32) KeyFilter { return n.held }
func (n *node) Format() format.Number { return cmp.Or(n.older, format.Newest) }

// A request that the coordinator has recorded as not executed needs a new number. A late copy of that result must not repeat it again.
func TestARequestThatWasNotExecutedGetsANewNumber(t *testing.T) {
	n, none := newFollower(t), string(txn.AppendPositions(nil, nil))
	cl := n.enqueue(func(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }, "a", "b")
	next := func(now time.Duration) []*wire.Request {
		n.At(now)
		n.Tick()
		sent, _ := n.admitted()
		return sent
	}
	first := next(0)[0]
	n.reply(first, none)
	second := next(100 * time.Millisecond)[0]
	n.reply(first, none)
	if more := next(300 * time.Millisecond); second.Number == first.Number || len(more) > 0 {
		t.Fatalf("the attempts have the numbers %d and %d, and %d more follow", first.Number, second.Number, len(more))
	}
	if n.reply(second, "A", "B", none); cl.replies() != "1: [A B]" {
		t.Errorf("the replies are %s", cl.replies())
	}
}

// Writes beside a transaction still share their entry. Those that wait for it keep the order of each key.
func TestLocksPartOnlyTheWritesOfTheirKeys(t *testing.T) {
	n := newFollower(t)
	n.lock("L")
	for _, keys := range []string{"a", "L b", "c", "b", "L a", "d"} {
		n.enqueue(nil, strings.Fields(keys)...)
	}
	if _, keys := n.admitted(); keys != "a c d|L b b L a" {
		t.Errorf("the requests are %q", keys)
	}
}

// Requests to the coordinator are merged, also between other writes. One script must not keep the tablets from evaluating the others.
func TestCoordinatedWritesAreMergedByKind(t *testing.T) {
	n := newFollower(t)
	coordinated := func(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }
	first := n.enqueue(coordinated, "a")
	n.enqueue(nil, "b")
	n.enqueue(func(r *request.Request) {
		coordinated(r)
		r.Commands[0] = request.NewCommand([]byte("EVAL"), []byte("script"), []byte("1"), []byte("k"))
	}, "s")
	second := n.enqueue(coordinated, "c")
	n.enqueue(nil, "d")
	sent, keys := n.admitted()
	if keys != "b d|a c|s" || sent[0].Known.Coordinated || !sent[1].Known.Coordinated {
		t.Fatalf("the requests are %q", keys)
	}
	n.reply(sent[1], "A", "C", string(txn.AppendPositions(nil, nil)))
	if first.replies() != "1: [A]" || second.replies() != "1: [C]" {
		t.Errorf("the replies are %s and %s", first.replies(), second.replies())
	}
}

// One client's locked key or lack of memory must not fail the writes of others.
func TestARefusedMergeIsTriedApart(t *testing.T) {
	for _, o := range []request.Outcome{request.Busy, request.Invalid, request.OutOfMemory, request.DiskFull} {
		n := newFollower(t)
		innocent, guilty := n.enqueue(nil, "a"), n.enqueue(nil, "b")
		sent, _ := n.admitted()
		n.HandleResponse(a, &wire.Response{ID: sent[0].ID, Outcome: o})
		sent, keys := n.admitted()
		if keys != "a|b" {
			t.Fatalf("after the outcome %v, the writes are not tried alone: %q", o, keys)
		}
		n.reply(sent[0], "A")
		n.HandleResponse(a, &wire.Response{ID: sent[1].ID, Outcome: request.OutOfMemory})
		if innocent.replies() != "1: [A]" || guilty.outcome() != request.OutOfMemory {
			t.Errorf("after the outcome %v: %s, and %v", o, innocent.replies(), guilty.outcome())
		}
	}
}

func TestACoordinatorThatIsBehindGetsTheMergeAgain(t *testing.T) {
	for o, want := range map[request.Outcome]string{request.CoordinatorBehind: "a b", request.TabletUnavailable: "a|b"} {
		n := newFollower(t)
		for _, key := range []string{"a", "b"} {
			n.enqueue(func(r *request.Request) { r.Coordinated, r.Layout = true, request.AnyLayout }, key)
		}
		sent, _ := n.admitted()
		n.HandleResponse(a, wire.Refusal(sent[0].ID, o))
		n.At(100 * time.Millisecond)
		n.Tick()
		if _, keys := n.admitted(); keys != want {
			t.Errorf("after the outcome %v, the requests are %q, want %q", o, keys, want)
		}
	}
}

// Under new numbers, the writes of an attempt without an answer could be applied twice.
func TestAMergeThatMayBeExecutedIsRepeatedWhole(t *testing.T) {
	for _, o := range []request.Outcome{request.Busy, request.OutOfMemory} {
		n := newFollower(t)
		clients := []*client{n.enqueue(nil, "a"), n.enqueue(nil, "b")}
		first, _ := n.admitted()
		for now := time.Duration(0); now <= timeoutOfRequests; now += 100 * time.Millisecond {
			n.At(now)
			n.Tick()
			n.Admit(true)
			for _, s := range n.take() {
				if m, ok := s.m.(*wire.Request); ok {
					if m.Number != first[0].Number || !slices.Equal(m.Commands, first[0].Commands) {
						t.Fatalf("after the outcome %v, a retry is another request: %+v", o, m)
					}
					n.HandleResponse(s.to, &wire.Response{ID: m.ID, Outcome: o})
				}
			}
		}
		for _, c := range clients {
			if c.ends != 1 || c.outcome() != request.Unknown {
				t.Errorf("a write has ended %d times, with %v", c.ends, c.outcome())
			}
		}
	}
}

// Beyond its capacity a node lets clients wait, for as long as the tablet makes progress, and takes on only a bounded amount.
func TestAnOverloadedTabletFailsNoWrite(t *testing.T) {
	for name, key := range map[string]string{"short": "k", "long": strings.Repeat("k", 100<<10)} {
		n := newFollower(t)
		var clients []*client
		for range 3 * maxInFlight {
			clients = append(clients, n.enqueue(func(r *request.Request) { r.Named = true }, key))
		}
		for now := time.Duration(0); n.Pending() > 0; now += timeoutOfRequests / 2 {
			sent, _ := n.admitted()
			if len(sent) == 0 || len(sent) > maxInFlight || len(sent)*len(key) > maxAdmittedBytes+len(key) {
				t.Fatalf("%d %s writes are under way", len(sent), name)
			}
			n.At(now)
			for _, m := range sent {
				n.reply(m, "ok")
			}
			n.Tick()
		}
		if i := slices.IndexFunc(clients, func(c *client) bool { return c.replies() != "1: [ok]" }); i >= 0 {
			t.Errorf("the %s write %d has failed: %+v", name, i, clients[i].Failure)
		}
	}
}

// The short writes of thousands of clients wait in the backlog, where they cost no memory on the replicas and cannot become uncertain.
func TestFewMergedWritesAreUnderWay(t *testing.T) {
	n, key := newFollower(t), strings.Repeat("k", 1000)
	for range 10_000 {
		n.enqueue(nil, key)
	}
	sent, _ := n.admitted()
	bytes := 0
	for _, m := range sent {
		bytes += len(m.Commands)
	}
	if bytes < 1<<20 || bytes > 2<<20+maxMergedBytes {
		t.Errorf("%d bytes are under way, want up to 2 MiB", bytes)
	}
}

// Without progress, a write that waits in the backlog fails as early as the others, and its client may repeat it.
func TestTheBacklogEndsWithoutProgress(t *testing.T) {
	for name, end := range map[string]func(*node){
		"tick":      func(n *node) { n.At(timeoutOfRequests); n.Tick() },
		"hung disk": func(n *node) { n.At(timeoutOfRequests); n.Expire() },
		"stop":      func(n *node) { n.Stop(&request.Failure{Outcome: request.Busy}) },
	} {
		n := newFollower(t)
		var last *client
		for range maxInFlight {
			last = n.enqueue(func(r *request.Request) { r.Named = true }, "k")
		}
		n.Admit(true)
		if end(n); last.ends != 1 || last.outcome().Uncertain() || n.Pending() > 0 {
			t.Errorf("%s: the last write has ended %d times, with %v, and %d are left", name, last.ends, last.outcome(), n.Pending())
		}
	}
}

// A write that has waited for the merge of hints gets no new timeout from the progress that its tablet has made meanwhile.
func TestTimeSpentElsewhereStaysSpent(t *testing.T) {
	n := newFollower(t)
	n.At(timeoutOfRequests - time.Second)
	n.enqueue(nil, "other")
	sent, _ := n.admitted()
	n.reply(sent[0], ":1\r\n")
	late := &client{}
	late.Request = request.Request{Write: true, Owner: late, Commands: []request.Command{request.NewCommand([]byte("INCR"), []byte("k"))}}
	n.EnqueueSince(&late.Request, 0)
	n.Admit(true)
	if late.ends != 0 || late.Deadline != timeoutOfRequests {
		t.Errorf("the write has ended %d times, and its deadline is %v, want %v", late.ends, late.Deadline, timeoutOfRequests)
	}
}

// During a sync, writes for other nodes leave at once, and those for this node's replica wait for the others of the next turn.
func TestOwnWritesWaitForTheTurn(t *testing.T) {
	n := newFollower(t)
	n.enqueue(nil, "a")
	if n.Admit(false); len(n.take()) != 1 {
		t.Error("a write for another node waits")
	}
	n.replica.Leading = true
	for range 3 {
		n.enqueue(nil, "a")
		n.Admit(false)
	}
	if !n.HasWork() {
		t.Error("the writes need no turn")
	}
	if n.Admit(true); len(n.served) != 1 || n.HasWork() {
		t.Errorf("the replica has %d requests, want one", len(n.served))
	}
}
