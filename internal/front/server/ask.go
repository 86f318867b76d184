package server

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/base/slowmotion"
	"github.com/quorddb/quord/internal/redis/request"
)

// ask is like fanout.Fanout.Ask, but the session stays on its loop. To leave it costs more than a short read.
func (c *session) ask(reqs []*request.Request) {
	var submit []*request.Request
	at := c.srv.backend.Now()
	for _, r := range reqs {
		if r.Write || !c.tryRead(at, r) {
			r.Replies = nil
			submit = append(submit, r)
		}
	}
	askLeaders(c, submit)
}

// askLeaders is like fanout.Fanout.AskLeaders, but the session stays on its loop.
func askLeaders(c *session, reqs []*request.Request) {
	if len(reqs) == 0 {
		return
	}
	w := &waitingTask{task: c.task}
	w.pending.Store(int32(len(reqs)))
	for _, r := range reqs {
		r.Owner = w
	}
	c.srv.backend.Submit(reqs)
	for w.pending.Load() > 0 {
		c.task.Park()
	}
}

// waitingTask wakes a task when its requests have ended.
type waitingTask struct {
	task    *loop.Task
	pending atomic.Int32
}

// Ended implements request.Owner.
func (w *waitingTask) Ended(*request.Request) {
	if w.pending.Add(-1) == 0 {
		w.task.Wake()
	}
}

// slowRead is the time of a run of reads from which on a session is better off beside its loop: it has waited for the disk, or has work for
// another processor.
const slowRead = 100 * time.Microsecond

// tryRead calls Backend.TryRead.
func (c *session) tryRead(at time.Duration, r *request.Request) bool {
	begun := time.Now()
	ok := c.srv.backend.TryRead(at, r)
	if time.Since(begun) > slowRead*slowmotion.Stretch {
		c.task.Slow()
	}
	return ok
}
