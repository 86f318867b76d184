package store

// The residents and the cache of values share Config.ValueCacheBytes. Each evicts with the CLOCK algorithm, and balance moves the border
// between them. It follows the rules of the cache: a pair that is read may push out any other, and a written one takes only free room, the
// room of its old value, or that of other written ones. Until their checkpoint, new residents count as changes.

// leastCacheShare is the part of the memory that the cache of values may always use.
const leastCacheShare = 16

// cacheRoom returns the memory that the filter of keys leaves to the residents and the cache of values.
func (s *Store) cacheRoom() int64 { return s.cfg.ValueCacheBytes - s.keys.bytes.Load() }

// balance makes the residents and the cache of values fit into their memory. inherited is the size of the pairs that the cache has just lost
// because they became resident. It returns the memory that the residents may have. The caller holds checkpointer.running.
func (s *Store) balance(inherited int64) (room int64) {
	r, all := s.residents, s.cacheRoom()
	if r.Bytes() == 0 {
		s.valueCache.SetLimit(all)
		return all
	}
	cache, pushedOut := s.valueCache.Metrics(), s.valueCache.TakePushedOut()
	// The hand of the residents goes as far round as that of the cache has gone. A small cache would take it round too often.
	const mostOfARound = 0.25
	r.Sweep(0, int64(float64(r.Bytes())*min(float64(pushedOut)/float64(max(cache.LimitBytes, 1)), mostOfARound)))
	room = all - max(cache.Bytes-inherited, all/leastCacheShare)
	r.Sweep(room, 2*r.Bytes()) // the first round may only take the second chances
	s.valueCache.SetLimit(max(all-r.Bytes(), all/leastCacheShare))
	return room
}

// balanceAside calls balance unless a checkpoint is running, which does that itself.
func (s *Store) balanceAside() {
	if s.checkpointer.running.TryLock() {
		defer s.checkpointer.running.Unlock()
		s.balance(0)
	}
}
