//go:build !unix

package process

import "time"

// CPUTime returns 0: the CPU time is unknown on this system.
func CPUTime() (user, system time.Duration) { return 0, 0 }
