package httpd

import (
	"container/list"
	"net"
	"net/http"
	"sync"
)

// limitListener is a listener with at most limit open connections. It always accepts a new connection. If there are
// already limit connections, it closes the one whose state has not changed for the longest time. The state changes when
// the connection is opened, when a request starts, and when it has been answered. So slow and idle clients are replaced
// by probes, which take milliseconds.
type limitListener struct {
	net.Listener
	limit int

	mu      sync.Mutex
	open    *list.List // guarded by mu: of *limitConn, ordered by their latest change of state, oldest first
	evicted uint64     // guarded by mu
}

func newLimitListener(l net.Listener, limit int) *limitListener {
	return &limitListener{Listener: l, limit: limit, open: list.New()}
}

// Accept implements net.Listener.
func (b *limitListener) Accept() (net.Conn, error) {
	c, err := b.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &limitConn{Conn: c, listener: b}
	b.mu.Lock()
	var oldest *limitConn
	if b.open.Len() >= b.limit {
		oldest = b.open.Front().Value.(*limitConn)
		b.evicted++
	}
	conn.element = b.open.PushBack(conn)
	b.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close() // its client is gone or too slow, so it gets no reply
	}
	return conn, nil
}

// changed records a change of state. http.Server calls it as ConnState.
func (b *limitListener) changed(c net.Conn, _ http.ConnState) {
	if conn, ok := c.(*limitConn); ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		if conn.element != nil {
			b.open.MoveToBack(conn.element)
		}
	}
}

// metrics is the Source of the listener's metrics.
func (b *limitListener) metrics(e Emitter) {
	b.mu.Lock()
	open, evicted := b.open.Len(), b.evicted
	b.mu.Unlock()
	e.Gauge("quord_http_connections", "Open HTTP connections.", float64(open))
	e.Gauge("quord_http_connections_limit", "Limit of quord_http_connections.", float64(b.limit))
	e.Counter("quord_http_connections_evicted_total", "Slow or idle HTTP connections closed to make room for new ones.",
		float64(evicted))
}

type limitConn struct {
	net.Conn
	listener *limitListener
	element  *list.Element // guarded by of.mu; nil once closed
}

// Close implements net.Conn. Further calls have no effect on the count.
func (c *limitConn) Close() error {
	c.listener.mu.Lock()
	if c.element != nil {
		c.listener.open.Remove(c.element)
		c.element = nil
	}
	c.listener.mu.Unlock()
	return c.Conn.Close()
}
