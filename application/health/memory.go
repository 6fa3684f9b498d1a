package health

import "fmt"

// SeriesBytes is the memory that a node needs for each series in its replicas' memory. An eighth of it goes to the
// memtables, which below that are flushed every few scrapes.
const SeriesBytes = 1536

// SeriesCache is the cache in which a gateway finds the series of incoming samples.
type SeriesCache interface {
	// Series returns, at once, how many series the cache holds, and about how many more clients send for which it has
	// no space. The cache is bounded by a fraction of the node's memory.
	Series() (held, overflow int)
}

// MemoryNeeded returns how much memory this node needs for its active series.
func (m *Member) MemoryNeeded() int64 {
	needed, _ := m.memoryNeeded()
	return needed
}

// memoryNeeded also returns the number of series that need the memory: those stored here or those sent here.
func (m *Member) memoryNeeded() (bytes int64, series int) {
	for _, s := range m.Replicas.Shards() {
		count := m.Storage.CountSeries(s.Shard)
		series += count.Stored - count.Empty
	}
	bytes = int64(series) * SeriesBytes
	if held, overflow := m.SeriesCache.Series(); overflow > 0 {
		if sent := int64(float64(m.MemoryBytes) * (1 + float64(overflow)/float64(max(held, 1)))); sent > bytes {
			return sent, held + overflow
		}
	}
	return bytes, series
}

func (m *Member) findMemoryShort() string {
	needed, series := m.memoryNeeded()
	if needed <= m.MemoryBytes {
		return ""
	}
	const step = 256 << 20
	return fmt.Sprintf("this node has %s of memory but needs %s for about %d active series, so each sample costs more "+
		"CPU time; give it more memory and restart it, add nodes, or send fewer series",
		size(m.MemoryBytes), size((needed+step-1)/step*step), series)
}
