package loop

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Conn is a socket that a loop polls instead of Go's runtime. It is a net.Conn and a syscall.Conn, which any goroutine may use.
type Conn struct {
	loop          *Loop
	local, remote net.Addr
	in, out       side
	reader        *Task       // see ReadAs
	uneven        atomic.Bool // see event
	closed        atomic.Bool

	fdMu sync.RWMutex // held for reading during each system call, so that no other file gets the descriptor meanwhile
	fd   int          // guarded by fdMu: -1 after Close
}

// side is one direction of a connection.
type side struct {
	// ready is set if a system call may get further than the last one.
	ready   atomic.Bool
	expired atomic.Bool
	waiter  atomic.Pointer[Task]

	use   sync.Mutex // held during a Read or Write
	other *Task      // guarded by use: parks the callers that are no task

	mu       sync.Mutex
	deadline time.Time   // guarded by mu
	timer    *time.Timer // guarded by mu
}

// Adopt returns a connection that replaces conn, and closes conn. It returns conn itself if there is no loop, if conn is no socket, or if
// the process has no file descriptor left.
func (l *Loop) Adopt(conn net.Conn) net.Conn {
	socket, ok := conn.(syscall.Conn)
	if !ok || !l.addUser() {
		return conn
	}
	c := &Conn{loop: l, local: conn.LocalAddr(), remote: conn.RemoteAddr()}
	var err error
	if c.fd, err = duplicate(socket); err != nil {
		l.dropUser()
		return conn
	}
	if l.watchConn(c) != nil {
		return conn // it still works
	}
	_ = conn.Close() // c keeps the socket open
	return c
}

// watchConn makes the loop poll c, or closes c.
func (l *Loop) watchConn(c *Conn) error {
	l.mu.Lock()
	l.conns = append(l.conns, make([]*Conn, max(c.fd+1-len(l.conns), 0))...)
	l.conns[c.fd] = c
	l.mu.Unlock()
	err := l.poller.add(c.fd)
	if err != nil {
		_ = c.Close() // nothing was sent on it
	}
	return err
}

// Of returns the loop that has adopted a connection, or nil.
func Of(conn net.Conn) *Loop {
	if c, ok := conn.(*Conn); ok {
		return c.loop
	}
	return nil
}

// ReadAs makes the reads of a connection park t instead of blocking, until the next call. Meanwhile only t's function may read. t may be
// nil. ReadAs does nothing unless a loop has adopted conn.
func ReadAs(conn net.Conn, t *Task) {
	if c, ok := conn.(*Conn); ok {
		c.reader = t
	}
}

// Quiet reports whether a read of a connection would wait. If so, t is woken when that changes. No read may run meanwhile. Quiet returns
// false unless t's loop has adopted conn.
func Quiet(conn net.Conn, t *Task) bool {
	c, ok := conn.(*Conn)
	if !ok || t.loop != c.loop {
		return false
	}
	c.in.waiter.Store(t)
	if !c.in.ready.Load() && c.failure(&c.in) == nil {
		return true
	}
	c.in.waiter.Store(nil)
	return false
}

// notify passes an event to the waiters. It may be one of an earlier socket with the same descriptor, which costs a system call. Loop.mu
// is held.
func (c *Conn) notify(e event) {
	if e.uneven {
		c.uneven.Store(true)
	}
	if e.readable {
		c.in.becomeReady(c.loop)
	}
	if e.writable {
		c.out.becomeReady(c.loop)
	}
}

func (s *side) becomeReady(l *Loop) {
	s.ready.Store(true)
	if t := s.waiter.Load(); t != nil && t.wakes() {
		kind := t.kind
		if kind == Client && t.selfReliant {
			kind = prompt
		}
		t.selfReliant = true
		l.awake[kind].push(t)
	}
}

func (s *side) wake() {
	if t := s.waiter.Load(); t != nil {
		t.Wake()
	}
}

// failure returns the reason why a side cannot be used now, or nil.
func (c *Conn) failure(s *side) error {
	switch {
	case c.closed.Load():
		return net.ErrClosed
	case s.expired.Load():
		return os.ErrDeadlineExceeded
	}
	return nil
}

// await waits until a side is ready, and takes that mark. t is the calling task, or nil. One caller waits at a time.
func (c *Conn) await(s *side, t *Task) error {
	for {
		if err := c.failure(s); err != nil {
			return err
		}
		if s.ready.Swap(false) {
			return nil
		}
		if t == nil || t.loop != c.loop {
			c.loop.Release() // the caller may be a task all the same, and only the loop can end its wait
			if s.other == nil {
				s.other = (*Loop)(nil).NewTask(Client)
			}
			t = s.other
		}
		s.waiter.Store(t)
		if !s.ready.Load() && c.failure(s) == nil {
			t.Park()
		}
		s.waiter.Store(nil)
	}
}

