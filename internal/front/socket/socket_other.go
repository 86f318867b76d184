//go:build !linux

package socket

import (
	"net"
	"syscall"
)

// Readable returns 0: the number of readable bytes is unknown on this system.
func Readable(net.Conn) int { return 0 }

// Closed returns false: on this system, only a read shows that the client has closed its connection.
func Closed(net.Conn) bool { return false }

// Raw returns nil: there is no direct access to sockets on this system.
func Raw(net.Conn) syscall.RawConn { return nil }

// Writer is not used on this system.
type Writer struct{ Buffer []byte }

// Write writes nothing.
func (*Writer) Write(syscall.RawConn, []byte) int { return 0 }

// WriteParts writes nothing.
func WriteParts(syscall.RawConn, [3][]byte) int { return 0 }
