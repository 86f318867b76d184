package config

import (
	"bufio"
	"bytes"
	"os"
	"strconv"
	"strings"
)

// fallbackMemory is the default of --memory if the size of the machine is unknown.
const fallbackMemory = GiB

// MachineQuarter returns the default of --memory: a quarter of the memory that this process may use.
func MachineQuarter() Size { return quarterOf(machineMemory(readFile)) }

func quarterOf(machine Size) Size {
	if machine == 0 {
		return fallbackMemory
	}
	return max(machine/4, MinMemory)
}

// machineMemory returns the memory that this process may use: that of the machine, or the limit of its control group if
// that is lower, as in a container. 0 means unknown.
func machineMemory(read func(string) ([]byte, error)) Size {
	total := physicalMemory()
	if b, err := read("/proc/meminfo"); err == nil {
		total = memTotal(b)
	}
	if limit := groupLimit(read); limit > 0 && (total == 0 || limit < total) {
		total = limit
	}
	return total
}

// memTotal returns the value of the line "MemTotal:  8123456 kB", where kB means 1024 bytes.
func memTotal(meminfo []byte) Size {
	lines := bufio.NewScanner(bytes.NewReader(meminfo))
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) >= 2 && fields[0] == "MemTotal:" {
			if n, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
				return Size(n) * KiB
			}
		}
	}
	return 0
}

func readFile(name string) ([]byte, error) { return os.ReadFile(name) }
