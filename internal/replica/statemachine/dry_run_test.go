package statemachine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/txn"
)

// dryPart is a tablet whose writes may have a dry run.
type dryPart struct {
	*part
	dry  DryRun
	now  int64
	full bool
}

func newDryPart(t *testing.T, history bool) *dryPart {
	p := &dryPart{part: newPart(t), now: someTime}
	p.state.slots = slot.All
	p.applier.Notify, p.applier.Leads, p.applier.Lookups = ^eval.EventClasses(0), true, new(Lookups)
	if history {
		p.apply(Entry{Kind: SetHistory, Commands: []request.Command{request.NewCommand(backlog.Settings{ID: 1, Millis: 1 << 40, Bytes: backlog.MaxBytes}.Append(nil))}})
		p.flush()
	}
	return p
}

func (p *dryPart) entry(commands []request.Command) Entry {
	n := p.index + 1
	return Entry{Kind: Write, ID: RequestID{Boot: 1, Number: n, Low: n}, Time: p.now, Seed: n, MaxValue: 1 << 20, Full: p.full, Commands: commands}
}

func (p *dryPart) run(commands ...request.Command) DryResult {
	e := p.entry(commands)
	return p.dry.Run(p.applier, p.index+1, &e)
}

func (p *dryPart) log(commands ...request.Command) Result {
	defer p.flush()
	return p.apply(p.entry(commands))
}

// data returns the stored pairs without the results of writes, and the state without these results and its times.
func (p *dryPart) data() (pairs [][]byte, s State) {
	for _, r := range p.machine.Ranges() {
		if err := p.store.Scan(r[0], r[1], func(key, value []byte) bool {
			pairs = append(pairs, bytes.Clone(key), bytes.Clone(value))
			return true
		}); err != nil {
			p.t.Fatal(err)
		}
	}
	s = *p.state
	s.Time, s.CrossSlot, s.Changes, s.dedup = 0, 0, 0, dedupTable{}
	return pairs, s
}

// One tablet applies every write, and the other one only those that its dry run gives up. Both give the same replies, events and counts,
// and end with the same data.
func TestDryRunsAreLikeEntries(t *testing.T) {
	for i, group := range gen.Groups() {
		for seed := range uint64(short.Choose(2, 4)) {
			logged, tried := newDryPart(t, seed%2 == 1), newDryPart(t, seed%2 == 1)
			s := gen.New(gen.Config{Seed: seed, Now: someTime, Group: group, Large: seed%2 == uint64(i%2), MaxValue: 1 << 20})
			random, answered := rand.New(rand.NewPCG(seed, 0)), 0
			for range short.Choose(200, 700) {
				commands := drawMixed(s, random)
				logged.now += random.Int64N(2) << random.IntN(16)
				tried.now = logged.now
				want, got := logged.log(commands...), Result{Outcome: request.Done}
				if r := tried.run(commands...); r.Replies != nil {
					got.Replies = r.Replies
					tried.index++
					answered++
				} else {
					got = tried.log(commands...)
				}
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("group %q, seed %d: a dry run has changed the result of %.200s: %.200q and %v, want %.200q and %v",
						group, seed, gen.Format(commands[0].Args), got.Replies, got.Events, want.Replies, want.Events)
				}
			}
			got, gotState := tried.data()
			want, wantState := logged.data()
			if !slices.EqualFunc(got, want, bytes.Equal) || !reflect.DeepEqual(gotState, wantState) {
				t.Errorf("group %q, seed %d: dry runs have changed the data", group, seed)
			}
			if answered < 10 {
				t.Errorf("group %q, seed %d: only %d writes have changed nothing", group, seed, answered)
			}
		}
	}
}

// drawMixed returns the commands of a write: one or two of a sequence, each perhaps in a script or a transaction.
func drawMixed(s *gen.Sequence, random *rand.Rand) (commands []request.Command) {
	for len(commands) == 0 || len(commands) == 1 && random.IntN(4) == 0 {
		args := s.Next()
		spec, _ := command.Check(args, nil)
		switch form := random.IntN(6); {
		case spec == nil || spec.Eval == nil:
		case form == 0 && len(args) < 1000:
			commands = append(commands, request.NewCommand(append(words("EVAL", "return redis.pcall(unpack(ARGV))", "0").Args, args...)...))
		case form == 1:
			exec := eval.Transaction{Commands: []eval.Command{{Args: args}}}
			commands = append(commands, request.NewCommand(exec.Encode(true)...))
		case spec.IsWrite():
			commands = append(commands, request.NewCommand(args...))
		}
	}
	return commands
}

// known returns a call of a script that the tablet has stored.
func (p *dryPart) known(text string) request.Command {
	p.log(words("_loadscript", text))
	return words("EVALSHA", script.DigestOf([]byte(text)).String(), "0")
}

