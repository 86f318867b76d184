package server

import (
	"bytes"
	"runtime"
	"sync"

	"github.com/quorddb/quord/internal/front/socket"
)

// roundSize is the number of sessions that a courier takes at a time.
const roundSize = 32

// couriers send the messages that clients have not requested. They are a few goroutines, at most one for each processor,
// that go through the sessions with messages and never wait for a client. While they do so, further messages arrive, and
// the next write to a connection sends all of them. So many messages to a thousand subscribers cost far fewer than a
// thousand writes each. When the buffer of a connection is full, session.startDelivery goes on.
type couriers struct {
	mu      sync.Mutex
	ready   []*session // guarded by mu: the sessions with messages, from next on
	next    int        // guarded by mu
	taken   uint64     // guarded by mu: the number of sessions that have been taken from ready
	running int        // guarded by mu
	waiting int        // guarded by mu: goroutines in catchUp
	passed  sync.Cond  // signalled after changes of taken if there are such goroutines; uses mu
}

// add gives sessions to the couriers.
func (k *couriers) add(sessions ...*session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.next > len(k.ready)/2 {
		n := copy(k.ready, k.ready[k.next:])
		clear(k.ready[n:])
		k.ready, k.next = k.ready[:n], 0
	}
	k.ready = append(k.ready, sessions...)
	for k.running < runtime.GOMAXPROCS(0) && len(k.ready)-k.next > k.running*roundSize {
		k.running++
		go k.run()
	}
}

// take moves the next sessions to dst. If there are none, the courier has to end.
func (k *couriers) take(dst []*session) []*session {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := copy(dst, k.ready[k.next:])
	clear(k.ready[k.next : k.next+n])
	k.next += n
	k.taken += uint64(n)
	if k.waiting > 0 {
		k.passed.Broadcast()
	}
	if n == 0 {
		k.running--
	}
	return dst[:n]
}

// catchUp waits until the couriers have taken all sessions that have messages now. That takes no longer than their writes,
// because they never wait for a client.
func (k *couriers) catchUp() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.waiting++
	for until := k.taken + uint64(len(k.ready)-k.next); k.taken < until; {
		k.passed.Wait()
	}
	k.waiting--
}

func (k *couriers) run() {
	round := make([]*session, roundSize)
	var w socket.Writer
	for some := k.take(round); len(some) > 0; some = k.take(round) {
		for _, c := range some {
			c.deliver(&w)
		}
		clear(some)
	}
}

// deliver sends the messages that wait for the client now, without waiting for it.
func (c *session) deliver(w *socket.Writer) {
	o := &c.outbox
	o.mu.Lock()
	if !o.ready { // the session has sent them itself
		o.mu.Unlock()
		return
	}
	o.ready = false
	for left := len(o.queue); left > 0; {
		some := o.take()
		o.mu.Unlock()
		left -= len(some)
		first, rest := c.textOf(w.Buffer[:0], some)
		if rest == nil {
			w.Buffer = first
		}
		sent := 0
		if c.broken == nil {
			sent = writeNow(c, w, first)
			if sent == len(first) {
				sent += writeNow(c, w, rest)
			}
		}
		if sent < len(first)+len(rest) {
			unsent := bytes.Clone(first[min(sent, len(first)):]) // the buffer is reused
			c.startDelivery(some, unsent, rest[max(0, sent-len(first)):])
			return
		}
		o.release(some, c.srv.replies)
		o.mu.Lock()
		o.keep(some)
	}
	o.mu.Unlock()
	c.stopWriting()
}
