package peer

import "errors"

// ErrSuspended is the cause of the connections that Suspend ends or prevents.
var ErrSuspended = errors.New("this node has suspended its connections")

// Suspend ends all connections, and prevents new ones until Resume is called. To the other nodes, this one seems to have died. A
// handshake that is under way may still succeed, so the caller repeats the call from time to time. Suspend does not wait for the Handler.
func (t *Transport) Suspend() {
	t.suspended.Store(true)
	for _, c := range *t.live.Load() {
		c.close(ErrSuspended)
	}
}

// Resume allows connections again.
func (t *Transport) Resume() { t.suspended.Store(false) }
