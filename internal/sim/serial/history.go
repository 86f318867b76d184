// Package serial checks that commands, transactions and scripts over several tablets are strictly serializable. The simulator and
// the tests with real processes both use it: it draws operations, and the caller sends them and reports the replies.
//
// The operations work on groups of keys without a hash tag: three accounts, a pair of strings, and a job queue of three lists and a
// sorted set. A whole group is one object for porcupine, so linearizability of its history is strict serializability. It follows
// that transfers keep the sum of the accounts, and that each job is taken once. A group is replaced after some operations, so that
// the search stays short. The model is written by hand and shares no code with the evaluation of commands.
//
// Concurrency: one goroutine at a time may use a History and its operations.
package serial

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	groupsInUse = 2
	// A group is replaced after maxOps operations, or after maxUnknown writes with an unknown outcome.
	maxOps, maxUnknown = 80, 4
	// judgeTimeout bounds the check of one group, which needs milliseconds.
	judgeTimeout = time.Minute
	never        = time.Duration(math.MaxInt64)
)

// History holds the operations of all clients.
type History struct {
	// Done counts the operations with a reply, and Unknown the writes that may have been applied.
	Done, Unknown int

	prefix string
	groups []*group
	inUse  [groupsInUse]*group
}

// group is a set of keys with its operations.
type group struct {
	prefix  string
	ops     []*Op
	unknown int
}

// Op is one atomic operation.
type Op struct {
	// Commands are sent together on one connection: one command, or MULTI with its commands and EXEC. The reply is that of the last.
	Commands [][]string
	// Watch lists keys for WATCH and then GET. If there are some, Watched sets Commands.
	Watch []string

	group *group
	reads bool
	// apply changes the state, and returns the right reply.
	apply func(s *state) string
	// mayMiss is set if the reply Nil is always right, and means that nothing has changed.
	mayMiss bool
	watched func(values []string)

	call, ret time.Duration
	reply     string
	known     bool
	refused   bool
}

// Nil is the text of a null reply. That of a string or a number is its value, and Array returns that of an array.
const Nil = "nil"

// Array returns the text of an array with the texts of its elements.
func Array(elements ...string) string { return "[" + strings.Join(elements, " ") + "]" }

// New returns an empty history. The names of its keys begin with prefix.
func New(prefix string) *History { return &History{prefix: prefix} }

// Keys returns the largest number of keys that the operations may have left.
func (h *History) Keys() int { return keysOfGroup * len(h.groups) }

// Begin returns a random operation that begins now. multiKey says whether MSET, DEL, MGET and EXISTS are atomic.
func (h *History) Begin(r *rand.Rand, multiKey bool, now time.Duration) *Op {
	i := r.IntN(groupsInUse)
	g := h.inUse[i]
	if g == nil || len(g.ops) >= maxOps || g.unknown >= maxUnknown {
		g = &group{prefix: fmt.Sprint(h.prefix, len(h.groups), ":")}
		h.inUse[i], h.groups = g, append(h.groups, g)
	}
	return g.begin(g.draw(r, multiKey), now)
}

// Groups returns the number of groups so far.
func (h *History) Groups() int { return len(h.groups) }

// Audit returns an operation that reads all keys of a group. At the end, it reveals lost writes.
func (h *History) Audit(group int, now time.Duration) *Op {
	g := h.groups[group]
	return g.begin(g.audit(), now)
}

func (g *group) begin(o *Op, now time.Duration) *Op {
	o.group, o.call, o.ret = g, now, never
	g.ops = append(g.ops, o)
	return o
}

// Watched takes the texts of the values of the watched keys, and sets Commands.
func (o *Op) Watched(values []string) { o.watched(values) }

// Answered records the text of the reply to an operation.
func (h *History) Answered(o *Op, reply string, now time.Duration) {
	o.known, o.reply, o.ret = true, reply, now
	h.Done++
}

// Refused records that an operation was certainly not applied.
func (h *History) Refused(o *Op) { o.refused = true }

// Lost records that an operation has ended with an unknown outcome.
func (h *History) Lost(o *Op) {
	if o.reads || o.Commands == nil {
		o.refused = true
		return
	}
	o.group.unknown++
	h.Unknown++
}

var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(before, input, _ any) (bool, any) {
		s, o := before.(state), input.(*Op)
		if o.known && o.mayMiss && o.reply == Nil {
			return true, s
		}
		reply := o.apply(&s)
		return !o.known || reply == o.reply, s
	},
}

// Check returns an error for the first group whose history has no serial order that agrees with real time. It lists the operations
// up to the first reply that fits with nothing.
func (h *History) Check() error {
	for _, g := range h.groups {
		switch g.judge(never) {
		case porcupine.Unknown:
			return fmt.Errorf("the history of the keys %s* with %d operations could not be judged", g.prefix, len(g.ops))
		case porcupine.Illegal:
			return g.explain()
		}
	}
	return nil
}

// judge checks the history up to a time.
func (g *group) judge(until time.Duration) porcupine.CheckResult {
	var events []porcupine.Operation
	for _, o := range g.ops {
		if o.ret > until { // still in flight at that time
			pending := *o
			pending.known, pending.ret = false, never
			o = &pending
		}
		if o.call <= until && !o.refused && o.Commands != nil && (o.known || !o.reads) {
			events = append(events, porcupine.Operation{Input: o, Call: int64(o.call), Return: int64(o.ret)})
		}
	}
	return porcupine.CheckOperationsTimeout(model, events, judgeTimeout)
}

func (g *group) explain() error {
	ends := slices.DeleteFunc(slices.Clone(g.ops), func(o *Op) bool { return !o.known })
	slices.SortStableFunc(ends, func(a, b *Op) int { return cmp.Compare(a.ret, b.ret) })
	first := slices.IndexFunc(ends, func(o *Op) bool { return g.judge(o.ret) == porcupine.Illegal })
	wrong := ends[max(first, 0)]
	var text strings.Builder
	for _, o := range g.ops {
		if o.call <= wrong.ret && (!o.refused || !o.reads) {
			fmt.Fprintf(&text, "\n  %v", o)
		}
	}
	return fmt.Errorf("the history of the keys %s* is not strictly serializable: %v fits with nothing. Its operations:%s", g.prefix, wrong, &text)
}

// String describes the operation and its result in one line.
func (o *Op) String() string {
	var commands []string
	for _, args := range o.Commands {
		commands = append(commands, strings.Join(args, " "))
	}
	end := "no answer"
	switch {
	case o.known:
		end = fmt.Sprintf("%s at %v", o.reply, o.ret)
	case o.refused:
		end = "not applied"
	}
	return fmt.Sprintf("%v %s -> %s", o.call, strings.ReplaceAll(strings.Join(commands, "; "), o.group.prefix, ""), end)
}