// A dry run answers polls, and leaves everything else to the log, also where no value would differ.
func TestWhatNeedsTheLog(t *testing.T) {
	p := newDryPart(t, false)
	p.state.layout = &slot.Layout{Writable: []slot.Writable{{Keyspace: slot.Keyspace{Prefix: "cart:"}, Phase: slot.Open}}}
	p.resume()
	p.applier.Notify = ^eval.EventClasses(0)
	for _, line := range []string{
		"SET lock me", "SET cart:1 v", "ZADD due 500 job", "RPUSH old job", "PEXPIRE old 5", "HSET h f v g v", "HPEXPIRE h 5 FIELDS 1 f", "XGROUP CREATE s g $ MKSTREAM",
	} {
		p.log(commandOf(line))
	}
	p.log(words("EVAL", "return 1", "0"))
	const poll = "local j = redis.call('zrangebyscore', 'due', 0, %d) if j[1] then redis.call('zrem', 'due', j[1]) end return j[1]"
	cases := []struct {
		what    string
		command request.Command
		reply   string // empty if it needs the log
	}{
		{"a pop of nothing", commandOf("RPOP jobs"), "_\r\n"},
		{"a lock that is taken", commandOf("SET lock you NX PX 100"), "_\r\n"},
		{"a deletion of nothing", commandOf("DEL a b"), ":0\r\n"},
		{"no due job", p.known(fmt.Sprintf(poll, 499)), "_\r\n"},
		{"a transaction of polls", transaction("RPOP jobs", "SREM s2 m"), "*2\r\n_\r\n:0\r\n"},
		{"a due job", p.known(fmt.Sprintf(poll, 500)), ""},
		{"an equal value", commandOf("SET lock me XX"), ""},
		{"a message", p.known("return redis.call('publish', 'c', 'm')"), ""},
		{"a line for the log", p.known("redis.log(redis.LOG_WARNING, 'line')"), ""},
		{"an answer to TIME", p.known("return redis.call('time')"), ""},
		{"an expired key", commandOf("RPOP old"), ""},
		{"an expired key in a script", p.known("return redis.pcall('exists', 'old')"), ""},
		{"an expired key in a scan", p.known("return redis.call('keys', '*')"), ""},
		{"an expired key in a scan of one type", p.known("return redis.call('scan', 0, 'type', 'list')"), ""},
		{"an expired field", p.known("return redis.call('hget', 'h', 'f')"), ""},
		{"a new script", words("EVAL", "return 2", "0"), ""},
		{"a script that is used again", words("EVALSHA", script.DigestOf([]byte("return 1")).String(), "0"), ""},
		{"an unknown script", words("EVALSHA", strings.Repeat("0", 40), "0"), ""},
		{"a new consumer", commandOf("XREADGROUP GROUP g c STREAMS s >"), ""},
		{"an always-writable key", commandOf("SETNX cart:1 w"), ""},
		{"an always-writable key in a script", p.known("return redis.call('get', 'cart:2')"), ""},
	}
	p.now += 5
	before, state := p.data()
	for _, c := range cases {
		if got := string(bytes.Join(p.run(c.command).Replies, nil)); got != c.reply {
			t.Errorf("%s: the dry run answers %q, want %q", c.what, got, c.reply)
		}
	}
	if r := p.run(commandOf("RPOP jobs"), commandOf("INCR n"), commandOf("RPOP jobs")); r.Replies != nil || r.Last != 1 {
		t.Errorf("a change among polls: the dry run answers %q, and ends at command %d", r.Replies, r.Last)
	}
	if after, stateAfter := p.data(); !slices.EqualFunc(before, after, bytes.Equal) || !reflect.DeepEqual(state, stateAfter) {
		t.Error("dry runs have changed the data")
	}

	undeclared := p.known("return redis.call('rpop', 'jobs')")
	p.state.batch.locks = txn.NewLocks(&txn.Prepare{Checks: []txn.Check{{Key: txn.Key{Name: "jobs"}}}}, 1)
	if r := p.run(commandOf("RPOP other"), undeclared); r.Replies != nil {
		t.Errorf("a locked key: the dry run answers %q", r.Replies)
	}
}

// A write that would be refused is refused with the same error, although it would change nothing.
func TestDryRunsRefuseLikeEntries(t *testing.T) {
	p := newDryPart(t, false)
	p.log(commandOf("SET lock me"))
	takes := p.known("return redis.call('setnx', 'lock', 'you')")
	refused := func(word string, c request.Command) {
		t.Helper()
		got, want := p.run(c).Replies, p.log(c).Replies
		if !reflect.DeepEqual(got, want) || !bytes.HasPrefix(want[0], []byte(word)) {
			t.Errorf("%s: the dry run answers %q, and the log %q", word, got, want)
		}
	}
	p.full = true
	refused("-OOM", takes)
	p.full, p.state.role = false, role.Standby(1)
	refused("-READONLY", takes)
	refused("-READONLY", commandOf("RPOP jobs"))
}

