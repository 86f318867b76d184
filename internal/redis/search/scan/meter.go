package scan

import "unsafe"

// The estimated times of a search's steps, in nanoseconds. They assume the loops in assembly, also where plain Go runs, so that a
// search counts alike on every node.
const (
	rotateTime  = 10 // for each component of the query
	centerTime  = 6  // for each component of the query and each mean
	chunkTime   = 40 // for applying the filter to a chunk
	rowTime     = 4  // for a row in either loop, besides its components
	compareTime = 10 // for a comparison in a sort
	heapTime    = 40 // for offering a number to a heap

	signsPerNanosecond = 64
	bytesPerNanosecond = 16

	// reportTime is how much time a meter collects before it calls Search.Spend.
	reportTime = 10_000
)

// A meter reports the time and memory of one search to its caller.
type meter struct {
	search     *Search
	unreported int
}

func (m *meter) spend(nanoseconds int) {
	m.unreported += nanoseconds
	if m.unreported >= reportTime {
		m.flush()
	}
}

func (m *meter) flush() {
	if m.search.Spend != nil {
		m.search.Spend(m.unreported)
	}
	m.unreported = 0
}

// appendHeld is like append, but reports the growth of s first.
func appendHeld[T any](m *meter, s []T, element T) []T {
	if len(s) == cap(s) {
		more := max(len(s), 32)
		if m.search.Hold != nil {
			m.search.Hold(more * int(unsafe.Sizeof(element)))
		}
		s = append(make([]T, 0, len(s)+more), s...)
	}
	return append(s, element)
}
