package peer

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
)

var (
	// ErrNoConnection is returned by Send if there is no connection to the node.
	ErrNoConnection = errors.New("no connection to this node")
	// ErrQueueFull is returned by Send if the queue of the connection has no room for the frame.
	ErrQueueFull = errors.New("queue to this node is full")
	// ErrTooLarge is returned by Send if the payload is longer than Settings.MaxFrame.
	ErrTooLarge = errors.New("payload exceeds the largest frame")
	// ErrSelf is returned by DialSeed if the address is that of this node, and by Send to this node.
	ErrSelf = errors.New("the other end is this node itself")
	// ErrClosed is returned by all methods after Close. It is also the cause of connections that Close ends.
	ErrClosed = errors.New("transport is closed")
	// ErrConnecting is returned by DialSeed while another connection to the same node is being established.
	ErrConnecting = errors.New("another connection to this node is being made")

	// ErrHungUp is the cause of a connection that the other side closed, possibly because its process was killed.
	ErrHungUp = errors.New("the other side closed the connection")
	// ErrSilent is the cause of a connection on which no data arrived for Settings.Silence.
	ErrSilent = errors.New("nothing heard from the other side for too long")
	// ErrStalled is the cause of a connection on which the other side accepted no data for Settings.WriteTimeout.
	ErrStalled = errors.New("the other side takes no data")
	// ErrReplaced is the cause of a connection that the other side had lost and has established again.
	ErrReplaced = errors.New("replaced by a newer connection")
	// ErrDropped is the cause of a connection that DropPeer ended.
	ErrDropped = errors.New("peer dropped")

	// ErrHandshake is wrapped by the errors of invalid handshakes.
	ErrHandshake = errors.New("handshake failed")
	// ErrStranger is returned by Config.Check if a node has not proved that it may connect. A dialler gets it as well
	// if the other end closes the connection without an answer.
	ErrStranger = errors.New("the node has not proved that it may connect")
	// ErrNotQuord is wrapped by the error of a handshake if the other end is not a Quord node: it does not speak TLS, or
	// uses another protocol over TLS.
	ErrNotQuord = errors.New("the other end does not speak Quord's peer protocol")
	// ErrNoAnswer is wrapped by the error of a TLS handshake that exceeded Settings.HandshakeTimeout. The other end may
	// be a slow or paused node, or another server that waits for more input.
	ErrNoAnswer = errors.New("the other end did not answer in time")
	// ErrFrame is wrapped by the errors of invalid frames.
	ErrFrame = errors.New("invalid frame")
)

// RefusedError is returned if one of two nodes refuses the connection.
type RefusedError struct {
	// ID is the node at the other end.
	ID ident.NodeID
	// ByPeer is true if the other node refused this one, and false if this node refused the other.
	ByPeer bool
	// Reason is the text of the refusing node. It is printable and has at most 1024 bytes.
	Reason string
	// Detail is information for this node's program: the result of the method Detail of the error from the other node's
	// Check, at most 255 bytes. It is empty if this node refused the other.
	Detail string
	// Cause is the error of Config.Check; nil if the other node refused.
	Cause error
}

// DetailOf returns the result of the method Detail of an error from Config.Check, or "" if there is none.
func DetailOf(refusal error) string {
	var d interface{ Detail() string }
	if errors.As(refusal, &d) {
		return d.Detail()
	}
	return ""
}

// Error returns a text with the other node, the direction of the refusal, and the reason.
func (e *RefusedError) Error() string {
	if e.ByPeer {
		return fmt.Sprintf("refused by node %s: %s", e.ID.Short(), e.Reason)
	}
	return fmt.Sprintf("refused node %s: %s", e.ID.Short(), e.Reason)
}

// Unwrap returns Cause.
func (e *RefusedError) Unwrap() error { return e.Cause }
