package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/deletions"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The replies to an EXEC without commands.
const execDone, execNull, execUnknown = "*0\r\n", "*-1\r\n", "-" + command.ErrWatchUnknown + "\r\n"

// watchedTablet is a tablet in which a client watches the key k.
type watchedTablet struct {
	*part
	exec eval.Transaction
}

func newWatchedTablet(t *testing.T) *watchedTablet {
	w := &watchedTablet{part: newPart(t)}
	w.state.slots = slot.All
	return w
}

func (w *watchedTablet) entry(commands ...request.Command) Entry {
	return Entry{Kind: Write, ID: RequestID{Number: w.index + 1}, Time: w.state.Time, Commands: commands}
}

// run executes steps between semicolons: commands, or events in capitals. The key NEAR shares the version of k.
func (w *watchedTablet) run(steps string) {
	near := "{k}"
	for i := 0; record.HashOf([]byte(near))>>56 != record.HashOf([]byte("k"))>>56; i++ {
		near = fmt.Sprint("{k}", i)
	}
	for step := range strings.SplitSeq(strings.ReplaceAll(steps, "NEAR", near), "; ") {
		switch step {
		case "WATCH":
			v, _, _ := resp.Parse([]byte(w.read(words("_watch", "k"))))
			w.exec.Watched = []eval.WatchedKey{{Key: []byte("k"), Token: v.Elems[0].Text}}
		case "WAIT":
			w.state.Time += 10
		case "SWEEP":
			w.apply(Entry{Kind: Expiry, Commands: KeyList{{Args: [][]byte{[]byte("k")}}}})
		case "FILL":
			w.apply(w.entry(words("EVAL", fmt.Sprintf("for i = 0, %d do redis.call('set', i, i) end", maxListedKeys), "0")))
		case "FORGET":
			ring, _ := deletions.Open(&w.applier.tx, hintPrefix(0, storedDeletions))
			others := make([]deletions.ID, deletions.Capacity)
			for i := range others {
				others[i] = deletions.Of(0, 0, 1<<60)
			}
			ring.Append(&w.applier.tx, 0, others)
		case "OLD":
			w.state.raised = format.RememberedDeletions.Since - 1
		case "RAISE":
			w.apply(Entry{Kind: SetFormat, Commands: FormatCommands(format.Newest)})
		default:
			if reply := w.apply(w.entry(commandOf(step))).Replies[0]; reply[0] == '-' {
				w.t.Fatalf("%s: %s", step, reply)
			}
		}
	}
}

func (w *watchedTablet) read(c request.Command) string {
	w.flush()
	s := w.state
	r := ReadContext{State: w.store, Time: s.Time, Databases: s.Databases, Sizes: &s.Sizes, Swaps: s.Swaps, Format: s.Format()}
	replies, _ := w.machine.Read(&r, []request.Command{c}, nil)
	return string(replies[0])
}

// mustAnswer checks the reply to EXEC, in the log and as a read.
func (w *watchedTablet) mustAnswer(after, want string) {
	written := string(w.apply(w.entry(request.NewCommand(w.exec.Encode(true)...))).Replies[0])
	if read := w.read(request.NewCommand(w.exec.Encode(false)...)); written != want || read != want {
		w.t.Errorf("after %s, EXEC answers %q as a write and %q as a read, want %q", after, written, read, want)
	}
}

// After a needless null, a program drops its job. After a wrong success, it overwrites the update of another client.
func TestExecAnswersNullOnlyAfterAChange(t *testing.T) {
	for want, stories := range map[string][]string{
		execDone: {
			"WATCH; set NEAR 1; del NEAR",
			"set k 1; del k; WATCH; set NEAR 1; del NEAR; del k",
			"set k 1 px 5; WAIT; WATCH",
			"set k 1 px 5; WAIT; WATCH; SWEEP",
			"set k 1 px 5; WAIT; WATCH; _clear",
			"set NEAR 1; WATCH; _swap 0 1; _clearall",
			"WATCH; FORGET; set other 1; del other",
			"set k 1; WATCH; FORGET; set NEAR 1; del NEAR; _swap 0 0; _swap 1 2",
			"hsetex k px 5 fields 1 f v; hpexpire k 500 fields 1 f; WATCH; WAIT; SWEEP",
			"OLD; WATCH; RAISE",
			"OLD; set k 1; RAISE; WATCH",
		},
		execNull: {
			"WATCH; set k 1",
			"WATCH; set k 1; del k; set NEAR 1; del NEAR",
			"WATCH; rpush k 1; lpop k",
			"WATCH; set k 1; rename k other",
			"WATCH; set k 1; move k 1",
			"WATCH; set k 1 px 5; WAIT",
			"WATCH; set k 1 px 5; WAIT; SWEEP",
			"WATCH; set k 1; _clear",
			"WATCH; set k 1; del k; FILL; _clear",
			"set k 1; move k 1; WATCH; _swap 0 1; _swap 0 1",
			"set k 1; WATCH; _swap 0 1; _swap 0 1",
			"set k 1; WATCH; set k 1",
			"set k 1; WATCH; del k; FORGET",
			"set k 1 px 5; WATCH; WAIT",
			"set k 1 px 5; WAIT; WATCH; set k 1; del k",
			"set k 1 px 5; WAIT; WATCH; set k 1 px 5; WAIT",
			"hset k a b; hsetex k px 5 fields 1 f v; WATCH; WAIT; SWEEP",
		},
		execUnknown: {
			"WATCH; set k 1; del k; FORGET",
			"WATCH; set k 1; FILL; _clear",
			"WATCH; set k 1; FILL; _swap 0 1",
			"OLD; WATCH; set k 1; del k; RAISE",
		},
	} {
		for _, story := range stories {
			w := newWatchedTablet(t)
			w.run(story)
			w.mustAnswer(story, want)
		}
	}
}

