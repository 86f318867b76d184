// Package socket adds operations to a net.Conn: it counts unread input, notices a closed connection without a read,
// and writes without waiting for the receiver.
//
// All of this only saves time or memory. On systems other than Linux, and for a connection without a file descriptor,
// the functions know nothing and write nothing, and the caller falls back on the methods of net.Conn.
package socket
