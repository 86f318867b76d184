package tablet

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/base/short"
)

var (
	seeds     = flag.Int("seeds", 6, "how many random histories to check for linearizability")
	firstSeed = flag.Uint64("seed", 1, "the first seed of the random histories")
)

// Histories of concurrent clients are linearizable. Meanwhile nodes crash and lose unsynced data; the network loses,
// delays, duplicates and reorders messages and is partitioned; processes are paused; wall clocks jump, and monotonic
// clocks drift up to the bound; replicas move; and leadership transfers succeed or fail. If this test fails, a user
// has read an overwritten value, lost an acknowledged write, or had a write applied twice.
func TestLinearizable(t *testing.T) {
	for i := range uint64(short.Choose(*seeds, 1)) {
		seed := *firstSeed + i
		replicas := 3
		if seed%3 == 0 {
			replicas = 5
		}
		t.Run(fmt.Sprintf("seed %d with %d replicas", seed, replicas), func(t *testing.T) { history(t, seed, replicas, false) })
	}
}

// The same holds for a tablet that is split at some time in the middle of all this.
func TestLinearizableThroughASplit(t *testing.T) {
	for i := range uint64(short.Choose(*seeds, 1)) {
		seed := *firstSeed + i
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) { history(t, seed, 3, true) })
	}
}

const (
	registers = 3
	counters  = 2
	callers   = 6
	readers   = 2 // these only read, so they notice late that a leader is isolated
)

// seen is one operation in the form that the checker needs.
type seen struct {
	key    int
	kind   byte // 'g'et, 's'et, 'i'ncr
	value  int  // the value to set
	result int  // the reply; -1 for no such key
	known  bool
}

// faultSchedule is the schedule of faults in one history.
type faultSchedule struct {
	*world
	replicas int
	events   []porcupine.Operation
	values   int
	open     bool // clients continue to send commands
	sources  []*source
}

func history(t *testing.T, seed uint64, replicas int, split bool) {
	w := grown(t, seed, replicas+2, replicas)
	w.chunk, w.move = 200+w.rng.IntN(2000), 150+w.rng.IntN(1000)
	w.truncateAt(20 + w.rng.Uint64N(40))
	w.longReads = true
	if split {
		u := w.addUpper()
		u.chunk, u.move, u.targets = w.chunk, w.move, w.targets
		u.truncateAt(w.truncate)
		u.longReads = true
		w.after(time.Duration(w.rng.Int64N(int64(6*time.Second))), w.keepSplitting)
	}
	p := &faultSchedule{world: w, replicas: replicas, open: true}
	for range callers / 2 {
		p.sources = append(p.sources, w.newSource())
	}
	for i := range callers + readers {
		c := &client{w: w, source: p.sources[i/2%len(p.sources)], name: i}
		c.ended = func(o *operation) { p.note(c, o); p.next(c) }
		p.next(c)
	}
	for _, n := range w.nodes {
		n.drifts(w.rng.Int64N(49) - 24)
	}
	w.hold = func(_, _ int, m *message) time.Duration {
		if m.GetType() == pb.MsgTimeoutNow && w.rng.IntN(2) == 0 {
			return time.Duration(w.rng.Int64N(int64(5 * time.Second))) // until long after the transfer was given up
		}
		return 0
	}
	p.injectFault()
	w.pass(12 * time.Second)
	p.open = false
	w.heal()
	for _, n := range w.nodes {
		n.restart()
		n.resume()
	}
	w.pass(clientPatience)
	w.heal() // ends all scheduled faults
	for _, n := range w.nodes {
		n.restart()
		n.resume()
	}
	for _, w := range w.worlds {
		w.until("the replicas are the targets", w.settled)
	}
	reader := w.newClient(callers + readers)
	reader.ended = func(o *operation) { p.note(reader, o) }
	for k := range registers + counters {
		for reader.do("GET", keyOf(k)).failed != "" {
		}
	}
	for _, w := range w.worlds {
		w.mustAgree()
		w.until("those that are no replicas any more are gone", func() bool {
			left := 0
			for _, n := range w.nodes {
				if n.group != nil {
					left++
				}
			}
			return left == replicas
		})
	}
	if split {
		w.mustOwnAll()
	}
	if w.longEnds == 0 {
		w.fatalf("no long read has ended")
	}
	if result := porcupine.CheckOperationsTimeout(model, p.events, 20*time.Second); result != porcupine.Ok {
		w.fatalf("%d operations: %s", len(p.events), result)
	}
}

func keyOf(k int) string { return tags[k%2] + strconv.Itoa(k) }

