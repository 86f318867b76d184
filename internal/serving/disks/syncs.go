package disks

import (
	"slices"
	"time"
)

const (
	// A disk is slow if its syncs take slowSync, and slowFactor times as long as those of the fastest member.
	slowSync, slowFactor = 50 * time.Millisecond, 10
	// syncMemory is how long a node without further syncs still reports its last ones.
	syncMemory = 10 * time.Minute
)

// SyncTimes holds the times of a node's latest syncs.
type SyncTimes struct {
	took  [32]time.Duration
	count uint64
	last  time.Duration // when the latest one ended
}

// Add takes a sync that has just ended.
func (s *SyncTimes) Add(now, took time.Duration) {
	s.took[s.count%uint64(len(s.took))] = min(max(took, time.Microsecond), time.Hour)
	s.count, s.last = s.count+1, now
}

// Usual returns the time that three quarters of the latest syncs have reached, or 0 if there are too few. A busy node notices the end
// of many syncs late, so the median would blame its disk.
func (s *SyncTimes) Usual(now time.Duration) time.Duration {
	if s.count < uint64(len(s.took)) || now > s.last+syncMemory {
		return 0
	}
	sorted := s.took
	slices.Sort(sorted[:])
	return sorted[len(sorted)/4].Truncate(time.Microsecond)
}
