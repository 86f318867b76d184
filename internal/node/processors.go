package node

import (
	"bytes"
	"math"
	"os"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/core"
)

// processorsEvery is the interval at which the core learns how busy the processors are.
const processorsEvery = 5 * time.Second

// adjustProcessors changes a measurement only with the build tag testload.
var adjustProcessors = func(p core.Processors) core.Processors { return p }

// processorTimes are times since some moment in the past.
type processorTimes struct {
	at     time.Duration // see elapsed
	idle   time.Duration // of all processors of the machine
	used   time.Duration // CPU time of this process
	asleep time.Duration // of the worker
}

// watchProcessors reports to the core how busy the processors are.
func (n *Node) watchProcessors() {
	ticker := time.NewTicker(processorsEvery)
	defer ticker.Stop()
	var last processorTimes
	for {
		now := processorTimes{idle: machineIdle(), used: ProcessTime()}
		n.worker.do(n.ctx, func(c *core.Core) {
			now.at, now.asleep = elapsed(), n.worker.asleep
			if last.at > 0 {
				c.SetProcessors(adjustProcessors(now.since(&last)))
			}
		})
		if last.at > 0 && now.at > last.at {
			n.busy.Store(math.Float64bits(float64(now.used-last.used) / float64(now.at-last.at)))
		}
		last = now
		select {
		case <-ticker.C:
		case <-n.ctx.Done():
			return
		}
	}
}

// since returns how busy the processors were since an earlier moment. Other processes may use some of them, and the process may be
// allowed fewer than the machine has.
func (t *processorTimes) since(earlier *processorTimes) core.Processors {
	part := func(d time.Duration) float64 { return float64(d) / float64(max(t.at-earlier.at, 1)) }
	used := part(t.used - earlier.used)
	p := core.Processors{Lanes: max(laneCount, 1)}
	// If the machine is overloaded, the worker also waits for a processor. It cannot have used more than the whole process.
	p.Worker = max(min(1-part(t.asleep-earlier.asleep), used), 0)
	p.Sessions = min((used-p.Worker)/float64(p.Lanes), 1) // the clients have as many loops at a time as there are lanes
	p.Idle = max(min(part(t.idle-earlier.idle), float64(runtime.GOMAXPROCS(0))-used), 0)
	return p
}

// ProcessTime returns the CPU time of this process.
func ProcessTime() time.Duration {
	var r unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &r) != nil {
		return 0
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// machineIdle returns the idle time of all processors of the machine, or 0 if it is unknown.
func machineIdle() time.Duration {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0
	}
	return idleTime(b)
}

// idleTime returns the idle time in /proc/stat (proc(5)). Its first line is "cpu", followed by times in hundredths of a second: user,
// nice, system, idle, iowait and others.
func idleTime(stat []byte) time.Duration {
	line, _, _ := bytes.Cut(stat, []byte("\n"))
	fields := bytes.Fields(line)
	if len(fields) < 6 || string(fields[0]) != "cpu" {
		return 0
	}
	idle, err := strconv.ParseInt(string(fields[4]), 10, 64)
	wait, err2 := strconv.ParseInt(string(fields[5]), 10, 64)
	if err != nil || err2 != nil {
		return 0
	}
	return time.Duration(idle+wait) * time.Second / 100
}
