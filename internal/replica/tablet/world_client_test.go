package tablet

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// source numbers the writes of one boot of a node. Several clients may share it.
type source struct {
	id     ident.NodeID
	boot   uint64
	next   uint64
	flight []uint64
}

func (s *source) take() uint64 {
	s.next++
	s.flight = append(s.flight, s.next)
	return s.next
}

func (s *source) done(number uint64) {
	s.flight = slices.DeleteFunc(s.flight, func(n uint64) bool { return n == number })
}

func (s *source) low() uint64 {
	if len(s.flight) == 0 {
		return s.next + 1
	}
	return slices.Min(s.flight)
}

// reboot forgets all writes in progress, like a restart of the node.
func (s *source) reboot() { s.boot, s.next, s.flight = s.boot+1, 0, nil }

// client sends one command at a time. It retries with the same serial number for up to five seconds, until it knows
// the outcome, like package core does for the clients of a node.
type client struct {
	w      *world
	source *source
	name   int
	guess  int  // the node to ask next
	split  bool // it knows that the tablet was split

	now    *operation
	ended  func(*operation)
	latest *operation
}

// operation is one command of a client.
type operation struct {
	client     *client
	command    request.Command
	write      bool
	boot       uint64
	number     uint64
	attempt    int
	maybe      bool
	over       bool
	reply      string // the reply, if failed is empty
	failed     string // the reason why there is no reply
	begun, end time.Duration
}

// uncertain reports whether the command may have been applied although there is no reply.
func (o *operation) uncertain() bool { return o.failed != "" && o.write && o.maybe }

func (w *world) newSource() *source {
	return &source{id: nodeID(100 + w.rng.IntN(1<<20)), boot: 1}
}

func (w *world) newClient(name int) *client {
	return &client{w: w, source: w.newSource(), name: name}
}

const (
	clientPatience  = 5 * time.Second
	attemptPatience = time.Second
)

// begin sends a command. When it ends, it calls ended, if set.
func (c *client) begin(args ...string) *operation {
	o := &operation{client: c, command: words(args...), begun: c.w.now, boot: c.source.boot}
	o.write = o.command.Spec.IsWrite()
	if o.write {
		o.number = c.source.take()
	}
	c.now = o
	c.w.after(clientPatience, func() { o.finish("", "timeout") })
	o.try()
	return o
}

func (c *client) idle() bool { return c.now == nil }

// finish waits until the current command has ended.
func (c *client) finish() *operation {
	c.w.until("the command has ended", c.idle)
	return c.latest
}

// do executes a command.
func (c *client) do(args ...string) *operation {
	c.begin(args...)
	return c.finish()
}

// expect executes a command until it is answered, and fails if the reply is not want.
func (c *client) expect(want string, args ...string) {
	c.w.Helper()
	o := c.do(args...)
	for o.failed != "" && !o.uncertain() {
		o = c.do(args...)
	}
	if o.failed != "" || o.reply != want {
		c.w.fatalf("%q: %q %s, want %q", args, o.reply, o.failed, want)
	}
}

func (o *operation) try() {
	c := o.client
	if o.over {
		return
	}
	o.attempt++
	attempt := o.attempt
	to := c.guess
	w := o.world()
	for range 10 {
		if to >= 0 && w.nodes[to].up && attempt%4 != 0 {
			break
		}
		to = w.rng.IntN(len(w.nodes))
		if w.nodes[to].up {
			break
		}
	}
	origin := statemachine.RequestID{}
	if o.write {
		origin = statemachine.RequestID{Node: c.source.id, Boot: o.boot, Number: o.number, Low: min(c.source.low(), o.number)}
	}
	w.send(to, to, func() { w.nodes[to].request(o, attempt, origin) })
	c.w.after(attemptPatience, func() {
		if o.attempt == attempt && !o.over {
			o.maybe = true
			c.guess = -1
			o.try()
		}
	})
}

func (o *operation) again(attempt int) {
	if o.over || o.attempt != attempt {
		return
	}
	o.attempt++ // prevents other attempts meanwhile
	o.client.w.after(5*time.Millisecond<<min(o.attempt, 4), o.try)
}

