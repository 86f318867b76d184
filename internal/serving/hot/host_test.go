package hot

import (
	"bytes"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/request"
)

// node is a Host without replicas. The test moves its clock, and carries its requests to the leader and back.
type node struct {
	*Keys
	t       testing.TB
	now     time.Duration
	format  format.Number
	replica bool
	leader  memview.View
	// sent holds the requests on their way to the leader, and answered those on their way back.
	sent, answered []*request.Request
}

var slots = slot.Uniform(4)

func newNode(t testing.TB) *node {
	n := &node{t: t, now: time.Hour, format: format.Newest, leader: memview.View{Time: 1_800_000_000_000}}
	n.Keys = New(Config{MaxBytes: 4 << 20, MaxValue: memview.DefaultMaxValue}, n)
	return n
}

func (n *node) Now() time.Duration             { return n.now }
func (n *node) Format() format.Number          { return n.format }
func (n *node) Slots() *slot.Map               { return slots }
func (n *node) HasReplica(uint32) bool         { return n.replica }
func (n *node) Submit(reqs []*request.Request) { n.sent = append(n.sent, reqs...) }

func parse(line string) request.Command { return request.NewCommand(bytes.Fields([]byte(line))...) }

func (n *node) pass(d time.Duration) {
	n.now += d
	n.leader.Time += d.Milliseconds()
}

// evaluate executes a command at the leader.
func (n *node) evaluate(cmd request.Command) []byte {
	n.leader.Select(cmd.Database)
	n.leader.SetRESP3(cmd.RESP3)
	return command.Evaluate(&n.leader, cmd.Spec, cmd.Args, nil)
}

func (n *node) do(line string) string { return string(n.evaluate(parse(line))) }

// arrive lets the leader evaluate the requests that were sent.
func (n *node) arrive() {
	for _, r := range n.sent {
		r.Replies = [][]byte{n.evaluate(r.Commands[0])}
	}
	n.sent, n.answered = nil, append(n.answered, n.sent...)
}

// deliver ends all requests.
func (n *node) deliver() {
	n.arrive()
	for _, r := range n.answered {
		r.End(r.Replies, nil)
	}
	n.answered = nil
}

// offer counts a command as a sample, and returns the reply of a copy, or "".
func (n *node) offer(cmd request.Command, age time.Duration) string {
	n.Count(cmd.Database, cmd.Spec, cmd.Args)
	out, _ := n.Read(nil, &cmd, age)
	return string(out)
}

func (n *node) read(line string, age time.Duration) string { return n.offer(parse(line), age) }

// heat reads often enough for a fetch.
func (n *node) heat(line string, age time.Duration) {
	for range 100 {
		n.read(line, age)
	}
}

// copy makes the node fetch the key of a read.
func (n *node) copy(line string) {
	n.heat(line, time.Minute)
	n.deliver()
}

// want checks the reply of a copy. The empty reply means that the leader has to answer.
func (n *node) want(reply, line string, age time.Duration, when string) {
	n.t.Helper()
	if got := n.read(line, age); got != reply {
		n.t.Errorf("%s, the copy answers %s with %.60q, want %.60q", when, line, got, reply)
	}
}
