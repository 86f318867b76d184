package store

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Only a later write to the journal proves that an earlier one was durable. Without that proof, damage to the last sync looks like a
// write that a crash has interrupted, and its acknowledged writes would be dropped. So an empty record follows the last sync when the
// writes pause, and when the store closes.

// proof is the state of these records.
type proof struct {
	due   atomic.Bool
	upTo  atomic.Uint64 // the records up to this number need no proof
	lasts uint64        // the durable number at the latest call of ProveIfQuiet
}

// ProveIfQuiet has the latest sync proved in the background, if there was none since the call before. The caller calls it about once a
// second, from one goroutine.
func (s *Store) ProveIfQuiet() {
	p, durable := &s.proof, s.journal.Durable()
	if durable == p.lasts && durable > p.upTo.Load() {
		p.due.Store(true)
		s.checkpointer.trigger()
	}
	p.lasts = durable
}

// prove writes an empty record, unless the last durable one is empty too. It belongs to the goroutine of the checkpointer.
func (s *Store) prove() {
	if s.journal.Durable() <= s.proof.upTo.Load() || s.Err() != nil {
		return
	}
	// A record proves nothing about those that share its sync. If another Write comes between, the next pause proves that one.
	last := s.journal.Last()
	err := s.journal.Sync(last)
	if err == nil {
		number := s.appendOwn(&kv.Write{})
		if number == last+1 {
			s.proof.upTo.Store(number)
		}
		err = s.journal.Sync(number)
	}
	if err != nil {
		_ = s.fail("sync", err) // the next caller of the store gets it
	}
}
