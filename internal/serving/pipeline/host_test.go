package pipeline

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// cluster is a Host with all keys in memory. Each tablet has its own scripts.
type cluster struct {
	plan      *Plan
	conn      Connection
	rules     Rules
	spreads   bool
	now       time.Duration
	more      bool              // the client has sent further commands
	following []request.Command // those of them that the host can see
	backlog   bool              // the host has not caught up with the client
	slots     *slot.Map
	view      memview.View
	scripts   map[uint32]map[script.Digest][]byte
	uses      Uses
	floors    Floors
	verdicts  Verdicts
	started   []*request.Request
	effects   []string
	sent      []string // a line for each step, with its requests

	single bool       // a request ends with the reply to its first command
	chance *rand.Rand // if not nil, requests end in any order, and with replies to some commands only
	// before, if not nil, is called before each request, and may end it with a failure.
	before func(q *request.Request) *request.Failure
	// after, if not nil, is called after each command that was executed.
	after func(cmd request.Command)
}

// splitAndLoseScripts does both at random before requests. It splits no tablet while the returned count of splits is three.
func (c *cluster) splitAndLoseScripts(r *rand.Rand) (splits *int) {
	splits = new(int)
	c.before = func(q *request.Request) *request.Failure {
		if _, upper := c.slots.Range(q.Tablet).Halves(); *splits < 3 && !upper.Empty() && r.IntN(6) == 0 {
			c.slots = c.slots.Split(q.Tablet)
			*splits++
		}
		if r.IntN(20) == 0 {
			clear(c.scripts)
		}
		return nil
	}
	return splits
}

func newCluster(tablets int) *cluster {
	c := &cluster{slots: slot.Uniform(tablets), view: memview.View{Time: 1}, scripts: map[uint32]map[script.Digest][]byte{}}
	c.plan = New(c)
	return c
}

func (c *cluster) Ended(*request.Request)       {}
func (c *cluster) Now() time.Duration           { return c.now }
func (c *cluster) Rules() Rules                 { return c.rules }
func (c *cluster) Spreads() bool                { return c.spreads }
func (c *cluster) Floors() *Floors              { return &c.floors }
func (c *cluster) Verdicts() *Verdicts          { return &c.verdicts }
func (c *cluster) Start(q *request.Request)     { c.started = append(c.started, q) }
func (c *cluster) More() bool                   { return c.more }
func (c *cluster) Slots() *slot.Map             { return c.slots }
func (c *cluster) CountUse(d script.Digest) int { return c.uses.Count(d) }
func (c *cluster) Effect(words [][]byte)        { c.effects = append(c.effects, fmt.Sprintf("%s", words)) }

func (c *cluster) Following() iter.Seq[request.Command] { return slices.Values(c.following) }

func (c *cluster) Hold(q *request.Request) int {
	if c.chance != nil && !q.Write {
		return c.chance.IntN(len(q.Replies) + 1)
	}
	return len(q.Replies)
}

// key returns a key in the tablet with the given position. It begins with name.
func (c *cluster) key(name string, position int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(name, i); c.slots.At(position).Contains(slot.Of([]byte(key))) {
			return key
		}
	}
}

// timeout is the default of the node.
const timeout = 4 * time.Second

// serve ends a request as its tablet would.
func (c *cluster) serve(q *request.Request) {
	if c.now >= q.Deadline {
		q.Failure = &request.Failure{Outcome: request.Busy, Message: "late"}
		return
	}
	if c.before != nil {
		if q.Failure = c.before(q); q.Failure != nil {
			return
		}
	}
	elsewhere := func(key []byte) bool { return !q.Coordinated && !q.Spread && c.slots.TabletOf(0, key) != q.Tablet }
	if !q.Coordinated && Outdated(c.slots, q) && slices.ContainsFunc(q.Commands, func(cmd request.Command) bool {
		return cmd.ConcernsAllKeys() || !cmd.EachKey(func(_ uint8, key []byte) bool { return !elsewhere(key) })
	}) {
		q.Failure = &request.Failure{Outcome: request.Moved, Message: "split"}
		return
	}
	v := &c.view
	v.Elsewhere, v.Scripts = elsewhere, c.scripts[q.Tablet]
	if q.Coordinated {
		v.Elsewhere = nil
	}
	defer func() { c.scripts[q.Tablet] = v.Scripts }()
	for i, cmd := range q.Commands {
		if enclosed := q.Write && !q.Coordinated && isRead(cmd); enclosed != (cmd.Enclosed > 0) || enclosed && (i == 0 && !c.rules.Edges || i+int(cmd.Enclosed) != len(q.Commands)) {
			panic(fmt.Sprintf("command %d of %d, %s, has Enclosed %d", i, len(q.Commands), cmd.Args, cmd.Enclosed))
		}
		if cmd.Enclosed > 0 && (string(cmd.Args[1]) == "long" || c.chance != nil && c.chance.IntN(8) == 0) {
			q.Replies = append(q.Replies, slices.Repeat([][]byte{[]byte(request.Skipped)}, int(cmd.Enclosed))...)
			return
		}
		v.Missing, v.Emitted = nil, nil
		undo := v.Savepoint()
		v.Select(cmd.Database)
		reply := command.Execute(v, &cmd, nil)
		if v.Missing != nil {
			undo()
			q.Replies = append(q.Replies, command.AppendMissing(nil, *v.Missing))
			return
		}
		q.Replies = append(q.Replies, append(v.Emitted, reply...))
		if c.after != nil {
			c.after(cmd)
		}
		if c.single || c.chance != nil && c.chance.IntN(4) == 0 {
			return
		}
	}
}

