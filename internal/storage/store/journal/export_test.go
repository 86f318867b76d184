package journal

// Peek returns the number of the newest record, within Append.
func (j *Journal) Peek() uint64 { return j.last - 1 }

// SpillAll writes the buffer to the file, regardless of its size.
func (j *Journal) SpillAll() error {
	j.spilling.Store(true)
	return j.Spill()
}

// Fd returns the descriptor of the current file.
func (j *Journal) Fd() uintptr { return j.file.Fd() }
