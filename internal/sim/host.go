package sim

import (
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// host is the fanout.Host of one command on many tablets, such as SCAN or BLPOP. The command is the code that the server runs.
//
// It runs in a coroutine, and only while the world's goroutine waits for it. The coroutine ends with the command, with the process, or with
// World.Close.
type host struct {
	p      *Process
	chance *rand.Rand // nil until the command needs it
	number int        // in the world

	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	then  func(ended bool)

	outgoing []*request.Request // submitted, and not yet with the driver
	running  bool
	woken    bool // since the latest wait
	parked   bool // and no event is queued that resumes it
	waits    int
	gone     bool // the client has disconnected
	over     bool
}

// errBroken unwinds the coroutine of a command whose process has ended.
type errBroken struct{}

// execute runs a command in the machine's process, whose node must be in a cluster. Afterwards it calls then, with false if the process has
// ended first.
func (m *Machine) execute(command func(c *fanout.Client), then func(ended bool)) *host {
	m.w.hosts++
	h := &host{p: m.proc, number: m.w.hosts, then: then}
	h.next, h.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if cause := recover(); cause != nil && cause != (errBroken{}) {
				panic(cause)
			}
		}()
		h.yield = yield
		command(&fanout.Client{Host: h, Patience: m.w.cfg.RequestTimeout, RequestTimeout: m.w.cfg.RequestTimeout})
	})
	h.p.hosts = append(h.p.hosts, h)
	h.p.post(h.resume)
	return h
}

// call is like execute for a command with a reply, which it passes to c. A nil reply means that the command was not executed.
func (m *Machine) call(c *Call, args []string, command func(c *fanout.Client) ([]byte, error)) *Call {
	c.p, c.name, c.Begun, c.req = m.proc, [][]string{args}, m.w.now, &request.Request{}
	c.host = m.execute(func(client *fanout.Client) {
		reply, err := command(client)
		if err != nil && !errors.As(err, &c.req.Failure) {
			reply = resp.AppendError(nil, err.Error())
		}
		if reply != nil {
			c.req.Replies = [][]byte{reply}
		}
		c.ends++
	}, func(ended bool) {
		c.gone, c.Took = !ended, m.w.now-c.Begun
		c.tell()
	})
	return c
}

// Execute runs a command on many tablets for a client whose writes belong to an attempt, or to none. The reply is OK, or the command's error.
func (m *Machine) Execute(attempt uint32, command func(c *fanout.Client) error) *Call {
	return m.call(&Call{}, []string{"a command on many tablets"}, func(c *fanout.Client) ([]byte, error) {
		c.Attempt = attempt
		return resp.AppendOK(nil), command(c)
	})
}

// resume runs the command until its next wait.
func (h *host) resume() {
	h.running = true
	_, waits := h.next()
	h.running = false
	if !waits {
		h.end(true)
	}
	h.flush()
}

func (h *host) flush() {
	if reqs := h.outgoing; len(reqs) > 0 {
		h.outgoing = nil
		h.p.driver.Submit(reqs)
	}
}

func (h *host) end(ended bool) {
	h.stop()
	h.over = true
	h.p.hosts = slices.DeleteFunc(h.p.hosts, func(o *host) bool { return o == h })
	h.p.w.after(0, func() { h.then(ended) }) // not during a turn
}

// endCommands breaks the connections of the clients whose commands have a host.
func (p *Process) endCommands() {
	for len(p.hosts) > 0 {
		p.hosts[0].end(false)
	}
}

// Close ends the coroutines of the commands that are under way. The world must not run afterwards.
func (w *World) Close() {
	for _, m := range w.Running() {
		m.proc.endCommands()
	}
}

// disconnect tells the command that its client has gone.
func (h *host) disconnect() {
	h.gone = true
	h.Wake()
}

func (h *host) Now() time.Duration    { return h.p.m.now().Mono }
func (h *host) Slots() *slot.Map      { return h.p.core.Slots() }
func (h *host) Rules() pipeline.Rules { return h.p.core.Rules() }
func (h *host) Format() format.Number { return h.p.core.Format() }
func (h *host) Gone() bool            { return h.gone }
func (h *host) Leave()                {}

func (h *host) Random() uint64 {
	if h.chance == nil {
		h.chance = h.p.w.generator("command %d", h.number)
	}
	return h.chance.Uint64()
}

func (h *host) TryRead(at time.Duration, r *request.Request) bool { return h.p.core.TryRead(at, r) }

func (h *host) Submit(reqs []*request.Request) {
	if h.outgoing = append(h.outgoing, reqs...); !h.running {
		h.p.w.after(0, func() { h.p.post(h.flush) }) // not during a turn
	}
}

func (h *host) Park() {
	if !h.woken {
		h.parked = true
		h.waits++
		if !h.yield(struct{}{}) {
			panic(errBroken{})
		}
	}
	h.woken = false
}

func (h *host) Wait(until time.Duration) error {
	const least = 10 * time.Microsecond // the machine's clock may be slower than the world's
	waiting := true
	h.p.w.after(max(until-h.Now(), least), func() {
		if waiting {
			h.Wake()
		}
	})
	h.Park()
	if waiting = false; h.gone {
		return fanout.ErrGone
	}
	return nil
}

func (h *host) Wake() {
	if h.woken = true; h.parked && !h.over {
		h.parked = false
		h.p.w.after(0, func() { h.p.post(h.resume) }) // not during a turn
	}
}
