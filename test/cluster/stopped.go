package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// awaitStopped waits until no thread of a process runs after SIGSTOP, for at most two seconds. The thread that takes the signal stops the
// others, and on a busy machine they can still acknowledge a write before it does.
func awaitStopped(pid int) {
	for until := time.Now().Add(2 * time.Second); time.Now().Before(until); time.Sleep(time.Millisecond) {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is valid
		if !slices.ContainsFunc(threads, threadRuns) {
			return
		}
	}
}

// threadRuns reports whether the thread with this file of its state is neither stopped nor gone.
func threadRuns(stat string) bool {
	b, err := os.ReadFile(stat)
	state := b[bytes.LastIndexByte(b, ')')+1:]
	return err == nil && len(state) > 1 && !bytes.ContainsAny(state[1:2], "TtZX")
}
