// Package input reads the commands of a client, also while the session waits to send replies.
//
// Many clients write a whole pipeline before they read its first reply. When the replies have filled the socket, the
// session waits for the client, and the client for the session. A Reader ends this deadlock: it takes the rest of the
// pipeline into memory. Commands are mostly shorter than their replies, and they are executed only as fast as the client
// reads. The package does not parse them.
//
// A Reader belongs to the goroutine of its session. It has one more goroutine while it reads ahead.
package input

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/front/socket"
)

const (
	// blockSize is the unit of memory, in bytes. The first block of a Reader needs no budget.
	blockSize = 32 << 10
	// delay is how long a write waits before the Reader reads ahead. A client that reads its replies is faster.
	delay = 10 * time.Millisecond
	// Patience is how long a write may wait while there is no memory for further input. retry is the interval of the
	// attempts to get some.
	Patience = 5 * time.Second
	retry    = 100 * time.Millisecond
)

// Config connects a Reader to its session.
type Config struct {
	// Task runs the session.
	Task *loop.Task
	// Budget has the memory for input that was read ahead. One connection may take three quarters of it. The rest is for
	// the long commands of the same session and of others.
	Budget *budget.Budget
	// Claim is used by the Reader alone. It is dropped when Patience ends.
	Claim *budget.Claim
	// Resume removes the read deadline of the connection, or returns false if the session is closing. It is called when
	// the deadline ends a read while the session waits in a write.
	Resume func() bool
}

// Reader is the input of a connection.
type Reader struct {
	conn   net.Conn
	socket net.Conn // below conn
	cfg    Config

	// These belong to the session's goroutine.
	ahead  *ahead // nil until it is needed
	used   bool   // ahead may have input, or be reading
	filled bool   // the latest Read has filled its buffer
}

// ahead holds the input that was read ahead.
type ahead struct {
	timer *time.Timer

	mu      sync.Mutex
	changed sync.Cond
	blocks  [][]byte      // guarded by mu; the goroutine reads into the spare capacity of the last one
	taken   int           // guarded by mu: bytes of the first block that the session has got
	wanted  bool          // guarded by mu: the session waits in a write, or in Peek
	reading bool          // guarded by mu: the goroutine runs
	starved time.Duration // guarded by mu: time without memory during the current write
}

// NewReader returns the Reader of a connection.
func NewReader(conn net.Conn, cfg Config) *Reader {
	cfg.Claim.StayPassive()
	return &Reader{conn: conn, socket: socket.Below(conn), cfg: cfg}
}

// Use replaces the connection before anything has been read.
func (r *Reader) Use(conn net.Conn) { r.conn = conn }

// Read implements io.Reader. It obeys the read deadline of the connection.
func (r *Reader) Read(p []byte) (n int, err error) {
	if r.used {
		n = r.take(p)
	}
	if n == 0 {
		loop.ReadAs(r.socket, r.cfg.Task)
		n, err = r.conn.Read(p)
		loop.ReadAs(r.socket, nil) // the next read may be one ahead
	}
	r.filled = n == len(p)
	return n, err
}

// Quiet reports whether Read would wait for the client. If so, the session's task is woken when that changes. It may return false in any case.
func (r *Reader) Quiet() bool {
	if r.used && !r.settle() {
		return false
	}
	if l, ok := r.conn.(socket.Layer); ok && !l.Drained() {
		return false
	}
	return loop.Quiet(r.socket, r.cfg.Task)
}

// settle frees the memory for reading ahead, and reports whether it could.
func (r *Reader) settle() bool {
	a := r.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.reading && a.unread() == 0 {
		r.freeAll()
	}
	return !r.used
}

// take moves input from memory to p. If there is none, it waits for the goroutine, and returns 0 when that has ended.
func (r *Reader) take(p []byte) (n int) {
	a := r.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.reading && a.unread() == 0 {
		r.cfg.Task.Leave()
		a.changed.Wait()
	}
	for n < len(p) && a.unread() > 0 {
		copied := copy(p[n:], a.blocks[0][a.taken:])
		n, a.taken = n+copied, a.taken+copied
		if a.taken == blockSize {
			r.free()
		}
	}
	if !a.reading && a.unread() == 0 {
		r.freeAll()
	}
	return n
}

