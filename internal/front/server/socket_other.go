//go:build !linux

package server

import (
	"net"
	"syscall"
)

// readableBytes returns 0: the number of readable bytes is unknown on this system.
func readableBytes(net.Conn) int { return 0 }

// clientClosed returns false: on this system, only a read shows that the client has closed its connection.
func clientClosed(net.Conn) bool { return false }

// rawConn returns nil: there is no direct access to sockets on this system.
func rawConn(net.Conn) syscall.RawConn { return nil }

// directWriter is not used on this system.
type directWriter struct{ buffer []byte }

func (*directWriter) write(syscall.RawConn, []byte) int { return 0 }
