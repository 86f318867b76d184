package router

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

var self, a, b, c = ident.NodeID{0xff}, ident.NodeID{1}, ident.NodeID{2}, ident.NodeID{3}

// node is a node around a router. All members are connected unless they are in down.
type node struct {
	older format.Number // the format of the cluster, unless it is the newest
	held  KeyFilter
	*Router
	t       *testing.T
	out     *wire.Outbox
	down    []ident.NodeID
	replica Replica
	lookups int
	first   ident.NodeID    // target
	served  []tablet.Waiter // the requests that the node's own replica has
	outcome request.Outcome // of the next requests to that replica
	end     uint16          // of the last split
	yield   bool            // others have waited longer
}

const timeoutOfRequests = 5 * time.Second

func newNode(t *testing.T, boot uint64) *node {
	n := &node{t: t, out: wire.NewOutbox()}
	n.Router = New(Config{Self: self, Boot: boot, Timeout: timeoutOfRequests}, n, n, n.out)
	n.Add(0)
	return n
}

func (n *node) Live(id ident.NodeID) bool     { return !slices.Contains(n.down, id) }
func (n *node) IsMember(id ident.NodeID) bool { return slices.Contains(n.Members(), id) }
func (n *node) Members() []ident.NodeID       { return []ident.NodeID{self, a, b, c} }
func (n *node) Replica(uint32) Replica        { return n.replica }
func (n *node) Unquiesce(uint32)              {}
func (n *node) Seen(uint32, uint64)           {}

func (n *node) Acknowledged(uint32, uint64, time.Duration) {}
func (n *node) Name(t uint32) string                       { return fmt.Sprint("tablet ", t) }

func (n *node) LookUp(uint32) bool {
	n.lookups++
	return true
}

func (n *node) FirstTarget(uint32) ident.NodeID { return n.first }

func (n *node) Moved(_ uint32, end uint16, _ *slot.Layout) { n.end = end }

func (n *node) MustYield(uint32, []request.Command) bool { return n.yield }

func (n *node) Read(t uint32, r tablet.Request) request.Outcome { return n.Write(t, r) }

func (n *node) Write(_ uint32, r tablet.Request) request.Outcome {
	if n.outcome == request.Accepted {
		n.served = append(n.served, r.Waiter)
	}
	return n.outcome
}

func (n *node) ReadQuorum(uint32, uint8, tablet.Request) request.Outcome {
	return request.NotLeader
}

// client is the owner of one request.
type client struct {
	request.Request
	ends int
}

func (c *client) Ended(*request.Request) { c.ends++ }

// outcome returns the outcome of the request, or request.Accepted while it is under way.
func (c *client) outcome() request.Outcome {
	switch {
	case c.ends == 0:
		return request.Accepted
	case c.Failure != nil:
		return c.Failure.Outcome
	}
	return request.Done
}

func (n *node) submit(write bool) *client {
	cl := &client{}
	cl.Request = request.Request{Write: write, Owner: cl, Commands: []request.Command{request.NewCommand([]byte("INCR"), []byte("k"))}}
	n.Submit(&cl.Request)
	return cl
}

// sent is a message for another node.
type sent struct {
	to ident.NodeID
	m  any
}

// take returns the messages that the router has sent since the last call.
func (n *node) take() (all []sent) {
	n.out.BeforeSync(func(to ident.NodeID, frame []byte) {
		if err := wire.Each(slices.Clone(frame), func(m any) error {
			all = append(all, sent{to, m})
			return nil
		}); err != nil {
			n.t.Fatal(err)
		}
	})
	return all
}

// asks returns the only message sent since the last call, which must be a request to the given node.
func (n *node) asks(to ident.NodeID) *wire.Request {
	n.t.Helper()
	all := n.take()
	if len(all) == 1 && all[0].to == to {
		if m, ok := all[0].m.(*wire.Request); ok {
			return m
		}
	}
	n.t.Fatalf("sent %+v, want one request to %s", all, to.Short())
	return nil
}

