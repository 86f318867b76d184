package config

// physicalMemory returns the memory of a machine without /proc/meminfo; 0 means unknown.
func physicalMemory() Size { return 0 }
