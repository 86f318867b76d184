package costly

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"sync/atomic"
	"testing"
)

// TakenPerCounted is the memory that a command may take, as a multiple of what it may count. A node has six times command-memory-limit,
// and its store needs the rest.
const TakenPerCounted = 5

// exactCollections is the GODEBUG with which a collection takes no garbage for live memory. Set it to run a single section.
const exactCollections = "gcstoptheworld=1"

// Prepare reports whether a test can call Taken in this process. If not, it has run the test in another one.
func Prepare(t *testing.T) bool {
	if !strings.Contains(os.Getenv("GODEBUG"), exactCollections) {
		again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", fmt.Sprint("-test.short=", testing.Short()), "-test.timeout=20m") //nolint:gosec // the test's own binary
		again.Env = append(os.Environ(), "GODEBUG="+exactCollections)
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return false
	}
	before := runtime.GOMAXPROCS(1) // so Taken gets a turn after each collection
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	return true
}

// Taken returns the bytes that fn allocates. If these are more than enough, it calls fn again to leave out the garbage: it returns the
// most that any of frequent collections has found in use.
func Taken(enough int, fn func()) int {
	const allocated, live = "/gc/heap/allocs:bytes", "/gc/heap/live:bytes"
	before := heapMetric(allocated)
	fn()
	if all := heapMetric(allocated) - before; all <= enough {
		return all
	}
	runtime.GC()
	runtime.GC() // empties the pools
	before = heapMetric(live)
	defer debug.SetGCPercent(debug.SetGCPercent(max(1, 100*(enough/4)/(before+enough))))
	var ended atomic.Bool
	peak := make(chan int)
	go func() {
		most := 0
		for ; !ended.Load(); runtime.Gosched() {
			most = max(most, heapMetric(live))
		}
		peak <- max(most, heapMetric(live))
	}()
	fn()
	ended.Store(true)
	return <-peak - before
}

func heapMetric(name string) int {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}
