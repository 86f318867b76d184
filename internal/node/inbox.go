package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
)

// inbox holds the input of the worker.
type inbox struct {
	mu     sync.Mutex
	taken  sync.Cond // signalled when the worker has taken the input; uses mu
	reqs   []*request.Request
	events []event
	bytes  int
	limit  int // maximum of bytes; readers of connections wait while it is exceeded
	closed bool
	wanted int  // number of requests that wake the worker; see groupCommit
	quiet  bool // writes do not wake the worker, because it would only hold them

	worker    *loop.Task
	signalled atomic.Bool // there is input that the worker should take now
}

// event is a frame of a peer or a function for the worker. Events keep their order.
type event struct {
	from  ident.NodeID
	frame []byte
	call  func(*core.Core)
}

func (in *inbox) init(worker *loop.Task, limit int) {
	in.worker, in.limit = worker, limit
	in.taken.L = &in.mu
}

func (in *inbox) signal() {
	in.signalled.Store(true)
	in.worker.Wake()
}

func (in *inbox) requests(reqs []*request.Request) bool {
	in.mu.Lock()
	closed := in.closed
	if !closed {
		in.reqs = append(in.reqs, reqs...)
	}
	enough := len(in.reqs) >= in.wanted && (!in.quiet || slices.ContainsFunc(reqs, isRead))
	in.mu.Unlock()
	if enough {
		in.signal()
	}
	return !closed
}

func (in *inbox) frame(from ident.NodeID, frame []byte) {
	in.mu.Lock()
	for in.bytes > in.limit && !in.closed {
		in.taken.Wait()
	}
	if !in.closed { // after close, no goroutine would take it
		in.bytes += len(frame)
		in.events = append(in.events, event{from: from, frame: frame})
	}
	in.mu.Unlock()
	in.signal()
}

// call queues fn for the worker. It returns false if the worker has ended.
func (in *inbox) call(fn func(*core.Core)) bool {
	in.mu.Lock()
	closed := in.closed
	if !closed {
		in.events = append(in.events, event{call: fn})
	}
	in.mu.Unlock()
	in.signal()
	return !closed
}

// take returns the waiting input and replaces it by the given empty slices.
func (in *inbox) take(reqs []*request.Request, events []event) ([]*request.Request, []event) {
	in.signalled.Store(false)
	in.mu.Lock()
	reqs, in.reqs = in.reqs, reqs
	events, in.events = in.events, events
	in.bytes = 0
	in.mu.Unlock()
	in.taken.Broadcast()
	return reqs, events
}

func (in *inbox) close() {
	in.mu.Lock()
	in.closed = true
	in.mu.Unlock()
	in.taken.Broadcast()
	in.signal()
}
