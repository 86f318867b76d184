package store

import (
	"fmt"

	"github.com/quorddb/quord/internal/storage/kv"
)

// recover opens the journal and replays the Writes that Pebble does not have. It takes checkpoints during the replay,
// so that it needs little memory however long the journal is. This matters for a node that was killed because it used
// too much memory. A crash during the replay is harmless: each checkpoint records where the next replay starts, and the
// journal is released only after the whole replay.
func (s *Store) recover() error {
	after, err := s.checkpointed()
	if err != nil {
		return err
	}
	secret, err := s.secret()
	if err != nil {
		return err
	}
	moved, replayed := after, int64(0)
	s.journal, err = s.openJournal(after, secret, func(number uint64, payload []byte) error {
		replayed += int64(len(payload))
		if err := s.replay(after, number, payload); err != nil || !s.checkpointDue(1) {
			return err
		}
		c := s.capture(func() uint64 { return number })
		moved = number
		return s.flushCapture(&c)
	})
	if err != nil {
		return err
	}
	s.version.Store(s.journal.Last())
	s.proof.upTo.Store(s.journal.Last())
	if s.journal.Torn() {
		s.cfg.Logger.Warn("the last sync before the crash is incomplete, and some of its writes are dropped. A power failure does this to writes that "+
			"were not acknowledged. If the disk has damaged them instead, a tablet without other replicas has lost them", "dir", s.cfg.Dir)
	}
	s.warm(replayed)
	if moved == after {
		return nil
	}
	return s.journal.Release(moved)
}

// replay applies a Write from the journal. after is the checkpoint that Open has found.
func (s *Store) replay(after, number uint64, payload []byte) error {
	w, err := decodeWrite(payload)
	if err != nil {
		return err
	}
	if ingestedUpTo(w) > after {
		return fmt.Errorf("%w: the list of tables lacks a copy of a replica that was complete: keep this directory, and see doc/recovery.md", kv.ErrCorrupt)
	}
	defer s.unstage()
	if err := s.stage(w.Log); err != nil {
		return fmt.Errorf("%w: %w", kv.ErrCorrupt, err)
	}
	s.noteJournaled(w, number)
	s.absorb(w, number)
	s.backlog.Add(int64(len(payload)))
	return nil
}
