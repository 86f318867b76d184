// Package secure serves TLS 1.2 and 1.3 beside plain text on one port.
//
// The first byte tells them apart: a TLS record of a handshake begins with 0x16, and no command of Redis or request of HTTP
// does. The byte is only peeked at, so a plain connection stays a bare socket and costs nothing afterwards.
//
// A Gate makes the handshakes, in which it may verify the certificates of clients. It counts the plain clients, and refuses those of other
// machines if TLS is required. A Conn is a TLS connection that has the two abilities of a socket on which sessions rely: it reads all input that has arrived, and
// it can write without waiting. It gives no access to its socket for writing, so no plain text can leave it.
//
// The package starts no goroutine: the functions that wait are called on the goroutine of the connection.
package secure
