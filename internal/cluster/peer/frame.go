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
	kindLongPiece // kindPong + links.Long
	kindCopyPiece
)

// header returns the header of a frame.
func header(k kind, length int) uint32 { return uint32(k)<<kindShift | uint32(length) }

// appendKeepalive appends a ping or a pong.
func appendKeepalive(dst []byte, k kind, nanos int64) []byte {
	dst = binary.BigEndian.AppendUint32(dst, header(k, keepaliveLength))
	return binary.BigEndian.AppendUint64(dst, uint64(nanos))
}

// readHeader reads the header of a frame, and checks its length. It returns io.EOF only before the first byte.
func readHeader(r *bufio.Reader, limit int) (k kind, length int, err error) {
	h, err := r.Peek(frameHeader)
	if err != nil {
		if len(h) > 0 {
			err = unexpected(err)
		}
		return 0, 0, err
	}
	word := binary.BigEndian.Uint32(h)
	k, n := kind(word>>kindShift), int(word&frameLimit)
	switch {
	case k > kindCopyPiece:
		return 0, 0, fmt.Errorf("%w: kind %d is unknown", ErrFrame, k)
	case k == kindPing || k == kindPong:
		if n != keepaliveLength {
			return 0, 0, fmt.Errorf("%w: a keepalive frame of %d bytes, want %d", ErrFrame, n, keepaliveLength)
		}
	case n > limit:
		return 0, 0, fmt.Errorf("%w: %d bytes of payload, at most %d are allowed", ErrFrame, n, limit)
	}
	_, err = r.Discard(frameHeader)
	return k, n, err
}

// readPayload reads the payload of a frame.
func readPayload(r *bufio.Reader, length int) ([]byte, error) {
	payload := make([]byte, length)
	if _, err := io.ReadFull(r, payload); err != nil {
		return nil, unexpected(err)
	}
	return payload, nil
}

// unexpected returns the error of a read in the middle of a frame.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
