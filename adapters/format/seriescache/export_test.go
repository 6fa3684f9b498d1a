package seriescache

// Len returns the number of entries held; one in both generations of a shard counts twice.
func (c *Of[V]) Len() int {
	n := 0
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.RLock()
		n += len(s.mu.young) + len(s.mu.old)
		s.mu.RUnlock()
	}
	return n
}