// pass lets time pass, with a tick every few milliseconds.
func (n *node) pass(d time.Duration) {
	for end := n.now + d; n.now < end; {
		n.At(min(n.now+3*time.Millisecond, end))
		n.Tick()
	}
}

func done(id uint64) *wire.Response {
	return &wire.Response{ID: id, Outcome: request.Done, Replies: statemachine.AppendReplies(nil, [][]byte{[]byte(":1\r\n")})}
}

// descriptor returns a descriptor with voters on the given nodes.
func descriptor(epoch uint64, nodes ...ident.NodeID) *tablet.Descriptor {
	d := &tablet.Descriptor{Epoch: epoch}
	for i, n := range nodes {
		d.Replicas = append(d.Replicas, tablet.Replica{ID: uint64(i + 1), Node: n, Role: tablet.Voter})
	}
	return d
}

// A wrong hint about the leader costs another hop, but no pause, and the write keeps its number.
func TestRefusalNamesTheLeader(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(1, a, b, c))
	cl := n.submit(true)
	first := n.asks(a)
	n.HandleResponse(a, &wire.Response{ID: first.ID, Outcome: request.NotLeader, Leader: b, Epoch: 1})
	second := n.asks(b)
	if second.Number != first.Number || second.Boot != 1 {
		t.Errorf("the second attempt has number %d of boot %d, the first %d", second.Number, second.Boot, first.Number)
	}
	n.HandleResponse(b, done(second.ID))
	if cl.outcome() != request.Done || string(cl.Replies[0]) != ":1\r\n" {
		t.Fatalf("the client got %v %q", cl.outcome(), cl.Replies)
	}
	n.submit(false)
	n.asks(b)
}

// Without any hint, the ring names the replicas. One of them is asked, and not a node that holds nothing.
func TestRingNamesTheReplicas(t *testing.T) {
	n := newNode(t, 1)
	n.submit(false)
	if n.lookups != 1 || len(n.take()) > 0 {
		t.Fatalf("%d lookups, and a node was asked before the answer", n.lookups)
	}
	n.LookedUp(0, []ident.NodeID{c})
	n.pass(firstBackoff)
	n.asks(c)
}

// The first request of a node to a tablet must not wait for the ring, which may be slow after a join. If the first target has no replica,
// the ring's answer still leads to one.
func TestTheFirstTargetIsAskedAtOnce(t *testing.T) {
	n := newNode(t, 1)
	n.first = b
	n.submit(true)
	n.HandleResponse(b, &wire.Response{ID: n.asks(b).ID, Outcome: request.NotLeader})
	if n.lookups != 1 {
		t.Fatalf("%d lookups, want 1", n.lookups)
	}
	n.LookedUp(0, []ident.NodeID{c})
	n.pass(firstBackoff)
	n.asks(c)
}

// If no leader is known, every member is asked eventually, since any of them may be the leader.
func TestEverybodyIsAskedInTurn(t *testing.T) {
	for size := 1; size <= 12; size++ {
		asked := map[bool]map[int]bool{true: {}, false: {}}
		for n := 1; n <= 3*size; n++ {
			index, anybody := rotate(n)
			asked[anybody][index%size] = true
		}
		for anybody, who := range asked {
			if len(who) != size {
				t.Errorf("of %d nodes (any member: %t), only %v are asked", size, anybody, who)
			}
		}
	}
}

// An older descriptor must not replace a newer one, or requests would go to nodes that hold the tablet no more.
func TestHintsFollowEpochs(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(3, a))
	n.Learn(0, b, descriptor(5, b))
	n.Learn(0, a, descriptor(4, a))
	leader, _ := n.Leader(0)
	replicas, epoch := n.Replicas(0)
	if leader != b || epoch != 5 || !slices.Equal(replicas, []ident.NodeID{b}) {
		t.Errorf("leader %s, replicas %v of epoch %d", leader.Short(), replicas, epoch)
	}
}

