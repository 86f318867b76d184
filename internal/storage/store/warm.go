package store

import (
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/storage/residence"
)

// After a crash, the caller evaluates the entries of the journal again, and each needs the old value of its key. A lookup in Pebble takes
// many times as long as that evaluation, but a scan reads a key in a fraction of it. So Open reads the hashed keys into the table of residents.

const (
	// minWarmedJournal is the least size of the journal for which that is worth it.
	minWarmedJournal = 4 << 20
	// warmedPerByte is how many bytes of pairs a scan reads in less time than the lookups for one byte of the journal take.
	warmedPerByte = 16
	// storedPerResident is how many times as large the tables of some pairs may be, since they hold old values too.
	storedPerResident = 3
	// warmedStep is the number of second bytes of the keys that one goroutine reads at a time.
	warmedStep = 4
	// replayTime is for how long compactions then leave the processors to the caller.
	replayTime = 3 * time.Second
)

// warm makes short pairs of Pebble resident, if the replayed journal had many bytes and they may fit. It is for Open, while nobody else uses the store.
func (s *Store) warm(replayed int64) {
	room := min(warmedPerByte*replayed, s.cacheRoom()*(leastCacheShare-1)/leastCacheShare)
	if replayed < min(minWarmedJournal, s.cfg.CheckpointBytes/2) {
		return
	}
	kinds, stored := s.hashedKinds()
	if len(kinds) == 0 || stored > storedPerResident*room {
		return
	}
	parts := make(chan [2][]byte, len(kinds)*256/warmedStep)
	for _, kind := range kinds {
		for second := 0; second < 256; second += warmedStep {
			lower, upper := []byte{kind, byte(second)}, []byte{kind, byte(second + warmedStep)}
			if second+warmedStep == 256 {
				upper = []byte{kind + 1}
			}
			parts <- [2][]byte{lower, upper}
		}
	}
	close(parts)
	var all sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), len(parts)) {
		all.Go(func() {
			for part := range parts {
				s.warmRange(part[0], part[1], room)
			}
		})
	}
	all.Wait()
	s.stretch(s.balance(0))
	s.compactions.rest(replayTime)
}

// hashedKinds returns the first bytes of the keys in use that may stay resident, and about the size of their tables.
func (s *Store) hashedKinds() (kinds []byte, stored int64) {
	for first := range byte(0xff) {
		lower, upper := []byte{first}, []byte{first + 1}
		if s.residents.KindOf(lower) == residence.Kept && s.firstBytes.mayContain(lower, upper) {
			size, err := s.db.EstimateDiskUsage(stateKey(lower), stateKey(upper))
			if err != nil { // the readers of the damaged part report it
				return nil, math.MaxInt64
			}
			kinds, stored = append(kinds, first), stored+int64(size)
		}
	}
	return kinds, stored
}

// warmRange loads the keys in [lower, upper), until the residents take room bytes. It ends at damage, which the readers of the keys report.
func (s *Store) warmRange(lower, upper []byte, room int64) {
	it, err := newIter(s.db, lower, upper)
	if err != nil {
		return
	}
	defer it.Close()
	for more := it.First(); more && s.residents.Bytes() < room; more = it.Next() {
		key, lazy := it.Key()[1:], it.LazyValue()
		if !s.residents.Takes(key, lazy.Len()) || s.above.Shadows(key) {
			continue
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return
		}
		s.residents.Load(key, value)
	}
}
