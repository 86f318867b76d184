package hyperloglog

import (
	"math"
	"testing"
)

// A client can store registers whose estimate exceeds an int64. Replicas with different processors must give one reply.
func TestHugeCountsAreTheSameEverywhere(t *testing.T) {
	for value, want := range map[uint8]int64{49: 6653256548922161152, 50: math.MinInt64, longest: math.MaxInt64} {
		var r Registers
		for i := range r {
			r[i] = value
		}
		if got := r.Count(); got != want {
			t.Errorf("registers of %d count %d, want %d", value, got, want)
		}
	}
}
