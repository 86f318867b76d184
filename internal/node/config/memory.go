package config

import (
	"bufio"
	"bytes"
	"math"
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

// RoomForSearch returns the largest --search-memory that is safe on this machine: a third of the memory above the process's bound for
// --memory, but at least 8 MiB. The indexes may take twice their size, and large commands need the rest.
func (s Serve) RoomForSearch() Size {
	const least, fixed = 8 * MiB, 64e6
	if s.Machine == 0 {
		return math.MaxInt64
	}
	free := s.Machine - min(s.Memory, s.Machine)/4*5 - fixed
	return max(free/3/MiB*MiB, least)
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
