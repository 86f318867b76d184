package sim

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/serving/watching"
)

// Pipeline is a sequence of commands on any keys that a client sends to one process together. It executes them with the
// plan of the server's sessions.
type Pipeline struct {
	// Replies has the reply to each command, when the pipeline has ended.
	Replies []string
	// Redirected counts the requests that ended because of a split, Supplied those for the text of a script, and Divided
	// the commands with keys in several tablets.
	Redirected, Supplied, Divided int
	// Enclosed counts the reads that a log entry has answered, and Skipped the requests with one that was too long for that.
	Enclosed, Skipped int
	// Rounds counts how often requests were sent together.
	Rounds int

	p        *Process
	plan     *pipeline.Plan
	conn     pipeline.Connection
	calls    []pipeline.Call // -1 for a command that the plan has refused
	sent     []*pipeline.Run
	open     int           // requests without an end
	stepped  time.Duration // when the latest requests were sent
	homeless bool          // a request for the text of a script has failed
	urgent   bool          // the writes pass the queues
}

// Plan groups commands by the tablets that the machine's node knows now. They concern database 0. SCRIPT LOAD is sent to
// the home of the script.
func (m *Machine) Plan(commands [][]string) *Pipeline { return m.PlanAttempt(0, commands) }

// PlanAttempt is like Plan for a connection whose writes belong to an attempt.
func (m *Machine) PlanAttempt(attempt uint32, commands [][]string) *Pipeline {
	q := m.newPipeline(attempt)
	slots := q.Slots()
	for _, args := range commands {
		line := strings.Join(args, " ")
		m.w.note('P', m.index, len(args), []byte(line))
		cmd := Command(args...)
		cmd.Database = 0
		if args[0] == "SCRIPT" {
			text := cmd.Args[len(args)-1]
			q.calls = append(q.calls, q.plan.AddTo(pipeline.Home(slots, script.DigestOf(text)), pipeline.LoadScript(text), len(line), pipeline.Options{}))
			continue
		}
		if cmd.Spec.Flags&eval.Nested != 0 {
			tablet, one := pipeline.TabletOf(slots, cmd)
			if !one {
				tablet = pipeline.Several
			}
			q.calls = append(q.calls, q.plan.AddTo(tablet, cmd, len(line), pipeline.Options{}))
			continue
		}
		call, ok := q.plan.Add(&cmd, len(line), pipeline.Options{})
		if !ok {
			call = -1
		} else if q.plan.Divided(call) {
			q.Divided++
		}
		q.calls = append(q.calls, call)
	}
	return q
}

// planExec plans the EXEC of a transaction in database 0. commands are those from MULTI to EXEC.
func (m *Machine) planExec(commands [][]string, watched *watching.Keys) *Pipeline {
	q := m.newPipeline(0)
	exec, size := watching.NewExec(q.Slots(), len(commands)), 0
	for _, args := range commands[1 : len(commands)-1] {
		line, cmd := strings.Join(args, " "), Command(args...)
		m.w.note('P', m.index, len(args), []byte(line))
		exec.Add(cmd.Spec, 0, cmd.Args)
		size += len(line)
	}
	exec.Watch(watched, q.Slots().Layout())
	q.calls = []pipeline.Call{-1}
	if exec.Tablet() != pipeline.Several || q.plan.Rules().Coordinator {
		q.calls[0] = q.plan.AddTransaction(exec.Tablet(), request.NewCommand(exec.Args()...), exec.Content.Commands, size, pipeline.Options{})
	}
	return q
}

func (m *Machine) newPipeline(attempt uint32) *Pipeline {
	q := &Pipeline{p: m.proc, conn: pipeline.Connection{Attempt: attempt}}
	q.plan = pipeline.New(q)
	q.plan.Begin(q.Slots(), &q.conn)
	return q
}

// Send begins to execute the commands.
func (q *Pipeline) Send() {
	q.stepped = q.p.w.now
	q.p.post(q.step)
}

