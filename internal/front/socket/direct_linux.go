package socket

import (
	"io"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Reader reads from a socket like its net.Conn, but with less work for Go's scheduler; see direct.
type Reader struct {
	raw   syscall.RawConn
	into  []byte
	n     int
	errno syscall.Errno
	read  func(fd uintptr) bool // made once, because it is allocated
}

// NewReader returns a reader of a connection that obeys its deadline. It is the connection itself unless that is a plain socket.
func NewReader(conn net.Conn) io.Reader {
	r := &Reader{raw: Raw(conn)}
	if r.raw == nil {
		return conn
	}
	r.read = func(fd uintptr) bool {
		r.n, r.errno = direct(unix.SYS_RECVFROM, fd, r.into)
		return r.errno != unix.EAGAIN
	}
	return r
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	r.into = p
	err := r.raw.Read(r.read)
	r.into = nil
	switch {
	case err != nil:
		return 0, err
	case r.errno != 0:
		return 0, os.NewSyscallError("read", r.errno)
	case r.n == 0:
		return 0, io.EOF
	}
	return r.n, nil
}
