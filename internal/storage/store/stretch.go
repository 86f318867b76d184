package store

// Checkpoints of random keys touch all tables, so each compaction rewrites them all, however few changes it brings. Larger checkpoints make
// that rarer, and a changed resident takes no further memory. They also lengthen the start after a crash. So they grow only with the
// scan that such a start needs anyway (warm.go), and only while that scan would find room for the keys.

const (
	// The journal may grow to a part of the residents' memory, up to maxJournalFactor times Config.CheckpointBytes.
	residentsPerJournal, maxJournalFactor = 3, 4
	// journalsPerRoom is the number of such journals for which the disk must have room. Their checkpoints need it, too.
	journalsPerRoom = 16
)

// journalBytes returns the size of the journal that triggers a checkpoint.
func (s *Store) journalBytes() int64 { return max(s.cfg.CheckpointBytes, s.stretched.Load()) }

// stretch decides that size anew. room is the memory that the residents may have. Only a checkpoint or Open calls it, because Writes would
// wait if the size fell far below the backlog.
func (s *Store) stretch(room int64) {
	resident := s.residents.Bytes()
	bytes := min(resident/residentsPerJournal, maxJournalFactor*s.cfg.CheckpointBytes, s.space.room.spare()/journalsPerRoom)
	if bytes <= s.cfg.CheckpointBytes || max(resident, s.space.data.Load()) > room-room/4 {
		bytes = 0
	} else if _, stored := s.hashedKinds(); stored > storedPerResident*resident {
		bytes = 0
	}
	s.stretched.Store(bytes)
}
