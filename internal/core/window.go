package core

import "time"

// The unacknowledged chunks of a snapshot must fill the link for a round trip. So the window of a transfer is twice the bytes that were
// acknowledged in the last one. It doubles while it limits the transfer, and shrinks if the link or the receiver does.
const (
	// minWindow is the least window, in bytes. A single chunk may be larger.
	minWindow = 1 << 20
	// maxWindow bounds a window. Transfers exceed minWindow only while all together have fewer unacknowledged bytes.
	maxWindow = 16 << 20
	// bytesPerChunk bounds the number of chunks in a window: each counts as at least so many bytes.
	bytesPerChunk = 64 << 10
)

// window is the flow control of an outgoing snapshot.
type window struct {
	bytes  int // 0 before the first measurement
	since  time.Duration
	stored int64 // outgoing.storedBytes at that time
}

// measure adjusts the window once in each round trip. stored is the size of all acknowledged chunks.
func (w *window) measure(now, roundTrip time.Duration, stored int64) {
	if took := now - w.since; took > roundTrip {
		w.bytes = int(min(2*float64(stored-w.stored)*float64(roundTrip)/float64(took), maxWindow))
		w.since, w.stored = now, stored
	}
}

// windowOpen reports whether the next chunk of a snapshot may be sent.
func (m *transfers) windowOpen(o *outgoing) bool {
	if int(o.sent-o.stored) < len(o.sizes) {
		// The chunk is sent again. The receiver may have stored it meanwhile, and its answers count only for chunks that are sent.
		return true
	}
	used := max(o.unackedBytes, int(o.sent-o.stored)*bytesPerChunk)
	if used < minWindow || used >= o.window.bytes {
		return used < minWindow
	}
	all := 0
	for _, other := range m.out {
		all += other.unackedBytes
	}
	return all < maxWindow
}
