package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Call is a client's request of one or several commands, sent to one process.
type Call struct {
	p      *Process
	host   *host // of a command on many tablets
	req    *request.Request
	name   [][]string
	ends   int
	gone   bool // the connection broke before a reply arrived
	Begun  time.Duration
	Took   time.Duration
	direct bool          // answered by the session, without the node's worker
	until  time.Duration // deadline of a request that has ended with request.Moved; otherwise 0
	level  request.Level
	copies uint8
	yields bool
	once   bool // see Machine.Submit
	reads  bool // the coordinator has got a request that only reads
	then   func(*Call)
}

// Ask sends a command on one key, or on keys of one slot, to the machine's node, whose process must be running.
func (m *Machine) Ask(args ...string) *Call { return m.AskAll(nil, [][]string{args}) }

// AskAt sends a read at a level.
func (m *Machine) AskAt(level request.Level, args ...string) *Call {
	return m.ask(level, nil, [][]string{args})
}

// AskCopies sends a write that has to be on a number of replicas before it is answered.
func (m *Machine) AskCopies(copies uint8, run ...[]string) *Call {
	return m.send(&Call{copies: copies}, run)
}

// AskFirst sends a command that waits for data, and has not asked for it (request.Request.Yields).
func (m *Machine) AskFirst(then func(*Call), args ...string) *Call {
	return m.send(&Call{then: then, yields: true}, [][]string{args})
}

// Direct reports whether the node has answered from its own store, without its worker.
func (c *Call) Direct() bool { return c.direct }

// AskAll is like Ask for several commands on one tablet, all reads or all writes. It calls then once, when the reply
// arrives or the connection breaks.
func (m *Machine) AskAll(then func(*Call), run [][]string) *Call {
	return m.ask(request.Level{}, then, run)
}

func (m *Machine) ask(level request.Level, then func(*Call), run [][]string) *Call {
	return m.send(&Call{then: then, level: level}, run)
}

// send sends the commands of a call.
func (m *Machine) send(c *Call, run [][]string) *Call {
	c.name = run
	var commands []request.Command
	for _, args := range run {
		commands = append(commands, Command(args...))
		m.w.note('Q', m.index, len(args), []byte(strings.Join(args, " ")))
	}
	return m.sendCommands(c, commands)
}

func (m *Machine) sendCommands(c *Call, commands []request.Command) *Call {
	p := m.proc
	c.p, c.Begun = p, m.w.now
	p.calls = append(p.calls, c)
	p.post(func() { c.submit(commands) })
	return c
}

// Command returns a command on a key, in the database that the clients use for it.
func Command(args ...string) request.Command {
	c := request.NewCommand(toBytes(args)...)
	c.Database = DatabaseOf(string(firstKey(c)))
	return c
}

// firstKey returns the first key of a command or a transaction. For a command without keys, the first argument selects the
// tablet.
func firstKey(c request.Command) (first []byte) {
	first = c.Args[1]
	c.Spec.EachKey(0, c.Args, func(_ uint8, key []byte) bool { first = key; return false })
	return first
}

// DatabaseOf returns the database that the clients use for a key: 0 for half of the slots.
func DatabaseOf(key string) uint8 { return uint8(max(slot.Of([]byte(key))%6, 3) - 3) }

// submit sends the commands to the node like a session: for the tablets that the node knows. If the commands are in several
// tablets, it sends only those in the tablet of the first one.
func (c *Call) submit(commands []request.Command) {
	core := c.p.core
	slots := core.Slots()
	if slots == nil {
		slots = c.p.w.slots
	}
	tabletOf := func(cmd request.Command) uint32 { return slots.TabletOf(cmd.Database, firstKey(cmd)) }
	t := tabletOf(commands[0])
	if i := slices.IndexFunc(commands, func(cmd request.Command) bool { return tabletOf(cmd) != t }); i > 0 {
		commands = commands[:i]
	}
	r := &request.Request{Tablet: t, TabletEnd: slots.Range(t).End, Layout: slots.Layout().Number(), Write: commands[0].Spec.IsWrite(), Level: c.level, Copies: c.copies, Yields: c.yields, Commands: commands, Owner: c, Deadline: c.until}
	c.req = r
	if slices.ContainsFunc(commands, func(cmd request.Command) bool { return pipeline.Moving(slots, &cmd) }) {
		c.coordinate(slots)
		return
	}
	// A session answers reads itself if it can, even while the worker waits for the disk.
	if _, _, waits := commands[0].Spec.ConditionTimes(commands[0].Args); !r.Write && !waits && core.TryRead(c.p.m.now().Mono, r) {
		c.direct = true
		for i, value := range r.Values {
			if value != nil {
				r.Replies[i] = resp.AppendBulk(nil, value)
			}
		}
		c.Ended(r)
		return
	}
	c.p.driver.Submit([]*request.Request{r})
}

