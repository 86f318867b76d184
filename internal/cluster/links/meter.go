package links

import (
	"slices"
	"sync"
	"time"
)

const (
	// A frame that has been under way for slowFrame occupies its link. That lasts for afterFrame and two round trips after its latest
	// bytes, in which the answers arrive that have waited for it.
	slowFrame, afterFrame = 100 * time.Millisecond, 200 * time.Millisecond
	// sampleBytes is the number of bytes in one sample of the rate.
	sampleBytes = 2 << 20
)

// Meter measures one connection. Its times come from one monotonic clock, and are above 0.
type Meter struct {
	mu sync.Mutex
	// All below is guarded by mu.
	roundTrips [16]time.Duration // the latest ones, in a circle
	pings      int
	rates      [4]int64 // likewise. The best one counts, because TCP begins slowly, and the sender may pause.
	samples    int
	bytes      int           // of the next sample
	took       time.Duration // of the next sample
	occupiedAt time.Duration
}

// Pinged records a round trip.
func (m *Meter) Pinged(roundTrip time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.roundTrips[m.pings%len(m.roundTrips)] = roundTrip
	m.pings++
}

// Received records that the receiver has waited for some bytes in the middle of a frame.
func (m *Meter) Received(bytes int, waited time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes, m.took = m.bytes+bytes, m.took+waited
	if m.bytes >= sampleBytes {
		m.rates[m.samples%len(m.rates)] = int64(m.bytes) * int64(time.Second) / int64(max(m.took, time.Microsecond))
		m.samples, m.bytes, m.took = m.samples+1, 0, 0
	}
}

// Moved records that bytes of a long message were sent or received now. The message has been under way since begun.
func (m *Meter) Moved(begun, now time.Duration) {
	if now-begun < slowFrame {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.occupiedAt = now
}

// Link returns the measurements. Queued and Written are 0.
func (m *Meter) Link(now time.Duration) (l Link) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pings > 0 {
		l.RoundTrip = slices.Min(m.roundTrips[:min(m.pings, len(m.roundTrips))])
	}
	if m.samples >= len(m.rates) {
		l.Rate = slices.Max(m.rates[:])
	}
	l.Occupied = m.occupiedAt > 0 && now < m.occupiedAt+afterFrame+2*l.RoundTrip
	return l
}
