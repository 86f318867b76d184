//go:build testschedule

package node

import (
	"os"

	"github.com/quorddb/quord/internal/core/driver"
)

// With the build tag testschedule, TEST_SCHEDULE names the schedule of all syncs, such as "thread,turns". Otherwise the machine's disk
// would decide which code a test runs.
func init() {
	name := os.Getenv("TEST_SCHEDULE")
	if name == "" {
		return
	}
	s, err := driver.Named(name)
	if err != nil {
		panic("node: TEST_SCHEDULE: " + err.Error())
	}
	fixedSchedule = &s
}
