//go:build !testclock

package node

import "time"

// shiftable is true in the test build whose wall clock can be shifted.
const shiftable = false

func wallShift() time.Duration { return 0 }

func synchronised() bool { return kernelSynchronised() }
