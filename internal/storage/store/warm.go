package store

// After a crash, the caller evaluates the entries of the journal again, and each needs the old value of its key. A lookup in Pebble takes
// many times as long as that evaluation, but a scan reads a key in a fraction of it. So Open reads the hashed keys into the table of residents.

const (
	// minWarmedBacklog is the least size of the journal for which that is worth it.
	minWarmedBacklog = 4 << 20
	// warmedPerByte is how many bytes of pairs a scan reads in less time than the lookups for one byte of the journal take.
	warmedPerByte = 16
)

// warm makes short pairs of Pebble resident, if the journal is long and they may fit. It is for Open, while nobody else uses the store.
func (s *Store) warm() {
	room := min(warmedPerByte*s.backlog.Load(), (s.cfg.ValueCacheBytes-s.keys.bytes)*(leastCacheShare-1)/leastCacheShare)
	if s.backlog.Load() < min(minWarmedBacklog, s.cfg.CheckpointBytes/2) || s.cfg.Hashed == nil {
		return
	}
	var kinds [][2][]byte
	var stored uint64
	for first := range byte(0xff) {
		lower, upper := []byte{first}, []byte{first + 1}
		if !s.cfg.Hashed(first) || !s.firstBytes.mayContain(lower, upper) {
			continue
		}
		size, err := s.db.EstimateDiskUsage(stateKey(lower), stateKey(upper))
		if stored += size; err != nil || int64(stored) > 2*room { // tables hold old values too
			return
		}
		kinds = append(kinds, [2][]byte{lower, upper})
	}
	for _, kind := range kinds {
		s.warmRange(kind[0], kind[1], room)
	}
}

// warmRange loads the keys in [lower, upper), until the residents take room bytes. It ends at damage, which the readers of the keys report.
func (s *Store) warmRange(lower, upper []byte, room int64) {
	it, err := newIter(s.db, lower, upper)
	if err != nil {
		return
	}
	defer it.Close()
	tables := *s.memtables.Load()
	for more := it.First(); more && s.residents.Bytes() < room; more = it.Next() {
		key, lazy := it.Key()[1:], it.LazyValue()
		if !s.residents.Takes(key, lazy.Len()) {
			continue
		}
		if _, changed := tables.get(key, now); changed {
			continue
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return
		}
		s.residents.Load(key, value)
	}
}
