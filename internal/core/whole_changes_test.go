package core_test

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/definitions"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/sim"
)

// wholeState holds the keys and the definitions of a cluster.
type wholeState struct {
	keys    [2][]string // by database
	library string      // the body of its function; empty without one
	indexed bool
}

func (s wholeState) equal(o wholeState) bool { return fmt.Sprint(s) == fmt.Sprint(o) }

// wholeChange is a command on all tablets, with its effect.
type wholeChange struct {
	name    string
	execute func(*fanout.Client) error
	apply   func(*wholeState)
}

func wordsOf(text string) [][]byte { return bytes.Fields([]byte(text)) }

func isDocument(key string) bool { return strings.HasPrefix(key, "doc:") }

func errorOf(_ []byte, err error) error { return err }

const dropWithDocuments = "FT.DROPINDEX DD"

// wholeChanges returns the commands that succeed in a state.
func wholeChanges(s wholeState, round int) []wholeChange {
	returned := fmt.Sprint("return ", round)
	code := []byte("#!lua name=l\nredis.register_function('f', function() " + returned + " end)")
	index := wholeChange{"FT.CREATE", func(c *fanout.Client) error {
		return errorOf(definitions.CreateIndex(c, wordsOf("FT.CREATE i PREFIX 1 doc: SCHEMA f TAG")))
	}, func(s *wholeState) { s.indexed = true }}
	if s.indexed {
		index = wholeChange{dropWithDocuments, func(c *fanout.Client) error {
			return errorOf(definitions.DropWithDocuments(c, wordsOf("FT.DROPINDEX i DD"), func(*schema.Index) error { return nil }))
		}, func(s *wholeState) {
			s.indexed, s.keys[0] = false, slices.DeleteFunc(slices.Clone(s.keys[0]), isDocument)
		}}
	}
	return []wholeChange{
		index, index,
		{"FLUSHALL", allkeys.FlushAll, func(s *wholeState) { s.keys, s.indexed = [2][]string{}, false }},
		{"SWAPDB", func(c *fanout.Client) error { return allkeys.Swap(c, 0, 1) }, func(s *wholeState) { s.keys[0], s.keys[1] = s.keys[1], s.keys[0] }},
		{"FUNCTION LOAD", func(c *fanout.Client) error {
			return errorOf(definitions.ChangeFunctions(c, append(wordsOf("FUNCTION LOAD REPLACE"), code)))
		}, func(s *wholeState) { s.library = returned }},
		{"FUNCTION FLUSH", func(c *fanout.Client) error {
			return errorOf(definitions.ChangeFunctions(c, wordsOf("FUNCTION FLUSH")))
		}, func(s *wholeState) { s.library = "" }},
	}
}

// isFailure reports whether a reply may be the effect of a fault.
func isFailure(reply string) bool { return isRefusal(reply) || isUncertain(reply) }

func isRefusal(reply string) bool { return pipeline.Repeatable([]byte(reply)) }

func isUncertain(reply string) bool {
	return strings.HasPrefix(reply, "-UNCERTAIN ") || strings.HasPrefix(reply, "(the ") // connection broke
}

// wantEverywhere checks that all tablets give the same reply to a read, and returns that.
func (w *restlessWorld) wantEverywhere(args [][]byte) (reply string) {
	var replies []string
	w.repeat(func(c *fanout.Client) (err error) {
		replies = nil
		fanout.Each(c, fanout.Tablets(c.Slots()), request.NewCommand(args...), func(ended []*request.Request) bool {
			for _, r := range ended {
				reply, failure := fanout.Reply(r)
				replies, err = append(replies, string(reply)), cmp.Or(err, failure)
			}
			return true
		})
		return err
	})
	if len(slices.Compact(replies)) > 1 {
		w.t.Fatalf("the tablets answer %s with %q", args[0], replies)
	}
	return replies[0]
}

func (w *restlessWorld) library() string {
	return regexp.MustCompile(`return \d+`).FindString(w.wantEverywhere(command.GetLibraries()))
}

func (w *restlessWorld) wholeState() wholeState {
	return wholeState{
		keys:    [2][]string{w.keysOf(0), w.keysOf(1)},
		library: w.library(),
		indexed: strings.Contains(w.wantEverywhere(command.GetIndexes()), "doc:"),
	}
}

// disturbed executes a command while a tablet is split, a leader fails, or its own node fails. It returns the reply. Other clients may
// send their commands at the same moment.
func (w *restlessWorld) disturbed(attempt uint32, command func(*fanout.Client) error, others ...func()) string {
	fault := w.rng.IntN(4)
	if fault == 0 {
		w.splitAny()
		w.run(time.Duration(w.rng.IntN(10_000)) * time.Microsecond)
	}
	n := w.anyNode()
	c := n.Execute(attempt, command)
	for _, send := range others {
		send()
	}
	switch w.run(time.Duration(w.rng.IntN(10_000)) * time.Microsecond); fault {
	case 1:
		w.failLeader()
	case 2:
		w.fail(n, w.rng.IntN(cutOff+1))
	}
	w.await(c.Over)
	return c.Reply()
}

