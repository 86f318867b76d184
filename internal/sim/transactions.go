package sim

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/serving/watching"
	"github.com/quorddb/quord/internal/sim/serial"
)

// Transactions are clients that share keys in several tablets, and use them in commands, transactions and scripts. Package serial
// draws the operations and checks that they are strictly serializable.
type Transactions struct {
	History *serial.History
	// Watches counts the replies to EXEC that the watchers have checked.
	Watches int
	// Divided and Central are the most commands that one process was seen to commit in each kind of batch.
	Divided, Central uint64

	w       *World
	think   time.Duration
	stopped bool
	busy    int           // clients that wait for a reply
	settled time.Duration // an operation that begins later must not fail; 0 while there are faults
	// watchedKeys is the number of keys that the watchers may have left.
	watchedKeys int
}

// Transactions starts clients, and as many watchers. Each client pauses for think between two operations, on average.
func (w *World) Transactions(clients int, think time.Duration) *Transactions {
	t := &Transactions{History: serial.New("t"), w: w, think: think}
	for i := range clients {
		t.pause(w.generator("transactions of client %d", i))
		(&watcher{t: t, name: i, chance: w.generator("watcher %d", i)}).begin()
	}
	return t
}

func (t *Transactions) pause(chance *rand.Rand) {
	t.w.after(between(chance, 0, 2*t.think), func() {
		if t.stopped {
			return
		}
		m := t.w.serving(chance)
		if m == nil {
			t.pause(chance)
			return
		}
		if t.History.Done%8 == 0 {
			t.countBatches(m)
		}
		rules := m.proc.core.Rules()
		t.execute(m, t.History.Begin(chance, rules.Coordinator && !rules.Divide, t.w.now), func() { t.pause(chance) })
	})
}

// countBatches updates Divided and Central. A process takes its counts with it, so they are read again and again.
func (t *Transactions) countBatches(m *Machine) {
	s := m.Core().Metrics().Coordinator
	t.Divided, t.Central = max(t.Divided, s.Divided), max(t.Central, s.Commands-s.Divided)
}

// execute sends an operation to a machine, records its outcome, and calls then.
func (t *Transactions) execute(m *Machine, o *serial.Op, then func()) {
	t.busy++
	begun := t.w.now
	end := func(replies []string) {
		if !t.judge(o, replies) && t.settled > 0 && begun >= t.settled {
			t.w.violate("an operation fails after the cluster has settled: %v: %.200q", o, replies)
		}
		t.busy--
		then()
	}
	if o.Watch == nil {
		t.w.sendPipeline(m, [][]string{asOneCommand(o.Commands)}, end)
		return
	}
	m.watch(o.Watch, func(watched *watching.Keys, failure []string) {
		if watched == nil || m.proc == nil {
			end(failure)
			return
		}
		var reads [][]string
		for _, key := range o.Watch {
			reads = append(reads, []string{"GET", key})
		}
		t.w.sendPipeline(m, reads, func(replies []string) {
			var values []string
			for i, reply := range replies {
				if reply[0] == '-' {
					end(replies[:i+1])
					return
				}
				v, _, _ := resp.Parse([]byte(reply)) // the plan has built it
				values = append(values, serial.Text(v))
			}
			if replies == nil || m.proc == nil || m.proc.core.Slots() == nil {
				end(nil)
				return
			}
			o.Watched(values)
			t.w.awaitReplies(m.planExec(o.Commands, watched), o.Commands, end)
		})
	})
}

// watch executes WATCH in database 0. After a failure it calls then with nil, and with the error reply unless the process has ended.
func (m *Machine) watch(keys []string, then func(watched *watching.Keys, failure []string)) {
	var watched watching.Keys
	var err error
	m.execute(func(c *fanout.Client) { err = watched.Add(c, toBytes(keys), func([]byte) error { return nil }) }, func(ended bool) {
		switch {
		case !ended:
			then(nil, nil)
		case err != nil:
			then(nil, []string{string(resp.AppendError(nil, err.Error()))})
		default:
			then(&watched, nil)
		}
	})
}

// asOneCommand returns the only command, or the internal command for those between MULTI and EXEC.
func asOneCommand(commands [][]string) (args []string) {
	if len(commands) == 1 {
		return commands[0]
	}
	tx, write := eval.Transaction{}, false
	for _, words := range commands[1 : len(commands)-1] {
		cmd := Command(words...)
		tx.Commands, write = append(tx.Commands, eval.Command{Args: cmd.Args}), write || cmd.Spec.IsWrite()
	}
	for _, word := range tx.Encode(write) {
		args = append(args, string(word))
	}
	return args
}

// sendPipeline executes a pipeline, and calls then with its replies, or with nil if the process has ended.
func (w *World) sendPipeline(m *Machine, commands [][]string, then func(replies []string)) {
	w.awaitReplies(m.Plan(commands), commands, then)
}

// awaitReplies is like sendPipeline for commands that are planned.
func (w *World) awaitReplies(q *Pipeline, commands [][]string, then func(replies []string)) {
	q.sendDrawn()
	var await func()
	await = func() {
		switch p := q.p; {
		case q.Over():
			for i, reply := range q.Replies {
				if !q.plan.Rules().Coordinator && strings.HasPrefix(reply, "-CROSSSLOT") {
					q.Replies[i] = "-TRYAGAIN in format 2\r\n"
				}
			}
			then(q.Replies)
		case !p.paused && w.now-max(q.stepped, p.woke) > w.replyTimeout():
			w.violate("a command has no end after %v: %.200q at %s", w.replyTimeout(), commands[0], p.m.Name())
		default:
			w.after(min(max((w.now-q.stepped)/4, ms/4), 20*ms), await) // the history needs the time of the reply
		}
	}
	w.after(0, await)
}

// judge records the last of the replies, and reports whether it is a result.
func (t *Transactions) judge(o *serial.Op, replies []string) bool {
	if replies == nil {
		t.History.Lost(o)
		return false
	}
	switch reply := replies[len(replies)-1]; {
	case pipeline.Repeatable([]byte(reply)), strings.HasPrefix(reply, "-OOM"):
		t.History.Refused(o)
	case strings.HasPrefix(reply, "-UNCERTAIN"):
		t.History.Lost(o)
	case reply[0] == '-':
		t.w.violate("%v: the reply is %s", o, say(reply))
	default:
		v, _, _ := resp.Parse([]byte(reply)) // a malformed reply fits with nothing
		t.History.Answered(o, serial.Text(v), t.w.now)
		return true
	}
	return false
}

// Settled makes it a violation if an operation fails that begins from now on.
func (t *Transactions) Settled() { t.settled = t.w.now }

// Check stops the clients, reads all their keys, and checks the history. A wrong one is a violation. The cluster has to be settled.
func (t *Transactions) Check() {
	w := t.w
	t.stopped = true
	if t.settled == 0 {
		t.Settled()
	}
	idle := func() bool { return t.busy == 0 }
	w.Until(4*w.replyTimeout(), idle)
	var audit func(group int)
	audit = func(group int) {
		if group < t.History.Groups() {
			t.execute(w.serving(w.generator("audit %d", group)), t.History.Audit(group, w.now), func() { audit(group + 1) })
		}
	}
	audit(0)
	if !w.Until(5*time.Minute, idle) && len(w.violations) == 0 {
		w.violate("clients with transactions still wait for an answer")
	}
	if err := t.History.Check(); err != nil {
		w.violate("%v", err)
	}
}
