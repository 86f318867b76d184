package badsector

import (
	"bytes"
	"fmt"
	"os"
)

// Follow also makes the sectors unreadable that a file lists, so that another process can control them. Each line of
// the file has an offset and a path. "" turns this off.
func (d *Disk) Follow(list string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.list = list
}

// listed reports whether the list has a sector of this file that overlaps [from, to).
func listed(list, name string, from, to int64) bool {
	text, err := os.ReadFile(list)
	if err != nil {
		return false
	}
	for line := range bytes.Lines(text) {
		var at int64
		var file string
		if n, _ := fmt.Sscanf(string(line), "%d %s", &at, &file); n == 2 && file == name {
			at -= at % Bytes
			if at < to && at+Bytes > from {
				return true
			}
		}
	}
	return false
}
