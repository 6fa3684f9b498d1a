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
	// typicalSampleBytes is the size of a typical sample in a batch or in the cache.
	typicalSampleBytes = 2
	// cachedColumnBytes is roughly what the cache needs for a series in a window, beside its samples.
	cachedColumnBytes = 96
	// smallBytesMax bounds the chunks of a selector that are cached on first use, such as a week of 25 series.
	smallBytesMax = 2 << 20
)

// admissionOf returns the admission for the selections of one selector.
func (s *Reader) admissionOf(selections []selection) admission {
	if areBatch(selections) || areInMemory(selections) {
		return admitNever
	}
	switch bytes := estimateCachedBytes(selections); {
	case bytes >= s.cacheBytesMax/2: // The last blocks could evict the first ones.
		return admitNever
	case bytes > min(smallBytesMax, s.cacheBytesMax/8):
		return admitRepeated
	}
	return admitFirst
}

// estimateCachedBytes estimates the size of the chunks in the windows of selections, which are cached whole.
func estimateCachedBytes(selections []selection) (bytes int64) {
	for i := range selections {
		p := &selections[i]
		for _, w := range p.olderWindows() {
			samples := int64(float64(p.extent.RowsIn(w)) * p.share())
			bytes += samples*typicalSampleBytes + int64(len(p.ids))*cachedColumnBytes
		}
	}
	return bytes
}

// estimateSamples estimates the samples in the selections' first spans.
func estimateSamples(selections []selection) (n int64) {
	for i := range selections {
		if p := &selections[i]; len(p.spans) > 0 {
			n += int64(p.extent.EstimateRows(p.spans[0]) * p.share())
		}
	}
	return n
}

// share estimates the part of a file's samples that the selected series have, assuming that all have equally many.
func (p *selection) share() float64 {
	return float64(len(p.ids)) / float64(max(1, len(p.ids), p.view.Series().Stored()))
}

// columnsMax bounds the number of columns, one per series and window, of missing.
func columnsMax(missing []selection) (n int64) {
	for i := range missing {
		n += int64(len(missing[i].ids) * len(missing[i].windows()))
	}
	return n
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
