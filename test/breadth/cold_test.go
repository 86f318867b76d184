package breadth

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/sim"
)

// slowWhenCold matches the loads whose data the worker reads itself. doc/sizing.md names them.
var slowWhenCold = regexp.MustCompile(`^(HRANDFIELD|[SZ]RANDMEMBER|SPOP \+ SADD|EVAL), large`)

// needsSession matches the loads that cannot run on a tablet alone.
var needsSession = regexp.MustCompile(`SHA|FCALL|SELECT|OBJECT FREQ`)

// coldWalk is a simulated tablet with two replicas, whose client is at the follower.
type coldWalk struct {
	*sim.World
	t      *testing.T
	stores map[*sim.Machine]*sim.ColdStore
	values values
}

// run executes the commands of an operation that concern a tablet. It calls before ahead of each.
func (w *coldWalk) run(operation string, before func()) {
	parsed, err := parseTemplate(strings.ReplaceAll(operation, "<k>", "{<k>}")) // the simulator chooses a database by the slot
	if err != nil {
		w.t.Fatal(err)
	}
	w.values.numbers[element] = w.values.anyElement()
	w.values.numbers[newNumber]++
	for _, c := range parsed.commands {
		sent, _, _ := resp.Parse(w.values.appendCommand(nil, c))
		var args []string
		var words [][]byte
		for _, word := range sent.Elems {
			args, words = append(args, string(word.Text)), append(words, word.Text)
		}
		if command.Resolve(words).Where != eval.Tablet {
			continue
		}
		before()
		call := w.Follower(0).Ask(args...)
		if !w.Until(10*time.Second, call.Over) || !call.OK() || strings.HasPrefix(call.Reply(), "-") {
			w.t.Fatalf("%s: %s", args[0], call.Reply())
		}
		if reply, _, _ := resp.Parse([]byte(call.Reply())); reply.Kind == '$' {
			w.values.reply = reply.Text
		}
	}
}

// forget drops all data from memory, and returns the keys for which a worker has waited since the last call.
func (w *coldWalk) forget() (waited []string) {
	applied := func(m *sim.Machine) uint64 { return m.Core().Replica(0).Applied() }
	if !w.Until(10*time.Second, func() bool { return applied(w.Follower(0)) == applied(w.Leader(0)) }) {
		w.t.Fatal("the follower does not catch up")
	}
	for _, s := range w.stores {
		waited = append(waited, s.Waited...)
		s.Forget()
	}
	return waited
}

func newColdWalk(t *testing.T) *coldWalk {
	w := &coldWalk{t: t, stores: map[*sim.Machine]*sim.ColdStore{}}
	w.World = sim.New(sim.Config{Seed: 1, Tablets: 1, Quiet: true, Unchecked: true, Adjust: func(m *sim.Machine, cfg *core.Config) {
		w.stores[m] = &sim.ColdStore{Store: cfg.Store}
		cfg.Store, cfg.PageBytes = w.stores[m], 1
	}})
	t.Cleanup(w.Close)
	first := w.Found()
	w.Add().Join(first)
	if w.Run(time.Minute); w.Unsettled() != "" {
		t.Fatal(w.Unsettled())
	}
	w.values = values{random: rand.New(rand.NewPCG(1, 1)), letters: letters()}
	w.values.numbers[newNumber] = maxRepeats
	return w
}

// The walk with cold data: no command makes the worker of a leader or a follower wait for a record or a page. Otherwise it is as slow as
// one thread can read, and holds up all other keys of the node.
func TestTheWalkWithColdData(t *testing.T) {
	short.Skip(t, short.Size)
	w := newColdWalk(t)
	nothing := func() {}
	w.run("HSET "+sim.Largest+" 2000( field% <100B> )", nothing)
	for _, set := range walk(1, 1000, 1) {
		w.values.elements = set.elements
		for _, l := range set.loads {
			if needsSession.MatchString(l.name) {
				continue
			}
			w.run(set.fill, nothing)
			w.run(l.prepare, nothing)
			w.forget()
			var waits []string
			forget := func() { waits = append(waits, w.forget()...) }
			w.run(l.mix[0].operation, forget)
			if forget(); len(waits) > 0 != slowWhenCold.MatchString(l.name) {
				t.Errorf("%s: the workers have waited for the disk at %d keys, such as %q", l.name, len(waits), waits[:min(len(waits), 1)])
			}
		}
	}
}

// The same holds for long bitmaps. The walk has none, because Redis would need 512 MiB for each.
func TestLongBitmapsWithColdData(t *testing.T) {
	w, nothing := newColdWalk(t), func() {}
	w.run("SETBIT a<k> 4294967295 1 ; SETRANGE a<k> 500000000 <5000B> ; SETBIT b<k> 7 1", nothing)
	w.forget()
	for _, operation := range []string{
		"GETBIT a<k> 4000000000", "SETBIT a<k> 4000000000 1", "SETBIT a<k> 3000000000 1", "SETBIT a<k> 3000000000 0", "SETBIT b<k> 4294967295 1",
		"BITFIELD a<k> INCRBY u8 #500000000 1 SET u8 #400000000 1", "BITFIELD_RO a<k> GET u8 #500000000",
		"SETRANGE a<k> 500001000 <3000B>", "GETRANGE a<k> 499990000 500010000", "BITCOUNT a<k>", "BITPOS a<k> 1", "COPY a<k> c<k>", "DEL a<k>",
	} {
		w.run(operation, nothing)
		if waits := w.forget(); len(waits) > 0 {
			t.Errorf("%s: the workers have waited for the disk at %q", operation, waits)
		}
	}
}