// A leader may answer a request of this node's earlier process late. The answer must not end a request of this process,
// or a write would be acknowledged that never happened.
func TestAnswerToAnEarlierBoot(t *testing.T) {
	var old uint64
	for boot := range uint64(2) {
		n := newNode(t, boot)
		n.Learn(0, a, descriptor(1, a))
		cl := n.submit(true)
		if boot == 0 {
			old = n.asks(a).ID
			continue
		}
		n.HandleResponse(a, done(old))
		if cl.ends > 0 {
			t.Error("the answer to the earlier process ended a request")
		}
	}
}

// A response from a node that was asked before is as good as one from the node asked last. But no stranger may end a
// request, and none that this node's own replica is executing with its buffers.
func TestLateResponse(t *testing.T) {
	for _, test := range []struct {
		name  string
		from  ident.NodeID
		leads bool
		want  request.Outcome
	}{
		{"from a member", a, false, request.Done},
		{"from a stranger", ident.NodeID{0xee}, false, request.Accepted},
		{"while this node leads", a, true, request.Accepted},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := newNode(t, 1)
			n.Learn(0, a, descriptor(1, a, b))
			cl := n.submit(true)
			id := n.asks(a).ID
			n.replica.Leading = test.leads
			n.pass(attemptTimeout + 2*firstBackoff)
			n.HandleResponse(test.from, done(id))
			if got := cl.outcome(); got != test.want {
				t.Errorf("the client got %v, want %v", got, test.want)
			}
		})
	}
}

// A client must learn whether its write may have been executed, and otherwise why it was not.
func TestOutcomeAtTheDeadline(t *testing.T) {
	refuse := func(o request.Outcome) func(n *node) {
		return func(n *node) {
			n.replica, n.outcome = Replica{Leading: true, Leader: self, Descriptor: descriptor(1, self)}, o
		}
	}
	for _, test := range []struct {
		name    string
		prepare func(n *node)
		write   bool
		want    request.Outcome
	}{
		{"no leader", func(n *node) { n.down = []ident.NodeID{a, b, c} }, true, request.NotLeader},
		{"replicas out of reach", func(n *node) {
			n.down = []ident.NodeID{a, b, c}
			n.Learn(0, a, descriptor(1, a, b, c))
		}, true, request.NoMajority},
		{"overload", refuse(request.Busy), true, request.Busy},
		{"a leader without a majority", refuse(request.NoMajority), false, request.NoMajority},
		{"a write without an answer", refuse(request.Accepted), true, request.Unknown},
		{"a read without an answer", refuse(request.Accepted), false, request.NotLeader},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := newNode(t, 1)
			test.prepare(n)
			cl := n.submit(test.write)
			n.pass(timeoutOfRequests - 1)
			if cl.ends > 0 {
				t.Fatalf("ended early with %v", cl.Failure)
			}
			n.pass(1)
			if cl.outcome() != test.want {
				t.Errorf("the client got %v, want %v", cl.outcome(), test.want)
			}
			for _, w := range n.served {
				w.Ended(request.Done, nil)
			}
			n.pass(timeoutOfRequests)
			if cl.ends != 1 || !n.Idle() {
				t.Errorf("the request ended %d times, idle %t", cl.ends, n.Idle())
			}
		})
	}
}

// If the connection to a leader breaks, its requests do not wait for a timeout. A refusal at the next node then cannot
// say that nothing was written.
func TestConnectionBreaks(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(1, a, b))
	cl := n.submit(true)
	first := n.asks(a)
	n.down = []ident.NodeID{a}
	n.NodeDown(a)
	n.pass(firstBackoff)
	second := n.asks(b)
	if second.Number != first.Number {
		t.Errorf("number %d became %d", first.Number, second.Number)
	}
	n.HandleResponse(b, &wire.Response{ID: second.ID, Outcome: request.DiskFull})
	if cl.outcome() != request.Unknown {
		t.Errorf("the client got %v, want %v", cl.outcome(), request.Unknown)
	}
}

