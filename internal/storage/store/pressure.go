package store

// CheckpointSoon has the derived changes moved to Pebble in the background. Otherwise the next change of a group's members would write
// those of the group to the journal, within Apply.
func (s *Store) CheckpointSoon() { s.Evaluated(maxEffort) }

// Behind reports whether checkpoints are falling behind the writes. If they fall further behind, all writes wait, so
// the caller should postpone long writes.
func (s *Store) Behind() bool { return s.checkpointDue(stallFactor - 1) }