// coordinate sends the request of a call to the coordinator, because a key is moving.
func (c *Call) coordinate(slots *slot.Map) {
	r, p := c.req, c.p
	c.reads, r.Yields = !r.Write, false
	pipeline.AimAtCoordinator(r, slots)
	p.driver.Submit([]*request.Request{r})
}

// Ended implements request.Owner.
func (c *Call) Ended(r *request.Request) {
	w := c.p.w
	if r == c.req && !c.once && c.ends == 0 && !c.gone && r.Failure != nil && r.Failure.Outcome == request.Moved {
		w.after(0, func() { // the tablet was split, or the layout has changed, and nothing was executed
			c.until = r.Deadline
			c.p.post(func() { c.submit(r.Commands) })
		})
		return
	}
	if c.reads && r.Failure != nil {
		ended := *r // the node may still read a failed request
		ended.Failure = pipeline.OfRead(r.Failure)
		c.req = &ended
	}
	c.ends++
	if c.ends > 1 {
		w.violate("a request ended %d times: %v", c.ends, c.name)
		return
	}
	if c.gone {
		return
	}
	if r.Failure == nil {
		clear(r.Commands) // a session uses the memory again
	}
	c.Took = w.now - c.Begun
	if i := slices.Index(c.p.calls, c); i >= 0 {
		c.p.calls = slices.Delete(c.p.calls, i, i+1)
	}
	w.note('A', c.p.m.index, 0, []byte(c.Reply()))
	for i := 1; i < len(c.req.Replies); i++ {
		w.note('A', c.p.m.index, i, c.req.Replies[i])
	}
	c.tell()
}

// broken ends the call when the process has ended without a reply.
func (c *Call) broken() {
	if c.ends > 0 || c.gone {
		return
	}
	c.gone = true
	c.Took = c.p.w.now - c.Begun
	c.tell()
}

func (c *Call) tell() {
	if c.then != nil {
		c.p.w.after(0, func() { c.then(c) }) // not during a turn
	}
}

// Over reports whether the call has ended.
func (c *Call) Over() bool { return c.ends > 0 || c.gone }

// ReplyTo returns the reply to the i-th command. ok is false if there is none: a request may end after its first
// commands.
func (c *Call) ReplyTo(i int) (string, bool) {
	if !c.OK() || i >= len(c.req.Replies) {
		return "", false
	}
	return string(c.req.Replies[i]), true
}

// Reply returns the client's view of the result, for several commands that of the first.
func (c *Call) Reply() string {
	switch {
	case c.ends == 0:
		return "(the connection broke)"
	case c.req.Failure != nil:
		return "-" + c.req.Failure.Error()
	case len(c.req.Replies) == 0: // see Machine.await
		return noData
	}
	return string(c.req.Replies[0])
}

// Outcome returns the outcome of a failed call, and request.Done after a success or a broken connection.
func (c *Call) Outcome() request.Outcome {
	if c.ends > 0 && c.req.Failure != nil {
		return c.req.Failure.Outcome
	}
	return request.Done
}

// OK reports whether the request was carried out.
func (c *Call) OK() bool { return c.ends > 0 && c.req.Failure == nil }

// say formats a reply in one line.
func say(reply string) string {
	reply = strings.TrimSuffix(reply, "\r\n")
	switch {
	case reply == "_":
		return "nil"
	case strings.HasPrefix(reply, "$"):
		_, value, _ := strings.Cut(reply, "\r\n")
		return brief(value)
	case strings.HasPrefix(reply, "+"), strings.HasPrefix(reply, ":"):
		return reply[1:]
	case strings.HasPrefix(reply, "*"):
		var parts []string
		_, rest, _ := strings.Cut(reply, "\r\n")
		for rest != "" {
			part, after, _ := strings.Cut(rest, "\r\n")
			if strings.HasPrefix(part, "$") {
				part, after, _ = strings.Cut(after, "\r\n")
				part = brief(part)
			} else {
				part = say(part)
			}
			parts, rest = append(parts, part), after
		}
		return strings.Join(parts, ", ")
	}
	return reply
}

// brief shortens a value for an account.
func brief(s string) string {
	if len(s) > 40 {
		return s[:24] + "…" + s[len(s)-8:]
	}
	return s
}