// unread returns the number of bytes in memory.
func (a *ahead) unread() int {
	if len(a.blocks) == 0 {
		return 0
	}
	return (len(a.blocks)-1)*blockSize + len(a.blocks[len(a.blocks)-1]) - a.taken
}

// free frees the first block.
func (r *Reader) free() {
	a := r.ahead
	a.blocks[0] = nil
	a.blocks, a.taken = a.blocks[1:], 0
	if len(a.blocks) > 0 {
		r.cfg.Budget.Give(r.cfg.Claim, blockSize)
	}
}

func (r *Reader) freeAll() {
	for len(r.ahead.blocks) > 0 {
		r.free()
	}
	r.ahead.blocks, r.used = nil, false
}

// Waiting returns the number of bytes that Read can return without waiting, as far as it is known.
func (r *Reader) Waiting() int {
	n := socket.Readable(r.conn)
	if l, ok := r.conn.(socket.Layer); ok {
		n += l.Buffered()
	}
	if r.used {
		r.ahead.mu.Lock()
		defer r.ahead.mu.Unlock()
		n += r.ahead.unread()
	}
	return n
}

// CaughtUp reports whether the latest Read has returned all input that had arrived. It mostly needs no system call.
func (r *Reader) CaughtUp() bool { return !r.filled && !r.used || r.Waiting() == 0 }

// Peek reads ahead for the given time, and returns all input that is in memory, in pieces. These are valid until Read
// returns them.
func (r *Reader) Peek(wait time.Duration) [][]byte {
	r.start(0)
	r.cfg.Task.Leave()
	time.Sleep(wait)
	r.Stop()
	a := r.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.unread() == 0 {
		return nil
	}
	return append([][]byte{a.blocks[0][a.taken:]}, a.blocks[1:]...)
}

// Start makes the Reader read ahead until Stop, unless that follows soon. The session calls both around a write that may
// wait for the client.
func (r *Reader) Start() { r.start(delay) }

func (r *Reader) start(after time.Duration) {
	if r.ahead == nil {
		r.ahead = &ahead{}
		r.ahead.changed.L = &r.ahead.mu
	}
	a := r.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wanted, a.starved, r.used = true, 0, true
	if a.timer == nil {
		a.timer = time.AfterFunc(after, r.run)
	} else {
		a.timer.Reset(after)
	}
}

// Stop ends the reading ahead. A read that has begun goes on, and Read returns its result.
func (r *Reader) Stop() {
	a := r.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wanted = false
	a.timer.Stop()
}

// run is the goroutine that reads ahead. It keeps no error: the session's next read has the same one.
func (r *Reader) run() {
	a := r.ahead
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.reading {
		return
	}
	a.reading = true
	for a.wanted && r.makeRoom() {
		last := a.blocks[len(a.blocks)-1]
		a.mu.Unlock()
		n, err := r.conn.Read(last[len(last):blockSize])
		a.mu.Lock()
		a.blocks[len(a.blocks)-1] = last[:len(last)+n]
		a.changed.Broadcast()
		if err != nil && (!errors.Is(err, os.ErrDeadlineExceeded) || !a.wanted || !r.cfg.Resume()) {
			break
		}
	}
	a.reading = false
	a.changed.Broadcast()
}

// makeRoom adds a block if the last one is full. Without memory it returns false, and plans another attempt or drops the
// client.
func (r *Reader) makeRoom() bool {
	a := r.ahead
	n := len(a.blocks)
	held := int64(n) * blockSize
	switch {
	case n > 0 && len(a.blocks[n-1]) < blockSize:
		return true
	case n == 0 || held < r.cfg.Budget.Limit()/4*3 && r.cfg.Budget.Take(r.cfg.Claim, blockSize):
		a.blocks = append(a.blocks, make([]byte, 0, blockSize))
		return true
	case a.starved < Patience:
		a.starved += retry
		a.timer.Reset(retry)
	default:
		r.cfg.Claim.Drop(held)
	}
	return false
}

// Release waits for the goroutine, and frees all memory. The connection must be closed.
func (r *Reader) Release() {
	a := r.ahead
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.reading {
		a.changed.Wait()
	}
	r.freeAll()
}
