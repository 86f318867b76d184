package journal

import "github.com/cockroachdb/pebble/v2/vfs"

// Peek returns the number of the newest record, within Append.
func (j *Journal) Peek() uint64 { return j.last - 1 }

// SpillAll writes the buffer to the file, regardless of its size.
func (j *Journal) SpillAll() error {
	j.spilling.Store(true)
	return j.Spill()
}

// Fd returns the descriptor of the current file.
func (j *Journal) Fd() uintptr { return j.file.Fd() }

// File returns the current file, within a sync.
func (j *Journal) File() (name string, f vfs.File) {
	return j.path(j.live[len(j.live)-1].file), j.file.File
}
