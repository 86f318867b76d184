package resp

import "slices"

// Grow prepares a reply for a bulk string of n bytes. A long reply doubles its memory. With append alone it would grow by a quarter, and
// be copied four times as often.
func Grow(dst []byte, n int) []byte {
	const long, framing = 64 << 10, 32
	if len(dst) < long || cap(dst)-len(dst) >= n+framing {
		return dst
	}
	return slices.Grow(dst, max(n+framing, len(dst)))
}