// The writes of many clients share a log entry, whose deletions are not stored before its end.
func TestExecSeesTheDeletionsOfItsOwnEntry(t *testing.T) {
	w := newWatchedTablet(t)
	w.run("WATCH")
	replies := w.apply(w.entry(commandOf("set k 1"), commandOf("del k"), request.NewCommand(w.exec.Encode(true)...))).Replies
	if string(replies[2]) != execNull {
		t.Errorf("EXEC answers %q", replies[2])
	}
}

// On the only replica, damage to the remembered deletions neither stops DEL nor hides a change.
func TestDamagedDeletionsAreForgotten(t *testing.T) {
	w := newWatchedTablet(t)
	w.run("WATCH; set k 1; del k; set other 1")
	w.flush()
	if _, err := w.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: hintPrefix(0, storedDeletions), Value: []byte("damage")}}}, false); err != nil {
		t.Fatal(err)
	}
	e := w.entry(commandOf("del other"))
	w.index++
	if r, err := w.applier.Apply(w.index, &e, true); err != nil || string(r.Replies[0]) != ":1\r\n" || r.Corrupt != 1 {
		t.Fatalf("DEL: %+v, %v", r, err)
	}
	w.mustAnswer("the damage", execUnknown)
	w.run("WATCH; set NEAR 1; del NEAR")
	w.mustAnswer("another WATCH", execDone)
}

// A queue whose jobs begin with WATCH may never delete another key, so WATCH must work before a deletion has replaced the damaged ring.
func TestWatchWorksWithDamagedDeletions(t *testing.T) {
	w := newWatchedTablet(t)
	w.run("WATCH; set k 1; del k")
	w.flush()
	if _, err := w.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: hintPrefix(0, storedDeletions), Value: []byte("damage")}}}, false); err != nil {
		t.Fatal(err)
	}
	alone := func(c request.Command, want string) {
		e := w.entry(c)
		w.index++
		if r, err := w.applier.Apply(w.index, &e, true); err != nil || string(r.Replies[0]) != want || r.Corrupt != 1 {
			t.Fatalf("%s: %+v, %v", c.Args[0], r, err)
		}
	}
	alone(request.NewCommand(w.exec.Encode(true)...), execUnknown)
	r := ReadContext{State: w.store, Sizes: &w.state.Sizes, Format: w.state.Format()}
	replies, _ := w.machine.Read(&r, []request.Command{words("_watch", "k")}, nil)
	if replies[0][0] == '-' || r.Corruption == nil {
		t.Fatalf("WATCH answers %q, and reports the damage %v", replies[0], r.Corruption)
	}
	w.run("WATCH")
	w.mustAnswer("no change", execDone)
	w.run("set k 1")
	alone(commandOf("del k"), ":1\r\n")
	w.mustAnswer("a deletion", execUnknown)
}

// The upper half of a split must not take the damaged deletions of the only replica for none. EXEC would then miss a change.
func TestASplitForgetsDamagedDeletions(t *testing.T) {
	const upper = slot.Count / 2
	w := newWatchedTablet(t)
	w.run("set k 1; del k")
	w.flush()
	if _, err := w.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: hintPrefix(0, storedDeletions), Value: []byte("damage")}}}, false); err != nil {
		t.Fatal(err)
	}
	w.applier.context.OnlyReplica = true
	w.applier.copyMarks(0, upper)
	w.flush()
	if ring, err := deletions.Open(&w.applier.tx, hintPrefix(upper, storedDeletions)); err != nil || ring.Remembers(0) {
		t.Errorf("the upper half claims to know all its %d deletions, or cannot read them: %v", ring.Count(), err)
	}
}

// A recovery may lose deletions that a WATCH has counted. Its EXEC must not trust the ring then, and a later one may.
func TestARecoveryForgetsDeletions(t *testing.T) {
	w := newWatchedTablet(t)
	w.run("set NEAR 1; del NEAR; WATCH")
	w.flush()
	if _, err := w.store.Apply(&kv.Write{State: w.applier.state.ForgetDeletions(w.applier.context.Index)}, false); err != nil {
		t.Fatal(err)
	}
	w.run("set NEAR 1; del NEAR")
	w.mustAnswer("a recovery", execUnknown)
	w.run("WATCH; set NEAR 1; del NEAR")
	w.mustAnswer("another WATCH", execDone)
}
