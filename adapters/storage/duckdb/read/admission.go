package read

// admission says when the chunks that a query reads from the files are cached.
type admission uint8

const (
	admitNever admission = iota
	// admitRepeated keeps a single scan of much data from evicting what dashboards need.
	admitRepeated
	admitFirst
)

const (
	// cachedColumnBytes is roughly what the cache needs for a series in a window, beside its samples.
	cachedColumnBytes = 96
	// smallBytesMax bounds the chunks of a selector that are cached on first use, such as a week of 25 series.
	smallBytesMax = 2 << 20
)

// selectorBytesMax bounds the chunks that are cached for one selector, whose last blocks must not evict its first.
func (s *Reader) selectorBytesMax() int64 { return s.cacheBytesMax / 2 }

// firstBytesMax bounds the chunks of admitFirst.
func (s *Reader) firstBytesMax() int64 { return min(smallBytesMax, s.cacheBytesMax/8) }

// admissionOf returns the admission for the selections of one selector.
func (s *Reader) admissionOf(selections []selection) admission {
	if areBatch(selections) || areInMemory(selections) {
		return admitNever
	}
	switch bytes := s.estimateCachedBytes(selections); {
	case bytes >= s.selectorBytesMax():
		return admitNever
	case bytes > s.firstBytesMax():
		return admitRepeated
	}
	return admitFirst
}

// estimateCachedBytes estimates the size of the chunks in the windows of selections, which are cached whole.
func (s *Reader) estimateCachedBytes(selections []selection) (bytes int64) {
	for i := range selections {
		p := &selections[i]
		sampleBytes := s.sizes.of(p)
		for _, w := range p.olderWindows() {
			bytes += int64(float64(p.extent.RowsIn(w))*p.share()*sampleBytes) + int64(len(p.ids))*cachedColumnBytes
		}
	}
	return bytes
}

// queriedBefore reports whether an earlier query needed all missing windows, and records that this one does.
func (s *Reader) queriedBefore(missing []selection) bool {
	again := true
	for i := range missing {
		for _, w := range missing[i].windows() {
			again = s.cache.Touched(missing[i].key(w)) && again
		}
	}
	return again
}
