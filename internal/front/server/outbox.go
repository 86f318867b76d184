package server

import (
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/budget"
)

// outbox holds the messages that a client has not requested, such as those of a channel, until they are sent. Any
// goroutine may add one with session.push.
//
// One goroutine at a time may write to the connection. The session begins to write when a reply is ready, and ends
// before it waits for the client or for a tablet. Messages from before are sent first, and messages that arrive
// meanwhile are sent afterwards, so no message lies within a reply. While the session does not write, the couriers send
// the messages.
type outbox struct {
	claim budget.Claim // share of Server.replies, for the messages beyond freeReplies

	mu     sync.Mutex
	queue  []queuedMessage // guarded by mu
	spare  []queuedMessage // guarded by mu: empty, for reuse
	bytes  int             // guarded by mu: size of the queue
	busy   bool            // guarded by mu: a goroutine may write to the connection, or ready is set
	ready  bool            // guarded by mu: the couriers have the session, and none of them writes to it yet
	turn   chan struct{}   // guarded by mu: closed when the session may write; nil if it does not wait for that
	closed bool            // guarded by mu: further messages are dropped
}

type queuedMessage struct {
	*message
	lent bool // the message counts in Server.replies
}

// push sends a message to the client. It never blocks, and any goroutine may call it. A client that does not keep up
// loses its connection: when more than MaxPushed bytes wait for it, or when there is no more memory for replies.
func (c *session) push(m *message) {
	if idle, _ := c.enqueue(m); idle {
		c.srv.couriers.add(c)
	}
}

// crowdedQueue is the number of bytes that may wait for a client because the couriers are busy, before publishers wait.
const crowdedQueue = 256 << 10

// enqueue is push for many sessions. If idle is true, the caller has to give the session to the couriers. If crowded is
// true, the couriers are behind, and the caller should wait for them.
func (c *session) enqueue(m *message) (idle, crowded bool) {
	o := &c.outbox
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return false, false
	}
	if !o.add(m, c.srv.replies, c.srv.cfg.MaxPushed) {
		behind := o.bytes
		o.closed = true
		o.mu.Unlock()
		c.dropBehind(behind)
		return false, false
	}
	crowded = o.ready && o.bytes > crowdedQueue
	idle = !o.busy
	if idle {
		o.busy, o.ready = true, true
	}
	o.mu.Unlock()
	return idle, crowded
}

// add appends a message to the queue, or returns false if the client is too far behind. If at most one message is on
// its way to the client, it gets the next one in any case. o.mu is held.
func (o *outbox) add(m *message, replies *budget.Budget, limit int) bool {
	size := len(m.encoded)
	lent := o.bytes+size > freeReplies
	switch {
	case !lent:
	case len(o.queue) == 0:
		replies.Force(&o.claim, int64(size))
		replies.Lend(&o.claim, m.encoded, true)
	case o.bytes+size > limit || !replies.Lend(&o.claim, m.encoded, false):
		return false
	}
	o.queue = append(o.queue, queuedMessage{m, lent})
	o.bytes += size
	return true
}

// size returns the bytes that wait.
func (o *outbox) size() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// take removes the messages that are sent next: one, or several short ones. o.mu is held.
func (o *outbox) take() []queuedMessage {
	n, size := 0, 0
	for n < len(o.queue) && (n == 0 || size+len(o.queue[n].encoded) <= freeReplies) {
		size += len(o.queue[n].encoded)
		n++
	}
	o.bytes -= size
	some := o.queue[:n:n]
	o.queue = o.queue[n:]
	if len(o.queue) == 0 {
		o.queue, o.spare = o.spare, nil
	}
	return some
}

// keep keeps the memory of messages that were taken and released, if it is small. o.mu is held.
func (o *outbox) keep(some []queuedMessage) {
	if o.spare == nil && cap(some) <= 64 {
		o.spare = some[:0]
	}
}

// release frees the memory of messages that were taken.
func (o *outbox) release(some []queuedMessage, replies *budget.Budget) {
	for _, m := range some {
		if m.lent {
			replies.GiveValue(&o.claim, m.encoded)
		}
	}
	clear(some)
}

// sendNext sends the next messages of the queue, waits for the client, and returns their number. Only the goroutine that
// may write calls it.
func (c *session) sendNext() int {
	o := &c.outbox
	o.mu.Lock()
	some := o.take()
	o.mu.Unlock()
	first, rest := c.textOf(nil, some)
	c.finishSending(some, first, rest)
	return len(some)
}

// textOf returns the text of messages that were taken, in two parts. A long message is not copied; otherwise the text is
// in buffer.
func (c *session) textOf(buffer []byte, some []queuedMessage) (first, rest []byte) {
	if len(some) == 1 && len(some[0].encoded) > freeReplies {
		return some[0].split(c.proto)
	}
	for _, m := range some {
		buffer = m.appendTo(buffer, c.proto)
	}
	return buffer, nil
}

// finishSending sends the rest of messages that were taken, and releases them.
func (c *session) finishSending(some []queuedMessage, parts ...[]byte) {
	for _, p := range parts {
		_ = c.send(p) // an error is in c.broken, too
	}
	c.outbox.release(some, c.srv.replies)
	if c.broken != nil {
		c.outbox.close(c.srv.replies)
	}
}

