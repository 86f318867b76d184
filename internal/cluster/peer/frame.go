package peer

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

const (
	// frameHeader is the length of the header of a frame.
	frameHeader = 4
	// frameLimit is the maximum length of a payload that fits into the header.
	frameLimit = 1<<kindShift - 1
	kindShift  = 28
	// keepaliveLength is the length of the payload of ping and pong, which is a time.
	keepaliveLength = 8
)

// kind is the kind of a frame. The numbers are part of the protocol.
type kind uint8

const (
	kindData kind = iota
	kindPing
	kindPong
)

// header returns the header of a frame.
func header(k kind, length int) uint32 { return uint32(k)<<kindShift | uint32(length) }

// appendKeepalive appends a ping or a pong.
func appendKeepalive(dst []byte, k kind, nanos int64) []byte {
	dst = binary.BigEndian.AppendUint32(dst, header(k, keepaliveLength))
	return binary.BigEndian.AppendUint64(dst, uint64(nanos))
}

// readFrame reads one frame. It allocates the payload after checking its length. It returns io.EOF only at the end of a
// frame.
func readFrame(r *bufio.Reader, limit int) (kind, []byte, error) {
	h, err := r.Peek(frameHeader)
	if err != nil {
		if err == io.EOF && len(h) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return 0, nil, err
	}
	word := binary.BigEndian.Uint32(h)
	k, n := kind(word>>kindShift), int(word&frameLimit)
	switch {
	case k > kindPong:
		return 0, nil, fmt.Errorf("%w: kind %d is unknown", ErrFrame, k)
	case k == kindData && n > limit:
		return 0, nil, fmt.Errorf("%w: %d bytes of payload, at most %d are allowed", ErrFrame, n, limit)
	case k != kindData && n != keepaliveLength:
		return 0, nil, fmt.Errorf("%w: a keepalive frame of %d bytes, want %d", ErrFrame, n, keepaliveLength)
	}
	if _, err := r.Discard(frameHeader); err != nil {
		return 0, nil, err // impossible: Peek has returned these bytes
	}
	payload := make([]byte, n)
	if _, err := io.ReadFull(r, payload); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return 0, nil, err
	}
	return k, payload, nil
}
