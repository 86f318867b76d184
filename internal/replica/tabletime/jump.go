package tabletime

import "time"

const (
	// JumpLimit is how far a wall clock may deviate from the monotonic clock before this counts as a jump.
	JumpLimit = time.Minute
	// DistrustFor is how long a clock does not count as synchronised after a jump, even if the kernel says so.
	DistrustFor = time.Minute
)

// JumpDetector detects jumps of a node's wall clock. The zero value is ready to use.
type JumpDetector struct {
	begun  bool
	jumped bool
	offset int64         // wall clock minus monotonic clock at since, in milliseconds
	since  time.Duration // the time of the first reading, or of the last jump
	// proven is set once the clock has been synchronised or steady, and doubted if it has jumped after that.
	proven, doubted bool
}

// Seen is the state of a JumpDetector for the next process: at Since on the monotonic clock, the wall clock was Offset
// milliseconds ahead of it.
type Seen struct {
	Offset int64
	Since  time.Duration
}

// Resume returns a JumpDetector that continues the observation of an earlier process, so that the clock stays as steady
// as it was. It returns a new one if the wall clock has jumped since, or if the machine has restarted.
func Resume(s Seen, mono time.Duration, wall int64) JumpDetector {
	off := wall - mono.Milliseconds() - s.Offset
	if s.Since > mono || max(off, -off) > JumpLimit.Milliseconds() {
		return JumpDetector{}
	}
	return JumpDetector{begun: true, offset: s.Offset, since: s.Since}
}

// Seen returns the state that the next process passes to Resume.
func (w *JumpDetector) Seen() Seen { return Seen{w.offset, w.since} }

// Observe records a reading of both clocks. synced is the kernel's report that the wall clock is synchronised. Observe
// returns the evidence that the wall clock is right.
func (w *JumpDetector) Observe(mono time.Duration, wall int64, synced bool) Trust {
	offset := wall - mono.Milliseconds()
	off := offset - w.offset
	if !w.begun || max(off, -off) > JumpLimit.Milliseconds() {
		*w = JumpDetector{begun: true, jumped: w.begun, offset: offset, since: mono, proven: w.proven, doubted: w.proven}
	}
	t := Trust{Synced: synced, Steady: max(mono-w.since, 0)}
	if w.jumped && t.Steady < DistrustFor {
		t.Synced = false
	}
	if t.Synced || t.Steady >= SteadyFor {
		w.proven, w.doubted = true, false
	}
	t.Jumped = w.doubted
	return t
}
