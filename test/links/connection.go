package links

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxInFlight bounds the undelivered bytes in one direction of a connection, apart from those that fill a link with a Rate. maxChunks
	// bounds their chunks.
	maxInFlight, maxChunks = 1 << 20, 4096
	// chunkSize is the size of one read.
	chunkSize = 32 << 10
	// maxQueued is how long bytes wait for a link with a Rate, as in a router. Further ones wait in the socket of the sender.
	maxQueued = 30 * time.Millisecond
)

// connection joins the socket of the dialling node with a socket to the dialled node.
type connection struct {
	net      *Network
	from, to string // dialler, dialled
	there    *direction
	back     *direction
	once     sync.Once
	done     chan struct{} // closed by reset
}

// direction carries the data from one side to the other.
type direction struct {
	from, to string
	src, dst *net.TCPConn
	chunks   chan chunk    // undelivered chunks, in order
	inFlight atomic.Int64  // their bytes
	room     chan struct{} // gets a value when a chunk is delivered
}

func newDirection(from, to string, src, dst *net.TCPConn) *direction {
	return &direction{from: from, to: to, src: src, dst: dst, chunks: make(chan chunk, maxChunks), room: make(chan struct{}, 1)}
}

// chunk is a piece of the stream, or its end.
type chunk struct {
	due   time.Time
	bytes []byte
	end   error // io.EOF: the sender closed its side; other errors: its connection was reset
}

func newConnection(n *Network, from, to string, in, out *net.TCPConn) *connection {
	return &connection{
		net: n, from: from, to: to, done: make(chan struct{}),
		there: newDirection(from, to, in, out),
		back:  newDirection(to, from, out, in),
	}
}

// run forwards both directions until both have ended.
func (c *connection) run() {
	var wg sync.WaitGroup
	for _, d := range []*direction{c.there, c.back} {
		wg.Go(func() { c.read(d) })
		wg.Go(func() { c.write(d) })
	}
	wg.Wait()
	c.reset()
}

// reset resets both sockets.
func (c *connection) reset() {
	c.once.Do(func() {
		close(c.done)
		reset(c.there.src)
		reset(c.there.dst)
	})
}

func reset(conn *net.TCPConn) {
	_ = conn.SetLinger(0) // fails only if the connection is closed already
	_ = conn.Close()
}

// read reads from the sender and determines when each chunk arrives.
func (c *connection) read(d *direction) {
	last := time.Now()
	var free time.Time // when the link has transmitted all chunks
	limited := false
	send := func(bytes []byte, end error) bool {
		l, _ := c.net.link(d.from, d.to)
		if now := time.Now(); free.Before(now) {
			free = now
		}
		if l.Rate > 0 {
			if !limited { // the kernel would let the socket grow to megabytes
				limited = d.src.SetReadBuffer(max(int(l.Rate/100), 64<<10)) == nil
			}
			free = free.Add(time.Duration(len(bytes)) * time.Second / time.Duration(l.Rate))
			time.Sleep(time.Until(free) - maxQueued)
		}
		for d.inFlight.Load() >= maxInFlight+int64(2*float64(l.Rate)*(l.Delay+maxQueued).Seconds()) {
			select {
			case <-d.room:
			case <-c.done:
				return false
			}
		}
		d.inFlight.Add(int64(len(bytes)))
		due := free.Add(c.net.late(d.from, d.to))
		if due.Before(last) {
			due = last
		}
		last = due
		select {
		case d.chunks <- chunk{due, bytes, end}:
			return end == nil
		case <-c.done:
			return false
		}
	}
	for b := make([]byte, chunkSize); ; {
		n, err := d.src.Read(b)
		if n > 0 && !send(slices.Clone(b[:n]), nil) {
			return
		}
		if err != nil {
			send(nil, err)
			return
		}
	}
}

// write delivers each chunk when it is due and the direction is not cut.
func (c *connection) write(d *direction) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var next chunk
		select {
		case next = <-d.chunks:
		case <-c.done:
			return
		}
		if wait := time.Until(next.due); wait > 0 {
			timer.Reset(wait)
			select {
			case <-timer.C:
			case <-c.done:
				return
			}
		}
		if !c.await(d.from, d.to) {
			return
		}
		switch {
		case errors.Is(next.end, io.EOF):
			_ = d.dst.CloseWrite() // if this fails, the other direction gets the error
			return
		case next.end != nil:
			c.reset()
			return
		}
		n, err := d.dst.Write(next.bytes)
		c.net.delivered(n)
		d.inFlight.Add(-int64(len(next.bytes)))
		select {
		case d.room <- struct{}{}:
		default:
		}
		if err != nil {
			// The receiver has closed its socket. The sender learns of it when the opposite direction is not cut.
			if c.await(d.to, d.from) {
				c.reset()
			}
			return
		}
	}
}

// await waits until the direction is not cut. It returns false if the connection or the network is closed first.
func (c *connection) await(from, to string) bool {
	for {
		link, changed := c.net.link(from, to)
		if !link.Cut {
			return true
		}
		select {
		case <-changed:
		case <-c.done:
			return false
		case <-c.net.closed:
			return false
		}
	}
}

func (n *Network) delivered(bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stats.Bytes += int64(bytes)
}
