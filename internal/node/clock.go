package node

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/core"
)

// monotonic returns the time since the machine started, including suspensions. So a lease does not seem valid longer
// because the machine was suspended.
func monotonic() time.Duration {
	var ts unix.Timespec
	if err := readLeaseClock(&ts); err != nil {
		panic("node: the machine has no clock that counts suspensions: " + err.Error())
	}
	return time.Duration(ts.Nano())
}

// started is the origin of elapsed.
var started = time.Now()

// elapsed returns the time since the start of the process, without suspensions. It measures how long something took. It needs no system
// call, unlike monotonic.
func elapsed() time.Duration { return time.Since(started) }

// wall returns the wall clock. The core and all messages to other nodes use this function, so that the build for tests
// of wrong clocks (wall_shifted.go) shifts all of them.
func wall() time.Time { return time.Now().Add(wallShift()) }

// wallAt returns the time since 1970 of an earlier moment, by the present setting of the wall clock.
//
// time.Now reads the wall clock and then the monotonic one. If the thread is interrupted in between, the result is too early by as long.
// So the later of two results counts.
func wallAt(moment time.Time) time.Duration {
	read := func() time.Duration {
		now := wall()
		return time.Duration(now.UnixNano()) - now.Sub(moment)
	}
	return max(read(), read())
}

// syncedEvery is the interval at which the kernel is asked whether the wall clock is synchronised. An older answer is
// harmless, because the core does not trust a clock that has just jumped.
const syncedEvery = time.Second

var foreignUnit atomic.Bool

// ExpectForeignUnit tells the nodes of this process that its unit of systemd was written for another program. The filter of such a unit
// may kill the process when it asks the kernel about the clock, as that of Debian's Redis does.
func ExpectForeignUnit() { foreignUnit.Store(true) }

// clock reads the clocks of the machine for the core. Only the goroutine that may use the core uses it.
type clock struct {
	synced bool
	asked  time.Duration // time of the latest query of the kernel; 0 if there was none
}

func (c *clock) now() core.Now {
	mono := monotonic()
	w := wall()
	if c.asked == 0 || mono-c.asked >= syncedEvery {
		c.synced, c.asked = synchronised(), mono
	}
	return core.Now{Mono: mono, Wall: w.UnixMilli(), Fraction: time.Duration(w.Nanosecond()) % time.Millisecond, Synced: c.synced}
}