func (o *operation) finish(reply, failed string) {
	if o.over {
		return
	}
	c := o.client
	o.over, o.reply, o.failed, o.end = true, reply, failed, c.w.now
	if failed == "timeout" {
		o.maybe = o.maybe || o.attempt > 0 // the last attempt may still be in flight
	}
	if o.write && o.boot == c.source.boot {
		c.source.done(o.number)
	}
	if c.now == o {
		c.now, c.latest = nil, o
	}
	if c.ended != nil {
		c.ended(o)
	}
}

// request processes a client's command on a node.
func (n *node) request(o *operation, attempt int, origin statemachine.RequestID) {
	g := n.group
	if g == nil || !g.Leading() {
		leader := -1
		if g != nil {
			if id, ok := g.Leader(); ok {
				leader = slices.IndexFunc(n.w.nodes, func(x *node) bool { return x.id == id })
			}
		}
		n.w.after(n.w.delay(), func() {
			if o.attempt == attempt {
				o.client.guess = leader
			}
			o.again(attempt)
		})
		return
	}
	waiter := &clientWaiter{n: n, o: o, attempt: attempt}
	var r request.Outcome
	if o.write {
		r = g.Write(n.mono(), writeOf(origin, []request.Command{o.command}, waiter), Fullness{})
	} else {
		read := Request{Commands: []request.Command{o.command}, Waiter: waiter}
		if n.w.longReads && n.w.rng.IntN(3) == 0 {
			read.Long = longWaiter{waiter}
		}
		r = g.Read(n.mono(), &read)
	}
	if r != request.Accepted {
		waiter.told = true
		n.w.after(n.w.delay(), func() { o.again(attempt) })
	}
}

// clientWaiter returns the outcome of an attempt to its client.
type clientWaiter struct {
	n       *node
	o       *operation
	attempt int
	told    bool
}

// Ended implements Waiter.
func (c *clientWaiter) Ended(o request.Outcome, replies [][]byte) {
	if c.told {
		c.n.w.fatalf("a waiter was called twice; the second time: %v", o)
	}
	c.told = true
	w := c.n.w
	if o == request.Unknown {
		w.lost++
	}
	reply := ""
	if o == request.Done {
		if len(replies) != 1 {
			w.fatalf("%d replies to one command", len(replies))
		}
		reply = string(replies[0])
	}
	if w.rng.Float64() < w.loss {
		return
	}
	w.after(w.delay(), func() {
		switch o {
		case request.Done:
			c.o.client.guess = c.n.at
			c.o.finish(reply, "")
		case request.Unknown:
			c.o.maybe = true
			c.o.client.guess = -1
			c.o.again(c.attempt)
		case request.Moved:
			c.o.client.split = true
			c.o.again(c.attempt)
		default:
			c.o.maybe = true
			c.o.finish("", "spent")
		}
	})
}

// longWaiter evaluates a read like a long one: other events come between its steps. If the replica is replaced meanwhile, the client
// asks again.
type longWaiter struct{ *clientWaiter }

// Due implements LongReader.
func (c longWaiter) Due(r *LongRead) {
	n, w, boot := c.n, c.n.w, c.n.boot
	later := func(step func()) {
		w.after(w.delay(), func() {
			if n.boot == boot {
				n.do(func() {
					if n.group == r.group {
						step()
					}
				})
			}
		})
	}
	later(func() {
		if r.Begin(n.mono(), statemachine.Slow) {
			later(func() {
				r.Run()
				w.longEnds++
				r.End(n.mono())
			})
		}
	})
}

// bulk returns the reply that contains a number as a string.
func bulk(n int) string {
	s := fmt.Sprint(n)
	return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s)
}

func readOf(commands []request.Command, w Waiter) *Request {
	return &Request{Commands: commands, Waiter: w}
}

func writeOf(id statemachine.RequestID, commands []request.Command, w Waiter) *Request {
	return &Request{ID: id, Commands: commands, Waiter: w}
}
