package store

// Each table has one Bloom filter of up to some megabytes, which Pebble reads whole. A filter in the cache saves the read of a block of 4 kB. But
// once the filters displace each other, most lookups read one from the disk. So lookups then ignore those of the last level, which has most keys.

// tableFilterBits is the size of a table's filter for each key.
const tableFilterBits = 10

// weighTableFilters decides whether the filters fit into the cache of blocks. They must leave a third of it to the indexes and the data. The
// caller must have entered s.reads.
func (s *Store) weighTableFilters() error {
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	keys := uint64(0)
	for _, tables := range levels {
		for i := range tables {
			keys += tables[i].TableStats.NumEntries // 0 for a while after the start
		}
	}
	cache := s.blocks.MaxSize() - memTables/2*s.cfg.MemTableBytes // Pebble takes its memtables from the cache, and mostly has two
	s.lookup.filtersOutgrown.Store(int64(keys*tableFilterBits/8) > cache*2/3)
	return nil
}