// When this test fails, a flush, a swap or a change of functions or indexes reaches only some tablets, or its reply is wrong. It also fails if
// one of them is applied after a later attempt has begun.
func TestChangesOfAllTabletsAreWhole(t *testing.T) {
	failures := 0
	for seed := range uint64(*worlds * short.Choose(4, 1)) {
		w := &restlessWorld{world: newCluster(t, sim.Config{Seed: seed, Tablets: 2, ReplaceAfter: time.Hour}, 4), calm: true}
		var attempt uint32
		w.repeat(beginning("job", &attempt))
		for round := 0; round < short.Choose(20, 8) || failures == 0; round++ {
			for i := 0; i < 6; i++ {
				if !w.try(attempt, func(c *fanout.Client) error {
					c.Database = uint8(i % 3 / 2)
					write := c.Command(wordsOf(fmt.Sprintf("HSET %s:%d:%d f v", []string{"doc", "other"}[i%2], round, i)))
					write.Attempt = attempt
					return errorOf(fanout.Reply(fanout.AskCoordinator(c, write)))
				}) {
					w.repeat(beginning("job", &attempt))
				}
			}
			before := w.wholeState()
			changes, after := wholeChanges(before, round), before
			change := changes[w.rng.IntN(len(changes))]
			change.apply(&after)

			reply, allowed := w.disturbed(attempt, change.execute), []wholeState{after}
			switch word, _, _ := strings.Cut(reply, " "); word {
			case "+OK\r\n":
			case "-TRYAGAIN", "-CLUSTERDOWN":
				allowed = []wholeState{before}
			case "-UNCERTAIN", "(the": // connection broke
				allowed = append(allowed, before)
				if change.name == dropWithDocuments { // it deletes these few documents in one step, and the index in the next
					allowed = append(allowed, wholeState{after.keys, after.library, true})
				}
			default:
				t.Fatalf("seed %d: %s answers %q", seed, change.name, reply)
			}
			if reply != "+OK\r\n" {
				failures++
				w.repeat(beginning("job", &attempt))
			}
			got := w.wholeState()
			if !slices.ContainsFunc(allowed, got.equal) {
				t.Fatalf("seed %d: %s answers %q, and leaves\n%v, want one of\n%v", seed, change.name, reply, got, allowed)
			}
		}
	}
}

// wantCalls calls a script in every tablet, and checks the beginning of each reply. The tablets keep copies of its text.
func (w *restlessWorld) wantCalls(name []byte, want string) {
	w.t.Helper()
	var calls [][]string
	for slots, i := w.anyNode().Core().Slots(), 0; len(calls) < slots.Len(); i++ {
		if key := fmt.Sprint(i); slots.TabletOf(0, []byte(key)) == slots.At(len(calls)).Tablet() {
			calls = append(calls, []string{"EVALSHA", string(name), "1", key})
		}
	}
	for {
		q := w.anyNode().Plan(calls)
		q.Send()
		w.await(q.Over)
		if q.Replies != nil && !slices.ContainsFunc(q.Replies, isFailure) {
			if slices.ContainsFunc(q.Replies, func(reply string) bool { return !strings.HasPrefix(reply, want) }) {
				w.t.Fatalf("the tablets answer EVALSHA with %q, want %q", q.Replies, want)
			}
			return
		}
		w.outlastRequests() // a late copy of the text would survive the next flush
	}
}

// When this test fails, EVALSHA answers NOSCRIPT after a split or an election, or SCRIPT FLUSH leaves scripts.
func TestScriptsStayUntilTheyAreFlushed(t *testing.T) {
	for seed := range uint64(*worlds * short.Choose(4, 1)) {
		w := &restlessWorld{world: newCluster(t, sim.Config{Seed: seed, Tablets: 2, ReplaceAfter: time.Hour}, 4), calm: true}
		var names [][]byte
		wantKnown := func(want int64) {
			var known []int64
			w.repeat(func(c *fanout.Client) (err error) {
				known, err = definitions.KnownScripts(c, names)
				return err
			})
			if !slices.Equal(known, slices.Repeat([]int64{want}, len(names))) {
				t.Fatalf("seed %d: SCRIPT EXISTS answers %v, want %d for each", seed, known, want)
			}
		}
		for round := range 24 {
			var name []byte
			if w.disturbed(0, func(c *fanout.Client) (err error) {
				name, err = definitions.LoadScript(c, fmt.Append(nil, "return ", round))
				return err
			}) == "+OK\r\n" {
				names = append(names, name)
				wantKnown(1)
				w.wantCalls(name, fmt.Sprintf(":%d\r\n", round))
			}
			if round%8 < 7 {
				continue
			}
			for w.disturbed(0, definitions.FlushScripts) != "+OK\r\n" {
				w.outlastRequests() // a late flush would remove the next scripts
			}
			wantKnown(0)
			for _, name := range names {
				w.wantCalls(name, "-NOSCRIPT")
			}
			names = nil
		}
	}
}