// sendDrawn is Send for the clients of drawn worlds. Every third of their pipelines is urgent, as in a session after a long wait.
func (q *Pipeline) sendDrawn() {
	q.p.w.pipelines++
	q.urgent = q.p.w.pipelines%3 == 0
	q.Send()
}

// Over reports whether the pipeline has its replies, or its process has ended.
func (q *Pipeline) Over() bool { return q.Replies != nil || q.p.m.proc != q.p }

// step passes the ended requests to the plan, and sends the next ones.
func (q *Pipeline) step() {
	for _, r := range q.sent {
		q.plan.Ended(r)
	}
	q.sent, q.stepped = append(q.sent[:0], q.plan.Next()...), q.p.w.now
	if len(q.sent) == 0 {
		q.end()
		return
	}
	q.open = len(q.sent)
	q.Rounds++
	var submit []*request.Request
	for _, r := range q.sent {
		if r.Supplies() {
			q.Supplied++
		}
		if !r.Writes() {
			if req := r.Offer(); q.p.core.TryRead(q.Now(), req) {
				q.Ended(req)
				continue
			}
		}
		req := r.Request()
		req.Urgent = req.Write && q.urgent
		submit = append(submit, req)
	}
	q.p.driver.Submit(submit)
}

func (q *Pipeline) end() {
	w := q.p.w
	for _, call := range q.calls {
		reply := resp.AppendError(nil, pipeline.CrossSlot)
		if call >= 0 {
			reply = q.plan.AppendReply(nil, call)
		}
		w.note('A', q.p.m.index, len(q.Replies), reply)
		q.Replies = append(q.Replies, string(reply))
	}
}

// Ended implements request.Owner.
func (q *Pipeline) Ended(r *request.Request) {
	switch {
	case r.Failure == nil:
		executed, enclosed := r.Executed()
		q.Enclosed += enclosed
		if executed < len(r.Replies) {
			q.Skipped++
		}
	case r.Failure.Outcome == request.Moved:
		q.Redirected++
	case r.Layout == request.AnyLayout && !r.Coordinated:
		q.homeless = true
	}
	if q.open--; q.open == 0 {
		q.p.w.after(0, func() { q.p.post(q.step) }) // not during a turn
	}
}

// Slots implements pipeline.Host.
func (q *Pipeline) Slots() *slot.Map { return q.p.core.Slots() }

// Rules implements pipeline.Host.
func (q *Pipeline) Rules() pipeline.Rules { return q.p.core.Rules() }

// Spreads implements pipeline.Host.
func (q *Pipeline) Spreads() bool { return q.p.core.Spreads() }

// Floors implements pipeline.Host.
func (q *Pipeline) Floors() *pipeline.Floors { return &q.p.floors }

// Verdicts implements pipeline.Host.
func (q *Pipeline) Verdicts() *pipeline.Verdicts { return &q.p.verdicts }

// Start implements pipeline.Host.
func (q *Pipeline) Start(r *request.Request) {
	q.p.w.after(0, func() { q.p.post(func() { q.p.driver.Submit([]*request.Request{r}) }) }) // not during a turn
}

// Now implements pipeline.Host.
func (q *Pipeline) Now() time.Duration { return q.p.m.now().Mono }

// More implements pipeline.Host: the client sends nothing before it has all replies.
func (q *Pipeline) More() bool { return false }

// Following implements pipeline.Host.
func (q *Pipeline) Following() iter.Seq[request.Command] {
	return slices.Values([]request.Command(nil))
}

// Hold implements pipeline.Host: there is memory for all replies.
func (q *Pipeline) Hold(r *request.Request) int { return len(r.Replies) }

// Effect implements pipeline.Host: the scripts of the clients have none.
func (q *Pipeline) Effect(words [][]byte) { q.p.w.violate("a script has the effect %q", words) }

// CountUse implements pipeline.Host.
func (q *Pipeline) CountUse(d script.Digest) int { return q.p.scripts.Count(d) }
