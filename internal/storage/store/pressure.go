package store

// Behind reports whether checkpoints are falling behind the writes. If they fall further behind, all writes wait, so
// the caller should postpone long writes.
func (s *Store) Behind() bool { return s.checkpointDue(stallFactor - 1) }
