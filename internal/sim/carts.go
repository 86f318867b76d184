package sim

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/sim/carts"
)

// cartTolerance is the precision of the times of writes. Frames take up to a second longer, and clocks drift and are slewed.
const cartTolerance = 3 * time.Second

// Carts are clients of an always-writable keyspace. Package carts draws their operations, and checks the keys at the end.
type Carts struct {
	History *carts.History
	// Hinted counts the writes that became hints.
	Hinted int

	w       *World
	think   time.Duration
	stopped bool
	busy    int // clients that wait for a reply
}

// MakeWritable makes a keyspace always writable, and waits until all running nodes take hints for it. It reports whether they do.
func (w *World) MakeWritable(k slot.Keyspace) bool {
	open := func() bool {
		for _, m := range w.Running() {
			if m.proc.core.Slots().Layout().PhaseOf(k) != slot.Open {
				return false
			}
		}
		return true
	}
	w.Running()[0].Do(func(c *core.Core) {
		c.Change(registry.Command{Writable: &registry.SetWritable{Keyspace: k, On: true}}, func(err error) {
			w.logf("%s is always writable: %v", k, orYes(err))
		})
	})
	return w.Until(time.Minute, open)
}

// Carts starts clients in a settled cluster. Each pauses for think between two operations, on average.
func (w *World) Carts(clients int, think time.Duration) *Carts {
	c := &Carts{History: carts.New(cartTolerance), w: w, think: think}
	if !w.MakeWritable(slot.Keyspace{Prefix: carts.Prefix}) {
		w.violate("the keyspace of the carts has not become always writable")
	}
	for i := range clients {
		c.pause(w.generator("carts of client %d", i))
	}
	return c
}

func (c *Carts) pause(chance *rand.Rand) {
	c.w.after(between(chance, 0, 2*c.think), func() {
		if c.stopped {
			return
		}
		m := c.w.serving(chance)
		if m == nil || m.retired { // its disk is about to be lost, and may be the only one that a hint reaches
			c.pause(chance)
			return
		}
		o := c.History.Begin(chance, c.w.now)
		c.busy++
		m.AskAll(func(call *Call) {
			c.busy--
			c.record(o, call)
			c.pause(chance)
		}, [][]string{o.Args})
	})
}

func (c *Carts) record(o *carts.Op, call *Call) {
	switch reply := call.Reply(); {
	case call.ends == 0, call.Outcome().Uncertain():
		c.History.Lost(o)
	case pipeline.Repeatable([]byte(reply)), strings.HasPrefix(reply, "-OOM"):
		c.History.Refused(o)
	case reply[0] == '-':
		c.w.violate("%q: the reply is %s", o.Args, say(reply))
	default:
		c.History.Answered(o, strings.Join(texts(reply), ""), c.w.now)
		if call.req.Hint != 0 {
			c.Hinted++
		}
	}
}

// texts returns the elements of a reply, or the reply itself, or nothing for nil.
func texts(reply string) (all []string) {
	v, _, _ := resp.Parse([]byte(reply)) // a malformed reply fits with nothing
	if len(v.Text) > 0 {
		return []string{string(v.Text)}
	}
	for _, e := range v.Elems {
		all = append(all, string(e.Text))
	}
	return all
}

// Check stops the clients, waits for the merge of all hints, and checks the keys. A wrong one is a violation. The cluster has to be settled.
func (c *Carts) Check() {
	w := c.w
	c.stopped = true
	if !w.Until(4*w.replyTimeout(), func() bool { return c.busy == 0 && w.waitingHints() == "" }) {
		w.violate("%d clients of carts wait for a reply; hints: %q", c.busy, w.waitingHints())
		return
	}
	chance := w.generator("audit of carts")
	for _, audit := range c.History.Audits() {
		call := w.serving(chance).Ask(audit...)
		if w.Until(w.replyTimeout(), call.Over); !call.OK() {
			w.violate("%q fails after the cluster has settled: %s", audit, call.Reply())
			return
		}
		if err := c.History.Check(audit, texts(call.Reply())); err != nil {
			w.violate("%v", err)
			return
		}
	}
}

// waitingHints names a node with hints, or returns "".
func (w *World) waitingHints() string {
	for _, m := range w.Running() {
		if n := m.proc.core.Hints().Held(); n > 0 {
			return m.Name() + " holds " + plural(n, "hint")
		}
	}
	return ""
}

// mayHoldHints reports whether a machine has hints, or does not run, so that nobody can tell.
func mayHoldHints(m *Machine) bool { return m.proc == nil || m.proc.core.Hints().Held() > 0 }
