package rawdata

import (
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// SampleBytes is the memory of a sample with its time.
	SampleBytes = 16
	// seriesBytes is the memory of a series in an answer, without its texts, and tagBytes that of each of its tags.
	seriesBytes, tagBytes = 256, 32
	// shortSamplesMax is the length up to which a series is never deferred: its samples take no more than its entry.
	shortSamplesMax = seriesBytes / SampleBytes
)

// Budget accounts for the series and samples of one answer. It is for one goroutine.
type Budget struct {
	taken     int64 // samples
	inlineMax int64
	allowance aggregate.Allowance
}

// Budget returns an empty budget for an answer to q.
func (q Query) Budget() *Budget {
	return &Budget{inlineMax: int64(q.inlineMax), allowance: q.allowance}
}

// Defers reports whether a series with so many samples would be deferred. Once true, it stays so.
func (b *Budget) Defers(samples int) bool {
	return b.inlineMax > 0 && samples > shortSamplesMax && b.taken+int64(samples) > b.inlineMax
}

// Admit accounts for a series of the answer, and defers it if its samples do not fit.
func (b *Budget) Admit(s *Series) error {
	if b.Defers(s.Len()) {
		s.Deferred, s.Columns = s.Summary(), nil
	}
	if err := b.TakeSeries(s.Series); err != nil {
		return err
	}
	return b.Take(s.Len())
}

// TakeSeries accounts for one more series, without its samples.
func (b *Budget) TakeSeries(s metric.Series) error {
	if b.allowance == nil {
		return nil
	}
	return b.allowance.Take(seriesBytes + tagBytes*int64(s.Tags().Len()) + int64(len(s.Key())))
}

// Take accounts for n more samples, and returns an error if they are too many.
func (b *Budget) Take(n int) error {
	b.taken += int64(n)
	if b.inlineMax == 0 && b.taken > SamplesMax {
		return ErrTooMany
	}
	if b.allowance == nil || n == 0 {
		return nil
	}
	return b.allowance.Take(int64(n) * SampleBytes)
}
