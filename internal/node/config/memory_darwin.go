package config

import "golang.org/x/sys/unix"

// physicalMemory returns the memory of a machine without /proc/meminfo; 0 means unknown.
func physicalMemory() Size {
	bytes, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return 0
	}
	return Size(bytes)
}
