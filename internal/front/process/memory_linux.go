package process

import (
	"bytes"
	"os"
	"strconv"
	"sync"
)

// Resident returns the process's resident set size and its peak in bytes; 0 means unknown.
func Resident() (now, peak uint64) {
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return HeapMapped(), 0
	}
	now, peak = statusBytes(b, "VmRSS:"), statusBytes(b, "VmHWM:")
	if now == 0 {
		now = HeapMapped()
	}
	return now, peak
}

// SystemMemory returns the memory of the machine in bytes; 0 means unknown.
func SystemMemory() uint64 { return systemMemory() }

var systemMemory = sync.OnceValue(func() uint64 {
	b, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0
	}
	return statusBytes(b, "MemTotal:")
})

// statusBytes returns the value of a line such as "VmRSS:   1234 kB" in /proc/self/status (proc(5)), in bytes, or 0.
func statusBytes(status []byte, name string) uint64 {
	for line := range bytes.Lines(status) {
		value, found := bytes.CutPrefix(line, []byte(name))
		if !found {
			continue
		}
		number, isKB := bytes.CutSuffix(bytes.TrimSpace(value), []byte(" kB"))
		n, err := strconv.ParseUint(string(bytes.TrimSpace(number)), 10, 54)
		if err != nil || !isKB {
			return 0
		}
		return n << 10
	}
	return 0
}
