package socket

import "net"

// Layer is a connection that transforms the bytes of a socket, as TLS does. Readable and Closed look at its socket. Raw returns nil
// for it, because a direct write would bypass the layer.
type Layer interface {
	Socket() net.Conn
	// Buffered returns more than 0 if the layer holds input that Read has not returned.
	Buffered() int
	// Drained reports whether Read can return only after the socket has. It is for the goroutine that reads.
	Drained() bool
}

// Below returns the socket of a connection that may be a Layer.
func Below(conn net.Conn) net.Conn {
	if l, ok := conn.(Layer); ok {
		return l.Socket()
	}
	return conn
}
