package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Workers are clients that take jobs from a list with BLPOP, and producers that add them. Each job must be taken once, and soon.
type Workers struct {
	w       *World
	key     string
	jobs    []*job
	stopped bool
	// Slowest is the longest time between the reply to the producer and that to the worker.
	Slowest time.Duration
}

type job struct {
	added   time.Duration // when the producer had the reply; 0 before
	unsure  bool          // the producer does not know whether the job was added
	taken   int
	perhaps bool // a worker's command ended without a clear result while the job was in the list
}

// Workers starts one worker at each of the given nodes, which wait for jobs under the key.
func (w *World) Workers(key string, nodes ...*Machine) *Workers {
	q := &Workers{w: w, key: key}
	for i, n := range nodes {
		q.await(n, i, w.now)
	}
	return q
}

// Stop ends the workers after their present command.
func (q *Workers) Stop() { q.stopped = true }

// Add adds a job through a node.
func (q *Workers) Add(n *Machine) {
	j := &job{}
	number := len(q.jobs)
	q.jobs = append(q.jobs, j)
	n.AskAll(func(c *Call) {
		if c.OK() {
			j.added = q.w.now
		} else {
			j.unsure = true
		}
	}, [][]string{{"RPUSH", q.key, fmt.Sprint(number)}})
}

// again lets a worker continue after a pause, at another node if its own has stopped.
func (q *Workers) again(n *Machine, i int, since time.Duration, fn func(n *Machine, i int, since time.Duration)) {
	if q.stopped {
		return
	}
	if !n.Running() {
		running := q.w.Running()
		if len(running) == 0 {
			q.w.after(time.Second, func() { q.again(n, i, since, fn) })
			return
		}
		n = running[i%len(running)]
	}
	fn(n, i, since)
}

// await asks whether there is a job, as a session does for a client that waits.
func (q *Workers) await(n *Machine, i int, since time.Duration) {
	blocking := command.Find([]byte("blpop")).Blocking
	args := blocking.Condition([][]byte{[]byte("BLPOP"), []byte(q.key), []byte("0")}, 10*time.Second, q.w.now-since)
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	n.AskAll(func(c *Call) {
		if c.OK() && c.Reply() == ":0\r\n" {
			q.again(n, i, since, q.await)
			return
		}
		q.again(n, i, since, q.take)
	}, [][]string{words})
}

// next continues after a job. Every other worker does so like a session that has hardly waited: it tries to take a job before it asks.
func (q *Workers) next(n *Machine, i int, since time.Duration) {
	if i%2 == 0 {
		q.await(n, i, since)
		return
	}
	n.AskFirst(func(c *Call) { q.tried(c, n, i, since) }, "BLPOP", q.key, "0")
}

// take takes a job.
func (q *Workers) take(n *Machine, i int, since time.Duration) {
	n.AskAll(func(c *Call) { q.tried(c, n, i, since) }, [][]string{{"BLPOP", q.key, "0"}})
}

// tried handles the reply to an attempt to take a job.
func (q *Workers) tried(c *Call, n *Machine, i int, since time.Duration) {
	switch reply := c.Reply(); {
	case !c.OK():
		for _, j := range q.jobs {
			j.perhaps = j.perhaps || j.taken == 0
		}
		q.w.after(10*time.Millisecond, func() { q.again(n, i, since, q.await) })
	case eval.IsNothing([]byte(reply)):
		q.again(n, i, since, q.await)
	default:
		q.note(reply)
		q.again(n, i, q.w.now, q.next)
	}
}

func (q *Workers) note(reply string) {
	lines := strings.Split(reply, "\r\n") // *2 $n key $n job
	number := -1
	if len(lines) > 4 {
		_, _ = fmt.Sscan(lines[4], &number)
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
func (q *Workers) Left() int {
	left := slices.Clone(q.jobs)
	return len(slices.DeleteFunc(left, func(j *job) bool { return j.added == 0 || j.taken > 0 || j.perhaps }))
}
