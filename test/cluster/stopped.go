package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// awaitStopped waits until no thread of a process runs after SIGSTOP. The thread that takes the signal stops the
// others, and on a busy machine they can still acknowledge a write before it does.
func awaitStopped(pid int) error {
	const within = 30 * time.Second // a thread in fsync stops only when the call returns
	for until := time.Now().Add(within); time.Now().Before(until); time.Sleep(time.Millisecond) {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is valid
		if !slices.ContainsFunc(threads, threadRuns) {
			return nil
		}
	}
	return fmt.Errorf("process %d still runs %v after SIGSTOP", pid, within)
}

// threadRuns reports whether the thread with this file of its state is neither stopped nor gone.
func threadRuns(stat string) bool {
	b, err := os.ReadFile(stat)
	state := b[bytes.LastIndexByte(b, ')')+1:]
	return err == nil && len(state) > 1 && !bytes.ContainsAny(state[1:2], "TtZX")
}
