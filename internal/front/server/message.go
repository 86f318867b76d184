package server

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/resp"
)

// message is a reply to no command. All clients that receive it share it.
type message struct {
	encoded []byte // in RESP3
	resp2   []byte // in RESP2, if more than the first byte differs
	first   byte   // the first byte in RESP2 otherwise
	// head precedes encoded if messages share that. Then encoded is longer than freeReplies, so the message is sent alone, by split.
	head []byte
}

// newMessage returns a message for session.push. reply is one complete RESP3 reply.
func newMessage(reply []byte) *message {
	m := &message{encoded: reply, first: reply[0]}
	if sameInRESP2(reply) {
		return m
	}
	old, err := resp.Downgrade(nil, reply)
	switch {
	case err != nil: // only for a malformed reply; then both forms are the same
	case bytes.Equal(old[1:], reply[1:]):
		m.first = old[0]
	default:
		m.resp2 = old
	}
	return m
}

// newPush returns a message that is a push of bulk strings, which takes no conversion.
func newPush(reply []byte) *message { return &message{encoded: reply, first: '*'} }

// appendTo appends the message in a version of the protocol.
func (m *message) appendTo(dst []byte, proto uint8) []byte {
	if proto == 2 && m.resp2 != nil {
		return append(dst, m.resp2...)
	}
	start := len(dst)
	dst = append(dst, m.encoded...)
	if proto == 2 {
		dst[start] = m.first
	}
	return dst
}

// split returns the message in two parts, of which only the short first one is a copy.
func (m *message) split(proto uint8) (first, rest []byte) {
	if m.head != nil {
		first = bytes.Clone(m.head)
		if proto == 2 {
			first[0] = m.first
		}
		return first, m.encoded
	}
	if proto == 2 && m.resp2 != nil {
		return nil, m.resp2
	}
	if proto == 3 || m.first == m.encoded[0] {
		return nil, m.encoded
	}
	n := min(16, len(m.encoded))
	first = bytes.Clone(m.encoded[:n])
	first[0] = m.first
	return first, m.encoded[n:]
}