// A leader that has lost its majority may have been replaced. Another node is asked, which forwards the request if it
// knows the new leader.
func TestLeaderWithoutMajority(t *testing.T) {
	n := newNode(t, 1)
	n.replica = Replica{Leading: true, Leader: self, Descriptor: descriptor(1, self, a, b)}
	n.outcome, n.down = request.NoMajority, []ident.NodeID{a}
	n.submit(true)
	n.pass(firstBackoff)
	if m := n.asks(b); !m.Forward {
		t.Error("the request does not ask to be forwarded")
	}
}

// A node that cannot reach the leader asks the node that named it to forward the request.
func TestBrokenLink(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(1, a, b))
	n.down = []ident.NodeID{b}
	n.submit(true)
	id := n.asks(a).ID
	n.HandleResponse(a, &wire.Response{ID: id, Outcome: request.NotLeader, Leader: b, Epoch: 1})
	if m := n.asks(a); !m.Forward {
		t.Error("the request does not ask to be forwarded")
	}
}

// A client that has not waited leaves the data to others. But once an attempt may have taken some, only the log can tell: a null reply
// would lose the data.
func TestAnAttemptThatMayHaveTakenDataDoesNotYield(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, descriptor(1, a, b))
	submit := func() *client {
		cl := &client{}
		cl.Request = request.Request{Write: true, Yields: true, Owner: cl, Commands: []request.Command{request.NewCommand([]byte("BLPOP"), []byte("k"), []byte("0"))}}
		n.Submit(&cl.Request)
		return cl
	}
	null := func(cl *client) bool { return cl.outcome() == request.Done && string(cl.Replies[0]) == "_\r\n" }
	busy := func(m *wire.Request) { n.HandleResponse(a, &wire.Response{ID: m.ID, Outcome: request.Busy}) }

	cl := submit()
	first := n.asks(a)
	if busy(first); !first.Yields || !null(cl) {
		t.Errorf("a request that yields (%t) gets %q", first.Yields, cl.Replies)
	}
	cl = submit()
	n.asks(a)
	n.NodeDown(a)
	n.Learn(0, a, descriptor(1, a, b))
	n.pass(firstBackoff)
	again := n.asks(a)
	if busy(again); again.Yields || cl.outcome() != request.Accepted {
		t.Errorf("the second attempt yields (%t), and the client gets %q", again.Yields, cl.Replies)
	}
	n.pass(lastBackoff)
	n.HandleResponse(a, done(n.asks(a).ID))
	if cl.outcome() != request.Done || null(cl) {
		t.Errorf("the client gets %v, %q", cl.outcome(), cl.Replies)
	}

	n.replica, n.yield, n.outcome = Replica{Leading: true}, true, request.Accepted
	if cl = submit(); !null(cl) || len(n.served) > 0 {
		t.Errorf("the client of the leader gets %v, %q", cl.outcome(), cl.Replies)
	}
}

// A request is forwarded once at most. Otherwise nodes that take each other for the leader would forward it forever.
func TestForwardedOnce(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, b, descriptor(1, a, b))
	m := &wire.Request{ID: 7, Write: true, Forward: true, Copies: 2, Yields: true, Boot: 3, Number: 4, Low: 4}
	n.Redirect(c, c, m)
	forwarded := n.asks(b)
	if forwarded.Forward || forwarded.ForwardedFor != c || forwarded.Copies != 2 || !forwarded.Yields || forwarded.Boot != 3 || forwarded.Number != 4 {
		t.Fatalf("forwarded %+v", forwarded)
	}
	n.HandleResponse(b, done(forwarded.ID))
	all := n.take()
	if len(all) != 1 || all[0].to != c {
		t.Fatalf("the asking node got %+v", all)
	}
	if back, ok := all[0].m.(*wire.Response); !ok || back.ID != 7 || back.Leader != b {
		t.Errorf("the asking node got %+v", all[0].m)
	}
	m.Forward = false
	n.Redirect(c, c, m)
	all = n.take()
	if back, ok := all[0].m.(*wire.Response); len(all) != 1 || !ok || back.Outcome != request.NotLeader || back.Leader != b {
		t.Errorf("a request that must not be forwarded: %+v", all)
	}
}

