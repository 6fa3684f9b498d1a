package rawdata

import (
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// SampleBytes is the memory of a sample with its time.
	SampleBytes = 16
	// seriesBytes is the memory of a series in a result, excluding its strings, and tagBytes that of each of its tags.
	seriesBytes, tagBytes = 256, 32
	// shortSamplesMax is the length up to which a series is never deferred: its samples take no more than its entry.
	shortSamplesMax = seriesBytes / SampleBytes
)

// Budget accounts for the series and samples of one result. It is not safe for concurrent use.
type Budget struct {
	taken     int64 // samples
	inlineMax int64
	memory    aggregate.MemoryBudget
	starts    Summary
}

// OverflowError is the error of a result that has exceeded its memory. It shows where a smaller read could end.
type OverflowError struct {
	error
	Starts Summary // the first samples of the series up to then
}

func (e OverflowError) Unwrap() error { return e.error }

// Budget returns an empty budget for a result of q.
func (q Query) Budget() *Budget {
	return &Budget{inlineMax: int64(q.inlineMax), memory: q.memory}
}

// Defers reports whether a series with this many samples would be deferred. Once true, it stays true.
func (b *Budget) Defers(samples int) bool {
	return b.inlineMax > 0 && samples > shortSamplesMax && b.taken+int64(samples) > b.inlineMax
}

// Admit accounts for a series of the result, and defers it if its samples do not fit.
func (b *Budget) Admit(s *Series) error {
	if b.Defers(s.Len()) {
		s.Deferred, s.Columns = s.Summary(), nil
	}
	if err := b.TakeSeries(s.Series, s.Summary().First); err != nil {
		return err
	}
	return b.Take(s.Len())
}

// TakeSeries accounts for one more series, without its samples, which begin at about the time first.
func (b *Budget) TakeSeries(s metric.Series, first int64) error {
	b.starts.Add(Summary{Samples: 1, First: first, Last: first})
	return b.charge(seriesBytes + tagBytes*int64(s.Tags().Len()) + int64(len(s.Key())))
}

// Take accounts for n more samples, and returns an error if they are too many.
func (b *Budget) Take(n int) error {
	b.taken += int64(n)
	if b.inlineMax == 0 && b.taken > SamplesMax {
		return ErrTooMany
	}
	return b.charge(int64(n) * SampleBytes)
}

func (b *Budget) charge(bytes int64) error {
	if b.memory == nil || bytes == 0 {
		return nil
	}
	if err := b.memory.Take(bytes); err != nil {
		return OverflowError{err, b.starts}
	}
	return nil
}