// close drops all messages, now and in the future.
func (o *outbox) close(replies *budget.Budget) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	o.release(o.queue, replies)
	o.queue, o.spare, o.bytes = nil, nil, 0
}

// startDelivery starts a goroutine that sends the rest of messages, and waits for the client. The caller may write to the
// connection, and passes this right on.
func (c *session) startDelivery(some []queuedMessage, parts ...[]byte) {
	go func() {
		c.finishSending(some, parts...)
		if c.broken != nil {
			c.disconnect() // the session may wait for the client
		}
		c.stopWriting()
	}()
}

// stopWriting gives up the right to write to the connection: to the session if it waits for that, and to the couriers if
// there are messages.
func (c *session) stopWriting() {
	o := &c.outbox
	o.mu.Lock()
	if o.turn != nil {
		close(o.turn)
		o.turn = nil
		o.mu.Unlock()
		return
	}
	more := len(o.queue) > 0
	o.busy, o.ready = more, more
	o.mu.Unlock()
	if more {
		c.srv.couriers.add(c)
	}
}

// beginWriting waits until the session may write to the connection, and sends the messages from before. Messages that
// are pushed from now on are sent after endWriting. So a command that makes the client a receiver of messages calls
// beginWriting first: its reply precedes them.
func (c *session) beginWriting() {
	if c.writing {
		return
	}
	o := &c.outbox
	o.mu.Lock()
	if o.busy && !o.ready {
		turn := make(chan struct{})
		o.turn = turn
		o.mu.Unlock()
		c.waitForClient(func() { <-turn })
		o.mu.Lock()
	}
	o.busy, o.ready = true, false
	n := len(o.queue)
	o.mu.Unlock()
	c.writing = true
	for n > 0 && c.broken == nil {
		c.waitForClient(func() { n -= c.sendNext() })
	}
}

// endWriting lets other goroutines write to the connection. All replies so far must be complete.
func (c *session) endWriting() {
	if c.writing {
		c.writing = false
		c.stopWriting()
	}
}

// closeOutbox sends the messages that wait, and drops all later ones. The session keeps the right to write.
func (c *session) closeOutbox() {
	c.beginWriting()
	c.outbox.close(c.srv.replies)
}

// dropBehind closes the connection because the client does not receive its messages.
func (c *session) dropBehind(bytes int) {
	if c.killed.Swap(true) {
		return
	}
	c.srv.counted.slow.Add(1)
	c.srv.cfg.Log.Warn("closed a connection whose client is too far behind with its messages", "client", c.addr,
		"waiting_bytes", bytes, "limit_bytes", c.srv.cfg.MaxPushed)
	c.disconnect()
}

// write sends a part of the replies. The session continues to write until endWriting.
func (c *session) write(p []byte) error {
	if len(p) == 0 {
		return nil
	}
	c.sending.SetPassive(true)
	defer c.sending.SetPassive(false)
	c.beginWriting()
	for c.broken == nil && len(p) > 0 {
		part := p[:min(len(p), chunk)]
		p = p[len(part):]
		sent := writeNow(c, &c.direct, part)
		if sent < len(part) {
			c.waitForClient(func() { _ = c.send(part[sent:]) }) // an error is in c.broken, too
		}
	}
	return c.broken
}

// waitForClient calls a function that waits until the client reads. The client may wait to write the rest of its pipeline,
// so the session reads ahead. A client without the password gets no such memory, and only AuthTimeout.
func (c *session) waitForClient(wait func()) {
	c.task.Leave()
	if !c.authenticated {
		defer time.AfterFunc(c.srv.cfg.AuthTimeout, c.disconnect).Stop()
		wait()
		return
	}
	c.input.Start()
	wait()
	c.input.Stop()
	c.pipeline.Waited()
}

// send writes p to the connection. The client must receive each chunk within any WriteTimeout, counted from now, so long
// commands do not reduce its time. When the server closes, there is one CloseTimeout for everything. Only the goroutine
// that may write calls it.
func (c *session) send(p []byte) error {
	for c.broken == nil && len(p) > 0 {
		n := min(len(p), chunk)
		c.setWriteDeadline()
		sent, err := c.conn.Write(p[:n])
		c.out.Add(int64(sent))
		c.srv.counted.bytesOut.Add(uint64(sent))
		if err != nil {
			c.broken = writeError{err}
		}
		p = p[n:]
	}
	return c.broken
}

// setWriteDeadline sets the deadline for the next write. It ignores errors: they mean a closed connection, which Write
// reports.
func (c *session) setWriteDeadline() {
	// Setting a deadline costs as much as a short command, so one deadline serves all writes of about a second.
	now, timeout := time.Now(), c.srv.cfg.WriteTimeout
	if !c.isDraining() && (timeout == 0 || c.writeDeadline.Sub(now) >= timeout) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isDraining() {
		c.writeDeadline = now.Add(timeout + min(time.Second, timeout/4))
		_ = c.conn.SetWriteDeadline(c.writeDeadline)
		return
	}
	if c.closeDeadline.IsZero() {
		c.closeDeadline = now.Add(c.srv.cfg.CloseTimeout)
	}
	_ = c.conn.SetWriteDeadline(c.closeDeadline)
}

// writeError marks an error of sending, as opposed to receiving.
type writeError struct{ error }

func (e writeError) Unwrap() error { return e.error }