// Requests beyond a limit are refused at once, and not dropped in silence. All places become free again.
func TestBounds(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, b, descriptor(1, b))
	for range maxForwarded + 1 {
		n.Redirect(c, c, &wire.Request{ID: 7, Forward: true})
	}
	all := n.take()
	last, ok := all[len(all)-1].m.(*wire.Response)
	if !ok || last.Outcome != request.Busy {
		t.Errorf("a forwarded request beyond the limit: %+v", all[len(all)-1])
	}
	var clients []*client
	for range maxInFlight + 1 {
		clients = append(clients, n.submit(true))
	}
	if got := clients[maxInFlight].outcome(); got != request.Busy {
		t.Errorf("a write beyond the limit: %v, want %v", got, request.Busy)
	}
	n.pass(timeoutOfRequests + 1)
	for _, usage := range n.Footprint() {
		if usage.Size > 0 {
			t.Errorf("%d %s remain", usage.Size, usage.Name)
		}
	}
}

// A write to a tablet that was split ends, and its client sends it to the new tablet under a new number. If the numbers of
// the new tablet began at 1 again, it would answer with the results of earlier writes.
func TestASplitContinuesTheNumbers(t *testing.T) {
	n := newNode(t, 1)
	n.Learn(0, a, &tablet.Descriptor{Epoch: 3, Replicas: []tablet.Replica{{ID: 1, Node: a, Role: tablet.Voter}}})
	var last *wire.Request
	var cl *client
	for range 3 {
		cl = n.submit(true)
		last = n.asks(a)
	}
	n.HandleResponse(a, &wire.Response{ID: last.ID, Outcome: request.Moved, End: 4096})
	if cl.outcome() != request.Moved || n.end != 4096 {
		t.Fatalf("the write ended with %v, the tablet at slot %d", cl.outcome(), n.end)
	}
	n.Split(0, 4096)
	again := &client{}
	again.Request = request.Request{Tablet: 4096, Write: true, Owner: again, Commands: cl.Commands}
	n.Submit(&again.Request)
	if m := n.asks(a); m.Number != last.Number+1 || m.Low != m.Number {
		t.Errorf("the first write to the new tablet has number %d, low %d; the last one before had %d", m.Number, m.Low, last.Number)
	}
}

func (*node) Prepared(used []uint32, p txn.Position) []uint32 { return append(used, p.Tablet) }

// A request that the coordinator refuses gets another number. A client with NOLOOP must know the origin of the attempt that is executed.
func TestTheOriginFollowsTheNumber(t *testing.T) {
	n := newNode(t, 7)
	n.replica = Replica{Leading: true}
	n.outcome = request.Busy
	cl := &client{}
	cl.Request = request.Request{Write: true, Coordinated: true, Named: true, Owner: cl, Commands: []request.Command{request.NewCommand([]byte("INCR"), []byte("k"))}}
	n.Submit(&cl.Request)
	n.pass(100 * time.Millisecond)
	for _, q := range n.pending {
		if id := n.requestID(q); id.Number < 2 || cl.Origin != id.Origin(0) {
			t.Errorf("attempt %d has the origin %x, and the client knows %x", id.Number, id.Origin(0), cl.Origin)
		}
	}
	if len(n.pending) != 1 {
		t.Errorf("%d requests are under way", len(n.pending))
	}
}
