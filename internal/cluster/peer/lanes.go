package peer

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// The frames of the lanes links.Long and links.Copy travel in pieces, so that short frames can pass them.

const (
	// maxPiece is the payload of a piece. With its header it fills whole records of TLS.
	maxPiece = links.Piece - frameHeader
	// longInOrder is the size from which SendInOrder uses the lane links.Long. It is more than links.LongMessage, because all later
	// frames have to follow.
	longInOrder = 1 << 20
	// inOrder stands for the lane that addInOrder chooses.
	inOrder = links.Lanes
)

// lane holds the waiting frames of links.Long or links.Copy. Its buffers begin with room for one header.
type lane struct {
	// These are guarded by outbox.mu.
	pending, spare []byte
	bytes          int    // of pending, and of the rest of taken
	queued         uint64 // all bytes so far

	// Only the writer uses these.
	taken   []byte
	takenAt time.Duration // 0 until its first piece is written
	next    int           // the offset of the first byte in taken that is not written
	end     int           // the end of the frame that has this byte, or next between two frames
}

// addTo is like add for the lanes links.Long and links.Copy.
func (o *outbox) addTo(which links.Lane, payload []byte, limit int) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.admit(payload, limit); err != nil {
		return err
	}
	l := &o.lanes[which]
	l.pending = codec.GrowBuffer(l.pending, 2*frameHeader+len(payload))
	l.pending = l.pending[:max(len(l.pending), frameHeader)]
	l.pending = append(binary.BigEndian.AppendUint32(l.pending, header(kindData, len(payload))), payload...)
	l.bytes += frameHeader + len(payload)
	l.queued += uint64(frameHeader + len(payload))
	o.wakeWriter()
	return nil
}

// written returns the number of bytes that have left the lane. outbox.mu is held.
func (l *lane) written() uint64 { return l.queued - uint64(l.bytes) }

// addInOrder adds a frame for SendInOrder. A short frame takes the lane links.Long too, while an earlier one waits there.
func (o *outbox) addInOrder(payload []byte, limit int) error {
	l := &o.lanes[links.Long]
	o.mu.Lock()
	follows := l.written() < o.inOrderEnd
	o.mu.Unlock()
	if !follows && len(payload) < longInOrder {
		return o.add(payload, limit)
	}
	if err := o.addTo(links.Long, payload, limit); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.inOrderEnd = l.queued
	return nil
}

// take gives the pending frames to the writer if it has none. It reports whether the writer has any now. outbox.mu is held.
func (l *lane) take() bool {
	if l.taken == nil && len(l.pending) > 0 {
		l.taken, l.pending, l.spare = l.pending, l.spare, nil
		l.takenAt, l.next, l.end = 0, frameHeader, frameHeader
	}
	return l.taken != nil
}

// cut returns the next bytes to write: a piece with its header, or a whole frame if that is short. A header overwrites
// bytes that are already written.
func (l *lane) cut(which links.Lane) []byte {
	from := l.next
	if from == l.end {
		l.end += frameHeader + int(binary.BigEndian.Uint32(l.taken[from:]))
		if l.end-from <= links.Piece {
			l.next = l.end
			return l.taken[from:l.end]
		}
	}
	l.next = min(from+maxPiece, l.end)
	binary.BigEndian.PutUint32(l.taken[from-frameHeader:], header(kindPong+kind(which), l.next-from))
	return l.taken[from-frameHeader : l.next]
}

// wrote records that the result of cut was written. It had n bytes of frames.
func (o *outbox) wrote(l *lane, n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	l.bytes -= n
	if l.next == len(l.taken) {
		l.spare, l.taken = codec.ReuseBuffer(l.taken), nil
	}
}

// flushPieces writes the next piece of each lane, and reports whether there was any.
func (w *flusher) flushPieces() (wrote bool, err error) {
	c := w.c
	for which := links.Long; which < links.Lanes; which++ {
		l := &c.out.lanes[which]
		if l.taken == nil {
			continue
		}
		if l.takenAt == 0 {
			l.takenAt = c.t.now()
		}
		w.limitUnsent()
		from := l.next
		if err := w.write(l.cut(which)); err != nil {
			return false, err
		}
		if which == links.Long {
			c.meter.Moved(l.takenAt, c.t.now())
		}
		c.out.wrote(l, l.next-from)
		wrote = true
	}
	return wrote, nil
}

// limitUnsent keeps the kernel from taking megabytes that short frames could not pass, once the link is found far or slow.
// On other links that would cost throughput.
func (w *flusher) limitUnsent() {
	if w.limited {
		return
	}
	l := w.c.meter.Link(w.c.t.now())
	if w.limited = l.RoundTrip >= links.Far || l.Occupied; !w.limited {
		return
	}
	socket, ok := w.c.socket().(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		// Without the option the connection still works, and short frames wait longer.
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, links.MaxUnsent)
		})
	}
}

// arrival is a frame whose pieces are being received.
type arrival struct {
	payload []byte // its capacity is the length of the whole; nil between two frames
	begun   time.Duration
}

// readPiece reads a piece of n bytes, after its header. It returns the payload of the frame if the piece completes it, and otherwise nil.
func (a *arrival) readPiece(r *bufio.Reader, n, limit int) ([]byte, error) {
	if a.payload == nil {
		k, size, err := readHeader(r, limit)
		switch {
		case err != nil:
			return nil, unexpected(err)
		case k != kindData || n < frameHeader:
			return nil, fmt.Errorf("%w: a first piece of %d bytes begins a frame of kind %d", ErrFrame, n, k)
		}
		a.payload, n = make([]byte, 0, size), n-frameHeader
	}
	have := len(a.payload)
	if n > cap(a.payload)-have {
		return nil, fmt.Errorf("%w: a piece of %d bytes, but its frame lacks only %d", ErrFrame, n, cap(a.payload)-have)
	}
	a.payload = a.payload[:have+n]
	if _, err := io.ReadFull(r, a.payload[have:]); err != nil {
		return nil, unexpected(err)
	}
	whole := a.payload
	if len(whole) < cap(whole) {
		return nil, nil
	}
	a.payload = nil
	return whole, nil
}

// Link describes the connection to a node.
func (t *Transport) Link(to ident.NodeID) links.Link {
	c := (*t.live.Load())[to]
	if c == nil {
		return links.Link{}
	}
	l := c.meter.Link(t.now())
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	l.Queued, l.Written = c.out.lanes[links.Long].queued, c.out.lanes[links.Long].written()
	return l
}

// now is nanos as a duration.
func (t *Transport) now() time.Duration { return time.Duration(t.nanos()) }