// next starts the next command of a client.
func (p *faultSchedule) next(c *client) {
	pause := time.Duration(p.rng.IntN(40)) * time.Millisecond
	p.after(pause, func() {
		if !p.open || !c.idle() {
			return
		}
		if p.rng.IntN(8) == 0 {
			c.guess = -1 // ask a random node, which may be a former leader
		}
		k := p.rng.IntN(registers + counters)
		switch {
		case c.name >= callers || p.rng.IntN(3) == 0:
			c.begin("GET", keyOf(k))
		case k < registers:
			p.values++
			c.begin("SET", keyOf(k), strconv.Itoa(p.values))
		default:
			c.begin("INCR", keyOf(k))
		}
	})
}

// note adds an operation of a client to the history.
func (p *faultSchedule) note(c *client, o *operation) {
	if o.failed != "" && (!o.write || !o.maybe) {
		return // it returned nothing and certainly had no effect
	}
	s := seen{known: o.failed == "", result: -1}
	_, name, _ := strings.Cut(string(o.command.Args[1]), "}")
	s.key = p.number(name)
	switch string(o.command.Args[0]) {
	case "GET":
		s.kind = 'g'
		if s.known && o.reply != "_\r\n" {
			s.result = p.number(strings.Split(o.reply, "\r\n")[1])
		}
	case "SET":
		s.kind = 's'
		s.value = p.number(string(o.command.Args[2]))
		if s.known && o.reply != "+OK\r\n" {
			p.fatalf("SET: %q", o.reply)
		}
	case "INCR":
		s.kind = 'i'
		if s.known {
			s.result = p.number(strings.TrimSuffix(o.reply[1:], "\r\n"))
		}
	}
	end := int64(o.end)
	if !s.known {
		end = int64(time.Hour) // it may still take effect at any time
	}
	p.events = append(p.events, porcupine.Operation{ClientId: c.name, Input: s, Call: int64(o.begun), Output: s, Return: end})
}

func (p *faultSchedule) number(s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		p.fatalf("an answer is no number: %q", s)
	}
	return n
}

// model is a register or counter per key; -1 means that the key does not exist.
var model = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		parts := make([][]porcupine.Operation, registers+counters)
		for _, o := range history {
			k := o.Input.(seen).key
			parts[k] = append(parts[k], o)
		}
		return parts
	},
	Init: func() any { return -1 },
	Step: func(state, input, _ any) (bool, any) {
		now, s := state.(int), input.(seen)
		switch s.kind {
		case 's':
			return true, s.value
		case 'i':
			next := max(now, 0) + 1
			return !s.known || s.result == next, next
		default:
			return s.result == now, now
		}
	},
}

// injectFault causes a random fault, and schedules the next one.
func (p *faultSchedule) injectFault() {
	if !p.open {
		return
	}
	n := p.nodes[p.rng.IntN(len(p.nodes))]
	for range 3 { // prefer nodes with a replica
		if n.group == nil {
			n = p.nodes[p.rng.IntN(len(p.nodes))]
		}
	}
	if l := p.leader(); l != nil && p.rng.IntN(2) == 0 {
		n = l
	}
	soon := func() time.Duration { return time.Duration(p.rng.Int64N(int64(2 * time.Second))) }
	switch p.rng.IntN(14) {
	case 0, 1, 2:
		n.crash()
		p.after(soon(), n.restart)
	case 3: // all nodes lose power
		for _, o := range p.nodes {
			o.crash()
			p.after(soon()/4, o.restart)
		}
	case 4, 5:
		p.isolate(n.at)
		p.after(3*soon(), p.heal)
	case 6: // in one direction only
		p.cutOff(n.at, p.rng.IntN(len(p.nodes)))
		p.after(soon(), p.heal)
	case 7:
		perm := p.rng.Perm(len(p.nodes))
		k := 1 + p.rng.IntN(len(perm)-1)
		p.partition(perm[:k], perm[k:])
		p.after(soon(), p.heal)
	case 8:
		p.loss, p.twice, p.slowest = 0.2*p.rng.Float64(), 0.2*p.rng.Float64(), 20*time.Millisecond
		p.after(soon(), p.heal)
	case 9:
		n.wall = time.Duration(p.rng.IntN(7_200_000)-3_600_000) * time.Millisecond
	case 10:
		targets := p.rng.Perm(len(p.nodes))[:p.replicas]
		for _, w := range p.worlds {
			w.targets = targets
		}
	case 11:
		s := p.sources[p.rng.IntN(len(p.sources))]
		s.reboot()
		if l := p.leader(); l != nil {
			voters := l.group.Descriptor().Voters()
			l.do(func() {
				if l.group != nil {
					l.group.transferTo(l.mono(), voters[p.rng.IntN(len(voters))].ID)
				}
			})
		}
	case 12, 13:
		n.pause()
		p.after(2*soon(), n.resume)
	}
	p.after(soon()/2, p.injectFault)
}
