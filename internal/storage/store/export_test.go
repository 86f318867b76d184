package store

// Checkpoint takes a checkpoint immediately. It must not run at the same time as a checkpoint of the store itself.
func (s *Store) Checkpoint() error { return s.checkpoint() }

// ShortRuns makes runs of two pairs and more.
func (s *Store) ShortRuns() {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.minRun = 2
}
