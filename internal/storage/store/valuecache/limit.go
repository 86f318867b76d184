package valuecache

// TakePushedOut returns the size of the pairs for which others were evicted since the last call.
func (c *Cache) TakePushedOut() (bytes int64) {
	for i := 0; c != nil && i < len(c.shards); i++ {
		s := &c.shards[i]
		s.mu.Lock()
		bytes, s.pushedOut = bytes+s.pushedOut, 0
		s.mu.Unlock()
	}
	return bytes
}

// SetLimit changes the size of the cache.
func (c *Cache) SetLimit(bytes int64) {
	for i := 0; c != nil && i < len(c.shards); i++ {
		for s := &c.shards[i]; !s.approach(bytes / int64(len(c.shards))); {
		}
	}
}

// approach moves the limit of a shard towards another one, in a step for which its readers can wait. It reports whether it has arrived.
func (s *shard) approach(limit int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	pushedOut := s.pushedOut
	s.limit = max(limit, min(s.limit, s.size())-2*maxChunkBytes)
	s.shrink(nil)
	s.pushedOut = pushedOut
	return s.limit == limit
}