// A long script is not run twice in full, and neither are many short ones.
func TestADryRunIsShort(t *testing.T) {
	p := newDryPart(t, false)
	p.log(words("_loadscript", "for i = 1, 5000 do end"))
	brief := "EVALSHA " + script.DigestOf([]byte("for i = 1, 5000 do end")).String() + " 0"
	if p.run(commandOf(brief)).Replies == nil {
		t.Fatal("a short script needs the log")
	}
	for what, c := range map[string]request.Command{
		"a loop":       p.known("for i = 1, 1e7 do end"),
		"many calls":   p.known("for i = 1, 1e5 do redis.call('get', 'k') end"),
		"much memory":  p.known("return #string.rep('x', 1e7)"),
		"many scripts": transaction(slices.Repeat([]string{brief}, 500)...),
	} {
		if r := p.run(c); r.Replies != nil || r.Work > 2*dryWork {
			t.Errorf("%s: the dry run goes on for the work of %d ns, and answers %.20q", what, r.Work, r.Replies)
		}
	}
}

// Each further command gives a dry run more room, but only up to maxDryWork: the node serves no other request meanwhile.
func TestALongPipelineOfPollsIsBounded(t *testing.T) {
	p := newDryPart(t, false)
	p.log(commandOf("SET lock me"))
	for _, poll := range []request.Command{commandOf("SET lock you NX"), p.known("return redis.call('setnx', 'lock', 'you')")} {
		each := p.run(poll, poll).Work - p.run(poll).Work
		if each <= 0 || each >= dryWorkEach {
			t.Fatalf("%s has the work of %d ns: the test proves nothing", poll.Args[0], each)
		}
		polls := func(percent int) []request.Command {
			return slices.Repeat([]request.Command{poll}, maxDryWork/each*percent/100)
		}
		if below := polls(90); len(p.run(below...).Replies) != len(below) {
			t.Errorf("%d times %s are below the bound, and need the log", len(below), poll.Args[0])
		}
		if r := p.run(polls(110)...); r.Replies != nil || r.Work > maxDryWork+each {
			t.Errorf("%s beyond the bound: the dry run goes on for the work of %d ns, and has %d replies", poll.Args[0], r.Work, len(r.Replies))
		}
	}
}

// The limit of a user's work also holds for writes that change nothing.
func TestADryRunNotesItsWork(t *testing.T) {
	p := newDryPart(t, false)
	p.applier.long = new(LongValues)
	log, costly := &p.applier.long.Work, p.known("for i = 1, 3e4 do end")
	before := log.Count()
	r := p.run(costly)
	if r.Replies == nil || r.Work < worklog.Least {
		t.Fatalf("the dry run has the work of %d ns, and answers %q: the test proves nothing", r.Work, r.Replies)
	}
	dry := log.AppendSince(nil, before).Find(&costly, nil)
	before = log.Count()
	p.log(costly)
	if logged := log.AppendSince(nil, before).Find(&costly, nil); dry == 0 || dry != logged {
		t.Errorf("a dry run notes the work of %d ns, and an entry %d", dry, logged)
	}
}

// A write counts once for LFU and as a hit, whether a dry run answers it or gives up.
func TestADryRunCountsOnce(t *testing.T) {
	var tracker eviction.Tracker
	tracker.Configure(eviction.Settings{Policy: eviction.Policy{Order: eviction.LeastFrequent}}, someTime) // every access counts
	p := newDryPart(t, false)
	p.applier.Accesses = tracker.Accesses()
	p.log(commandOf("SET lock me"))
	uses := func() string {
		r := ReadContext{State: p.store, Time: someTime, Accesses: tracker.Accesses()}
		replies, _ := p.machine.Read(&r, []request.Command{commandOf("OBJECT FREQ lock")}, nil)
		return fmt.Sprintf("%q %+v", replies[0], p.applier.Lookups.OfWrites())
	}
	p.run(commandOf("SET lock you NX GET"))
	const once = `":6\r\n" {Found:1 Missed:0}`
	if got := uses(); got != once {
		t.Errorf("a dry run that answers is counted as %s, want %s", got, once)
	}
	p.run(commandOf("SET lock you NX GET"), commandOf("GETDEL lock"))
	if got := uses(); got != once {
		t.Errorf("a dry run that gives up is counted: %s, want %s", got, once)
	}
}
