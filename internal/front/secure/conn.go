package secure

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/quorddb/quord/internal/front/socket"
)

const (
	// maxRecord is the largest text in one record of TLS.
	maxRecord = 16 << 10
	// maxPending bounds the encrypted bytes that wait for the socket: one record, and answers to the client's key updates.
	maxPending = 2 * maxRecord
)

// Conn is a TLS connection after its handshake. One goroutine at a time may read, and one may write. Close never waits.
type Conn struct {
	net.Conn // the *tls.Conn, of which Conn exposes no further methods
	under    *transport

	certified bool // the client has a verified certificate
	named     Named

	next    [1]byte // the first byte that the latest Read had no room for
	hasNext atomic.Bool
	drained bool // the latest Read has left package tls without text, and without an error
	owed    int  // bytes that WriteNow has encrypted without reporting them
}

// Read waits for input. Then it returns the text of all complete records that have arrived, as far as p has room.
func (c *Conn) Read(p []byte) (n int, err error) {
	c.drained = false
	switch {
	case len(p) == 0:
		return 0, nil
	case c.hasNext.Swap(false):
		n = copy(p, c.next[:])
	default:
		if n, err = c.Conn.Read(p); n == 0 {
			return 0, err
		}
	}
	c.under.polling = true
	for err == nil && n < len(p) {
		var more int
		more, err = c.Conn.Read(p[n:])
		n += more
	}
	if err == nil {
		var more int
		more, err = c.Conn.Read(c.next[:])
		c.hasNext.Store(more > 0)
	}
	c.under.polling, c.drained = false, errors.Is(err, errNoInput) && !c.hasNext.Load()
	return n, nil // the next Read has the same error
}

// Buffered returns more than 0 if Read has input that has left the socket already. Any goroutine may call it.
func (c *Conn) Buffered() int {
	if c.hasNext.Load() {
		return 1
	}
	return 0
}

// Drained implements socket.Layer.
func (c *Conn) Drained() bool { return c.drained }

// WriteNow writes as much of p as the socket takes, and returns the number of bytes. It reports no error. After a short
// write, the next call must be a Write of the rest of p, or of at least its first 16 KiB: a part of it is encrypted already.
func (c *Conn) WriteNow(p []byte) (n int) {
	for n < len(p) && c.owed == 0 {
		record := p[n:min(len(p), n+maxRecord)]
		if _, err := c.Conn.Write(record); err != nil {
			break
		}
		if c.under.waits() {
			c.owed = len(record)
		} else {
			n += len(record)
		}
	}
	return n
}

// Write writes p, and waits for the client.
func (c *Conn) Write(p []byte) (n int, err error) {
	for n < len(p) {
		size := min(c.owed, len(p)-n)
		if c.owed -= size; size == 0 {
			size, err = c.Conn.Write(p[n:min(len(p), n+maxRecord)])
		}
		if err == nil {
			err = c.under.flush()
		}
		if err != nil {
			return n, err
		}
		n += size
	}
	return n, nil
}

// CloseWrite tells the client that nothing more follows.
func (c *Conn) CloseWrite() error {
	return c.Conn.(*tls.Conn).CloseWrite()
}

// Socket implements socket.Layer.
func (c *Conn) Socket() net.Conn { return c.under.Conn }

// transport is the socket as package tls sees it. After the handshake its Write never waits, so no lock of package tls is held
// while a client is slow.
type transport struct {
	net.Conn
	raw         syscall.RawConn // or nil
	established bool            // the handshake is over

	// These belong to the goroutine that reads.
	polling bool // Read must not wait
	filled  bool // the latest Read has filled its buffer, so the socket may have more

	mu       sync.Mutex
	direct   socket.Writer // guarded by mu
	pending  []byte        // guarded by mu: what the socket has not taken
	flushing bool          // guarded by mu: flush is writing earlier bytes
}

// errNoInput is a temporary error, after which package tls can go on.
var errNoInput error = syscall.EAGAIN

var errPending = errors.New("the client asks for new keys, and does not read")

// Read implements net.Conn.
func (t *transport) Read(p []byte) (int, error) {
	if t.polling && (!t.filled || socket.Readable(t.Conn) == 0) {
		return 0, errNoInput
	}
	n, err := t.Conn.Read(p)
	t.filled = n == len(p)
	return n, err
}

// Write implements net.Conn.
func (t *transport) Write(p []byte) (int, error) {
	if !t.established {
		return t.Conn.Write(p)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	sent := 0
	if t.raw != nil && len(t.pending) == 0 && !t.flushing {
		sent = t.direct.Write(t.raw, p)
	}
	if len(t.pending)+len(p)-sent > maxPending {
		_ = t.Conn.Close() // the stream has a gap from here on
		return sent, errPending
	}
	t.pending = append(t.pending, p[sent:]...)
	return len(p), nil
}

// waits reports whether there are bytes that the socket has not taken.
func (t *transport) waits() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.pending) > 0
}

// flush waits until the socket has taken all bytes. After an error, no later bytes are sent.
func (t *transport) flush() error {
	for {
		t.mu.Lock()
		some := t.pending
		t.pending, t.flushing = nil, len(some) > 0
		t.mu.Unlock()
		if len(some) == 0 {
			return nil
		}
		if _, err := t.Conn.Write(some); err != nil {
			return err
		}
	}
}