// parse returns the command with the words of a line. A tilde stands for a space within a word, and & joins the commands of a transaction.
func parse(line string) request.Command {
	if strings.Contains(line, " & ") {
		return parseTransaction(line)
	}
	var args [][]byte
	for word := range strings.FieldsSeq(line) {
		args = append(args, []byte(strings.ReplaceAll(word, "~", " ")))
	}
	return request.NewCommand(args...)
}

func parseTransaction(line string) request.Command {
	var t eval.Transaction
	write, database := false, uint8(0)
	for text := range strings.SplitSeq(line, " & ") {
		switch cmd := parse(text); cmd.Spec.Name {
		case "select":
			database = cmd.Args[1][0] - '0'
		case "watch":
			t.Watched = append(t.Watched, eval.WatchedKey{Key: cmd.Args[1]})
		default:
			t.Commands, write = append(t.Commands, eval.Command{Args: cmd.Args, Database: database}), write || cmd.Spec.IsWrite()
		}
	}
	return request.NewCommand(t.Encode(write)...)
}

// run executes commands together, and returns their replies, each in one line.
func (c *cluster) run(lines ...string) []string {
	p := c.plan
	p.Begin(c.slots, &c.conn)
	calls := make([]Call, len(lines))
	for i, line := range lines {
		var ok bool
		cmd := parse(line)
		if cmd.Spec.Flags&eval.Nested != 0 {
			tablet, one := TabletOf(c.slots, cmd)
			if !one {
				tablet = Several
			}
			calls[i] = p.AddTo(tablet, cmd, len(line), Options{})
		} else if calls[i], ok = p.Add(&cmd, len(line), Options{}); !ok {
			calls[i] = -1
		}
	}
	c.sent = nil
	if c.chance != nil && c.chance.IntN(4) == 0 { // like a host without memory for replies
		for _, call := range calls {
			for call >= 0 && p.Due(call) != nil {
				c.step([]*Run{p.Due(call)})
			}
		}
	}
	for runs := p.Next(); len(runs) > 0; runs = p.Next() {
		c.step(runs)
	}
	replies := make([]string, len(lines))
	for i, call := range calls {
		replies[i] = "-" + CrossSlot
		if call >= 0 {
			replies[i] = strings.Join(strings.Fields(string(p.AppendReply(nil, call))), " ")
		}
	}
	p.End(!c.backlog)
	p.Clear(nil)
	return replies
}

// step sends the requests of runs together.
func (c *cluster) step(runs []*Run) {
	if c.chance != nil {
		c.chance.Shuffle(len(runs), func(i, j int) { runs[i], runs[j] = runs[j], runs[i] })
	}
	var shown []string
	begun, ended := c.now, c.now
	for _, r := range runs {
		q := r.Request()
		position, _ := c.slots.Index(q.Tablet)
		text := fmt.Sprintf("%d:", position)
		if q.Coordinated {
			text = "C:"
		}
		for _, cmd := range q.Commands {
			text += " " + cmd.Spec.Name
		}
		shown = append(shown, text)
		if q.Deadline == 0 {
			q.Deadline = begun + timeout
		}
		c.now = begun
		c.serve(q)
		ended = max(ended, c.now)
	}
	c.now = ended
	for _, r := range runs {
		c.plan.Ended(r)
	}
	c.sent = append(c.sent, strings.Join(shown, ", "))
}

func want(t *testing.T, what string, got []string, wanted ...string) {
	t.Helper()
	if !slices.Equal(got, wanted) {
		t.Errorf("%s: %q, want %q", what, got, wanted)
	}
}
