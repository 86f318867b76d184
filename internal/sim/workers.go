package sim

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Workers are clients that take jobs from lists with BLPOP, and producers that add them. Each job must be taken once, and soon.
type Workers struct {
	w        *World
	database uint8
	keys     []string
	jobs     []*job
	running  []*host // the latest command of each worker
	unsure   int     // commands of workers that have ended without a clear result
	stopped  bool
	// Slowest is the longest time between the reply to the producer and that to the worker.
	Slowest time.Duration
}

type job struct {
	added   time.Duration // when the producer had the reply; 0 before
	taken   int
	perhaps bool // a worker's command ended without a clear result while the job was in the list
}

// Workers starts one worker at each of the given nodes, which wait for jobs under the key.
func (w *World) Workers(key string, nodes ...*Machine) *Workers {
	return w.workers(DatabaseOf(key), []string{key}, nodes)
}

// workers is like Workers for several keys.
func (w *World) workers(database uint8, keys []string, nodes []*Machine) *Workers {
	q := &Workers{w: w, database: database, keys: keys, running: make([]*host, len(nodes))}
	for i, n := range nodes {
		q.work(n, i, new(blocking.Taker))
	}
	return q
}

// Stop disconnects the workers.
func (q *Workers) Stop() {
	q.stopped = true
	for _, h := range q.running {
		if h != nil {
			h.disconnect()
		}
	}
}

// Add adds a job through a node. The keys take turns.
func (q *Workers) Add(n *Machine) {
	j, number := &job{}, len(q.jobs)
	q.jobs = append(q.jobs, j)
	q.send(n, func(c *Call) {
		if strings.HasPrefix(c.Reply(), ":") {
			j.added = q.w.now
		}
	}, "RPUSH", q.keys[number%len(q.keys)], strconv.Itoa(number))
}

func (q *Workers) send(n *Machine, then func(*Call), args ...string) *Call {
	cmd := Command(args...)
	cmd.Database = q.database
	return n.sendCommands(&Call{then: then}, []request.Command{cmd})
}

// work lets worker i take one job after the other, at another node if its own has stopped.
func (q *Workers) work(n *Machine, i int, taker *blocking.Taker) {
	if q.stopped {
		return
	}
	if !n.Running() || n.proc.core.Slots() == nil {
		if other := q.w.serving(q.w.generator("worker %d at %v", i, q.w.now)); other != nil {
			n = other
		}
		q.w.after(10*ms, func() { q.work(n, i, new(blocking.Taker)) })
		return
	}
	var reply []byte
	var err error
	q.running[i] = n.execute(func(c *fanout.Client) {
		c.Database = q.database
		reply, err = taker.Take(c, plainSession{}, toBytes(slices.Concat([]string{"BLPOP"}, q.keys, []string{"0"})), 0)
	}, func(ended bool) {
		switch {
		case ended && err == nil:
			q.note(reply)
			q.work(n, i, taker)
			return
		case !ended || strings.HasPrefix(err.Error(), request.Unknown.Word()):
			q.unsure++
			for _, j := range q.jobs {
				j.perhaps = j.perhaps || j.taken == 0
			}
		case !isTransient(err) && !errors.Is(err, fanout.Refusal(pipeline.CrossSlot)): // format 1 has no coordinator
			q.w.violate("BLPOP fails: %v", err)
		}
		q.w.after(10*ms, func() { q.work(n, i, taker) })
	})
}

// note records the job in a reply to BLPOP.
func (q *Workers) note(reply []byte) {
	number := -1
	if v, _, _ := resp.Parse(reply); len(v.Elems) == 2 {
		_, _ = fmt.Sscan(string(v.Elems[1].Text), &number)
	}
	if number < 0 || number >= len(q.jobs) {
		q.w.violate("a worker got %q, which is no job", reply)
		return
	}
	j := q.jobs[number]
	j.taken++
	if j.taken > 1 {
		q.w.violate("job %d was taken twice", number)
	}
	if j.added > 0 {
		q.Slowest = max(q.Slowest, q.w.now-j.added)
	}
}

// Left returns the number of jobs that were added for certain, and that no worker has or may have taken.
func (q *Workers) Left() (n int) {
	for _, j := range q.jobs {
		if j.added > 0 && j.taken == 0 && !j.perhaps {
			n++
		}
	}
	return n
}

// check requires that the lists are empty, and that each missing job has a command without a clear result. The cluster has to be settled.
func (q *Workers) check() {
	for before := math.MaxInt; q.missing() > 0 && q.missing() < before; { // far workers are slower than the producer
		before = q.missing()
		q.w.Run(2 * sec)
	}
	for _, key := range q.keys {
		c := q.send(q.w.serving(q.w.generator("the audit of the jobs")), nil, "LLEN", key)
		if q.w.Until(time.Minute, c.Over); c.Reply() != ":0\r\n" {
			q.w.violate("workers wait for %s, although LLEN answers %s", key, say(c.Reply()))
		}
	}
	if missing := q.missing(); missing > q.unsure {
		q.w.violate("%s lost, and only %s without a clear result", plural(missing, "job"), plural(q.unsure, "BLPOP"))
	}
}

// missing returns the number of jobs that were added for certain, and that no worker has got.
func (q *Workers) missing() (n int) {
	for _, j := range q.jobs {
		if j.added > 0 && j.taken == 0 {
			n++
		}
	}
	return n
}
