package socket

import (
	"net"
	"syscall"

	"github.com/quorddb/quord/internal/base/loop"
	"golang.org/x/sys/unix"
)

// Readable returns the number of bytes that can be read from a connection without blocking; 0 means unknown.
func Readable(conn net.Conn) (n int) {
	control(conn, func(fd int) {
		if ready, err := unix.IoctlGetInt(fd, unix.TIOCINQ); err == nil {
			n = ready
		}
	})
	return n
}

// Closed reports whether the client has closed its connection, also if there is unread input before the end.
func Closed(conn net.Conn) (ended bool) {
	control(conn, func(fd int) {
		state := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(state, 0)
		ended = n > 0 && err == nil // it also reports errors of the connection
	})
	return ended
}

// control calls fn with the file descriptor of a connection, if it has one.
func control(conn net.Conn, fn func(fd int)) {
	s, ok := Below(conn).(syscall.Conn)
	if !ok {
		return
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { fn(int(fd)) }) // fails only on a closed connection; then the result is unknown
}

// Raw returns the access to the socket of a connection, or nil if it has none.
func Raw(conn net.Conn) syscall.RawConn {
	s, ok := conn.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

// Writer writes to sockets without waiting for their receivers.
type Writer struct {
	Buffer  []byte // for the caller
	text    []byte
	sent    int
	control func(fd uintptr)
}

// Write writes as much of text as the socket takes, and returns the number of bytes. It reports no error: the next write
// to the connection does.
func (w *Writer) Write(to syscall.RawConn, text []byte) int {
	if len(text) == 0 {
		return 0
	}
	if w.control == nil { // made once, because it is allocated
		w.control = func(fd uintptr) { w.sent, _ = loop.Send(fd, w.text) } // the next write reports an error
	}
	w.text, w.sent = text, 0
	_ = to.Control(w.control) // fails only on a closed connection
	w.text = nil
	return w.sent
}

// WriteParts is like Writer.Write for the concatenation of three parts. The first must not be empty.
func WriteParts(to syscall.RawConn, parts [3][]byte) (sent int) {
	_ = to.Control(func(fd uintptr) { sent, _ = loop.SendParts(fd, parts) })
	return sent
}
