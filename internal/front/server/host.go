package server

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// host is the fanout.Host of the server. It waits by parking a task: that of a session, or one without a loop, which blocks its goroutine.
type host struct {
	Backend
	task    *loop.Task
	session *session // nil if the work is for no client
}

// newHost returns a host that blocks its goroutine, for work without a client.
func (s *Server) newHost() *host {
	return &host{Backend: s.backend, task: (*loop.Loop)(nil).NewTask(loop.Client)}
}

// onLoop returns the session as a client that is back on its loop after each wait. To leave the loop costs more than a short read.
func (c *session) onLoop() *fanout.Client { return c.clientOf(&c.host) }

// besideLoop returns the session as a client that blocks its goroutine. It is for a command that has left the loop, and may block in other
// ways afterwards.
func (c *session) besideLoop() *fanout.Client {
	h := c.srv.newHost()
	h.session = c
	return c.clientOf(h)
}

func (c *session) clientOf(h *host) *fanout.Client {
	client := &fanout.Client{
		Host: h, Database: uint8(c.database.Load()), RESP3: c.proto == 3, Attempt: c.pipeline.Attempt, Patience: c.srv.cfg.AdminTimeout,
		RequestTimeout: c.srv.cfg.RequestTimeout,
	}
	if c.clusterAware {
		client.Shard = func() []slot.Range {
			h.Leave() // the topology comes from the worker
			return c.srv.tablets(true)
		}
	}
	return client
}

// Random implements fanout.Host.
func (h *host) Random() uint64 { return rand.Uint64() }

// slowRead is the time of a run of reads from which on a session is better off beside its loop: it has waited for the disk, or has work for
// another processor.
const slowRead = 100 * time.Microsecond

// Submit implements fanout.Host.
func (h *host) Submit(reqs []*request.Request) {
	for i := 0; h.session != nil && i < len(reqs); i++ {
		h.session.asked.add(reqs[i])
	}
	h.Backend.Submit(reqs)
}

// TryRead implements fanout.Host.
func (h *host) TryRead(at time.Duration, r *request.Request) bool {
	before := h.work()
	ok := h.tryRead(at, r)
	if ok && h.work() != before {
		h.session.asked.add(r)
	}
	return ok
}

// work returns the count of Config.Work, or 0 if the host works for no client.
func (h *host) work() uint64 {
	if h.session == nil {
		return 0
	}
	return h.session.srv.cfg.Work.Count()
}

// tryRead is like TryRead for the commands of a plan, which need not be remembered.
func (h *host) tryRead(at time.Duration, r *request.Request) bool {
	begun := time.Now()
	ok := h.Backend.TryRead(at, r)
	if time.Since(begun) > slowRead {
		h.task.Slow()
	}
	return ok
}

// Park implements fanout.Host.
func (h *host) Park() { h.task.Park() }

// Wake implements fanout.Host.
func (h *host) Wake() { h.task.Wake() }

// Leave implements fanout.Host.
func (h *host) Leave() { h.task.Leave() }

// Gone implements fanout.Host.
func (h *host) Gone() bool { return h.session != nil && h.session.abandoned() }

// Wait implements fanout.Host. Only a session waits, with its own task, which CLIENT UNBLOCK and the end of the connection wake.
func (h *host) Wait(until time.Duration) error {
	c := h.session
	if err := c.unblocked(); err != nil { // an earlier Park may have taken the call of Wake
		return err
	}
	if !c.killed.Load() && !c.isDraining() {
		timer := time.AfterFunc(until-h.Now(), h.task.Wake)
		h.task.Park()
		timer.Stop()
	}
	return c.interruption()
}

// appendError appends the reply for an error of a command on many tablets.
func (c *session) appendError(out []byte, err error) []byte {
	if errors.Is(err, fanout.ErrGone) {
		c.giveUp()
	}
	return resp.AppendError(out, err.Error())
}

// appendResult appends the reply of a tablet, or that for an error.
func (c *session) appendResult(out, reply []byte, err error) []byte {
	if err != nil {
		return c.appendError(out, err)
	}
	return append(out, reply...)
}

// appendOK appends OK, or the reply for an error.
func (c *session) appendOK(out []byte, err error) []byte {
	if err != nil {
		return c.appendError(out, err)
	}
	return resp.AppendOK(out)
}
