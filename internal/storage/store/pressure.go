package store

// CheckpointSoon has the derived changes moved to Pebble in the background. Otherwise the next change of a group's members would write
// those of the group to the journal, within Apply. It does nothing if the checkpoint might fill the disk.
func (s *Store) CheckpointSoon() {
	if s.checkpointBytes() <= s.space.room.usable() {
		s.addEffort(maxEffort)
	}
}

// Withheld returns about how many bytes the next change of a group's members would write. A key counts as often as it was changed.
// checkpoints is the number of those that have ended since the store was opened.
func (s *Store) Withheld(group uint32) (bytes int64, checkpoints uint64) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	for _, note := range []*changedKeys{s.derived.captured.Of(group), s.derived.recent.Of(group)} {
		if note != nil {
			bytes += note.changed
		}
	}
	return bytes, s.derived.released
}

// Behind reports whether checkpoints are falling behind the writes. If they fall further behind, all writes wait, so
// the caller should postpone long writes.
func (s *Store) Behind() bool { return s.checkpointDue(stallFactor - 1) }