// Read implements net.Conn. After a read that has emptied the socket, it waits for the loop instead of trying again.
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	c.in.use.Lock()
	defer c.in.use.Unlock()
	for {
		if err := c.await(&c.in, c.reader); err != nil {
			return 0, c.wrap("read", err)
		}
		n, err := c.transfer(receive, p)
		if err == syscall.EAGAIN {
			continue
		}
		if n == len(p) || n == 0 || c.uneven.Load() {
			c.in.ready.Store(true)
		}
		if n == 0 && err == nil {
			return 0, io.EOF
		}
		return n, c.wrap("read", err)
	}
}

// Write implements net.Conn. If the socket is full, the loop goes on without the caller.
func (c *Conn) Write(p []byte) (sent int, err error) {
	c.out.use.Lock()
	defer c.out.use.Unlock()
	for err = c.failure(&c.out); err == nil && sent < len(p); {
		var n int
		n, err = c.transfer(Send, p[sent:])
		if sent += n; err == syscall.EAGAIN {
			err = c.await(&c.out, nil)
		}
	}
	return sent, c.wrap("write", err)
}

// transfer makes one system call.
func (c *Conn) transfer(call func(fd uintptr, p []byte) (int, syscall.Errno), p []byte) (int, error) {
	c.fdMu.RLock()
	defer c.fdMu.RUnlock()
	if c.fd < 0 {
		return 0, net.ErrClosed
	}
	n, errno := call(uintptr(c.fd), p)
	if errno != 0 {
		return 0, errno
	}
	return n, nil
}

// wrap returns an error as package net has it, or nil.
func (c *Conn) wrap(op string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.remote, Err: err}
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	if c.closed.Swap(true) {
		return c.wrap("close", net.ErrClosed)
	}
	c.fdMu.Lock()
	fd := c.fd
	c.fd = -1
	c.fdMu.Unlock()
	l := c.loop
	l.mu.Lock()
	l.conns[fd] = nil
	l.mu.Unlock()
	err := l.poller.closeSocket(fd)
	for _, s := range []*side{&c.in, &c.out} {
		s.setDeadline(time.Time{})
		s.wake()
	}
	l.dropUser()
	return c.wrap("close", err)
}

// CloseWrite tells the other end that nothing more follows.
func (c *Conn) CloseWrite() (err error) {
	if closed := (rawConn{c}).Control(func(fd uintptr) { err = syscall.Shutdown(int(fd), syscall.SHUT_WR) }); closed != nil {
		return closed
	}
	return c.wrap("close", err)
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.setDeadline(&c.in, t) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(&c.out, t) }

func (c *Conn) setDeadline(s *side, t time.Time) error {
	if c.closed.Load() {
		return c.wrap("set", net.ErrClosed)
	}
	s.setDeadline(t)
	return nil
}

func (s *side) setDeadline(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadline = t
	s.arm()
}

// arm makes expired and the timer follow the deadline. mu is held.
func (s *side) arm() {
	left := time.Until(s.deadline)
	s.expired.Store(!s.deadline.IsZero() && left <= 0)
	switch {
	case left > 0 && s.timer == nil:
		s.timer = time.AfterFunc(left, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.arm()
		})
	case left > 0:
		s.timer.Reset(left)
	case s.timer != nil:
		s.timer.Stop()
	}
	if s.expired.Load() {
		s.wake()
	}
}

// SyscallConn implements syscall.Conn.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return rawConn{c}, nil }

// rawConn implements syscall.RawConn.
type rawConn struct{ c *Conn }

func (r rawConn) Control(fn func(fd uintptr)) error {
	r.c.fdMu.RLock()
	defer r.c.fdMu.RUnlock()
	if r.c.fd < 0 {
		return r.c.wrap("raw-control", net.ErrClosed)
	}
	fn(uintptr(r.c.fd))
	return nil
}

func (r rawConn) Read(fn func(fd uintptr) bool) error { return r.repeat(&r.c.in, r.c.reader, fn) }

func (r rawConn) Write(fn func(fd uintptr) bool) error { return r.repeat(&r.c.out, nil, fn) }

// repeat calls fn whenever a side is ready, until it returns true.
func (r rawConn) repeat(s *side, t *Task, fn func(fd uintptr) bool) error {
	s.use.Lock()
	defer s.use.Unlock()
	defer s.ready.Store(true) // fn may have left something
	s.ready.Store(true)
	for done := false; !done; {
		if err := r.c.await(s, t); err != nil {
			return r.c.wrap("raw", err)
		}
		if err := r.Control(func(fd uintptr) { done = fn(fd) }); err != nil {
			return err
		}
	}
	return nil
}
