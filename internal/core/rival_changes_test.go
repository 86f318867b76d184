package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/mover"
	"github.com/quorddb/quord/internal/sim"
)

// outcomes returns the states that a change may leave of any of the given ones, according to its reply.
func (w *restlessWorld) outcomes(states []wholeState, change wholeChange, reply string) (left []wholeState) {
	if reply != "+OK\r\n" && !isFailure(reply) {
		w.t.Fatalf("%s answers %q", change.name, reply)
	}
	for _, s := range states {
		if isFailure(reply) {
			left = append(left, s)
		}
		if change.apply(&s); !isRefusal(reply) {
			left = append(left, s)
		}
	}
	return left
}

// anyChange returns a random change with an allowed name.
func (w *restlessWorld) anyChange(changes []wholeChange, allowed func(name string) bool) wholeChange {
	changes = slices.DeleteFunc(changes, func(c wholeChange) bool { return !allowed(c.name) })
	return changes[w.rng.IntN(len(changes))]
}

// beginHeldMove begins to keep a keyspace together, or ends that, unless keys are moving already. They stay until setMovers releases them.
func (w *restlessWorld) beginHeldMove(k slot.Keyspace) {
	w.setMovers(true)
	w.anyNode().Do(func(c *core.Core) {
		l := c.Membership().Registry().Layout()
		begin := registry.BeginMove{Version: l.Number(), Together: []slot.Keyspace{k}}
		if slices.Contains(l.AllKept(), k) {
			begin.Together, begin.Apart = nil, begin.Together
		}
		c.Layouts().Mover.Survey(begin, func(s mover.Survey, err error) {
			if err == nil {
				c.Change(registry.Command{BeginMove: &s.Begin}, func(error) {})
			}
		})
	})
	w.steps(30)
}

// writeHashes writes count documents and two other keys to each of the databases 0 and 1.
func writeHashes(name string, count int) func(*fanout.Client) error {
	const script = `for db = 0, 1 do
		redis.call('select', db)
		for i = 1, ARGV[2] + 2 do redis.call('hset', (i > 2 and 'doc:' or 'other:') .. ARGV[1] .. ':' .. db .. ':' .. i, 'f', 'v') end
	end`
	return func(c *fanout.Client) error {
		write := c.Command(append([][]byte{[]byte("EVAL"), []byte(script)}, wordsOf(fmt.Sprint("0 ", name, " ", count))...))
		write.Attempt = c.Attempt
		return errorOf(fanout.Reply(fanout.AskCoordinator(c, write)))
	}
}

// When this test fails, a flush, a swap or FT.DROPINDEX DD misses keys that are moving, or two changes of all tablets take effect in
// different orders in them.
func TestChangesOfAllTabletsMeetMovesAndRivals(t *testing.T) {
	unmet := short.First(1, []string{dropWithDocuments, "FLUSHALL", "SWAPDB"}) // these have yet to meet a move
	for seed := range uint64(*worlds * short.Choose(4, 1)) {
		w := &restlessWorld{world: newCluster(t, sim.Config{Seed: seed, Tablets: 2, ReplaceAfter: time.Hour}, 4), calm: true}
		var attempt uint32
		w.repeat(beginning("job", &attempt))
		write := func(name string, count int) {
			for !w.try(attempt, writeHashes(name, count)) {
				w.repeat(beginning("job", &attempt))
			}
		}
		for round := 0; round < short.Choose(20, 6) || len(unmet) > 0; round++ {
			write(fmt.Sprint("early", round), []int{3, 3, 3, 300}[w.rng.IntN(4)]) // FT.DROPINDEX needs several steps for 300
			w.beginHeldMove(slot.Keyspace{Prefix: []string{"doc:", "doc:", "other:"}[w.rng.IntN(3)]})
			write(fmt.Sprint("late", round), 3)
			before := w.wholeState()
			change := w.anyChange(wholeChanges(before, 2*round), func(string) bool { return true })
			rival := w.anyChange(wholeChanges(before, 2*round+1), func(name string) bool {
				return strings.HasPrefix(name, "FUNCTION") || change.name != dropWithDocuments && !strings.HasPrefix(name, "FT.")
			})
			if w.anyNode().Core().Slots().Layout().IsMoving() {
				unmet = slices.DeleteFunc(unmet, func(name string) bool { return name == change.name })
			}

			w.setMovers(false)
			w.run(time.Duration(w.rng.IntN(100_000)) * time.Microsecond)
			var other *sim.Call
			reply := w.disturbed(attempt, change.execute, func() { other = w.anyNode().Execute(attempt, rival.execute) })
			if w.await(other.Over); isFailure(reply) || isFailure(other.Reply()) {
				w.repeat(beginning("job", &attempt))
			}
			allowed := slices.Concat(
				w.outcomes(w.outcomes([]wholeState{before}, change, reply), rival, other.Reply()),
				w.outcomes(w.outcomes([]wholeState{before}, rival, other.Reply()), change, reply),
			)
			got := w.wholeState()
			if change.name == dropWithDocuments && isUncertain(reply) && got.indexed { // it may have deleted any of the documents
				deleted := slices.DeleteFunc(slices.Clone(before.keys[0]), func(key string) bool { return !isDocument(key) || slices.Contains(got.keys[0], key) })
				got.keys[0] = slices.Sorted(slices.Values(append(got.keys[0], deleted...)))
			}
			if !slices.ContainsFunc(allowed, got.equal) {
				t.Fatalf("seed %d, round %d: %s answers %q, and %s %q. They leave\n%v, want one of\n%v",
					seed, round, change.name, reply, rival.name, other.Reply(), got, allowed)
			}
		}
	}
}

// Format 1 has no coordinator, so these commands go from tablet to tablet, like the flush of a cluster-aware client. When this test fails, a
// tablet that is split meanwhile is left out or swapped twice, or an error hides that some tablets have changed.
func TestChangesOfOneTabletAfterTheOther(t *testing.T) {
	for seed := range uint64(*worlds * short.Choose(4, 1)) {
		w := &restlessWorld{world: newCluster(t, sim.Config{Seed: seed, Tablets: 2, Format: 1, ReplaceAfter: time.Hour}, 4), calm: true}
		state := func() wholeState {
			return wholeState{keys: [2][]string{w.keysOf(0), w.keysOf(1)}, library: w.library()}
		}
		withoutIndexes := func(name string) bool { return !strings.HasPrefix(name, "FT.") }
		for round := range short.Choose(20, 8) {
			for i := range 12 {
				for !w.try(0, func(c *fanout.Client) error {
					c.Database = uint8(i % 2)
					write := c.Command(wordsOf(fmt.Sprintf("SET %d:%d v", round, i)))
					return errorOf(fanout.Reply(fanout.AimOne(c, func(slots *slot.Map) *request.Request {
						return fanout.AboutKeys(slots, slots.TabletOf(c.Database, write.Args[1]), true, write)
					})))
				}) {
					w.outlastRequests()
				}
			}
			before := state()
			change := w.anyChange(wholeChanges(before, round), withoutIndexes)
			reply := w.disturbed(0, change.execute)
			if !isUncertain(reply) {
				if got, want := state(), w.outcomes([]wholeState{before}, change, reply)[0]; !got.equal(want) {
					t.Fatalf("seed %d, round %d: %s answers %q, and leaves\n%v, want\n%v", seed, round, change.name, reply, got, want)
				}
				continue
			}
			for w.outlastRequests(); !w.try(0, change.execute); { // the libraries may differ until a change succeeds
				w.outlastRequests()
			}
		}
	}
}
