//go:build !unix

package server

import "time"

// cpuTime returns 0: the CPU time is unknown on this system.
func cpuTime() (user, system time.Duration) { return 0, 0 }
