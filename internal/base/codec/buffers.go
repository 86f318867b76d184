package codec

import "sync"

// The owner of a buffer keeps it up to keptBuffer. Longer ones are shared, and the collector frees them after a burst. Otherwise a busy node
// would allocate five bytes for each one that it sends.
const keptBuffer, maxSharedBuffer = 1 << 20, 16 << 20

var sharedBuffers sync.Pool // of *[]byte

// GrowBuffer is like slices.Grow for a buffer that ends with ReuseBuffer. b must not be used afterwards.
func GrowBuffer(b []byte, n int) []byte {
	size := len(b) + n
	if size <= cap(b) {
		return b
	}
	if size > keptBuffer/2 {
		if shared, ok := sharedBuffers.Get().(*[]byte); ok && cap(*shared) >= size {
			return append(*shared, b...)
		}
	}
	return append(make([]byte, 0, size+min(size, maxSharedBuffer/4)), b...)
}

// ReuseBuffer returns b without its content, or nil if it is too long to be kept. The caller must keep no other slice of b.
func ReuseBuffer(b []byte) []byte {
	if b = b[:0]; cap(b) <= keptBuffer {
		return b
	}
	if cap(b) <= maxSharedBuffer {
		shared := b
		sharedBuffers.Put(&shared)
	}
	return nil
}
