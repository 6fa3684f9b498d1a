package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// settle returns the samples of a scrape without those whose series have one in the slot already, see target.Slot. It
// changes columns.
func (m *machine) settle(ctx context.Context, columns outbound.Columns) (outbound.Columns, error) {
	slot := columns.Rule.Slot()
	taken, err := m.taken(ctx, columns)
	if err != nil || len(taken) == 0 {
		return columns, err
	}
	kept := 0
	for i, key := range columns.Series {
		at, value := columns.Timestamps[i], columns.Values[i]
		if stored, ok := taken[key]; ok && slot.IsScrapeTime(metric.Timestamp(at)) &&
			!slot.AcceptsStale(stored.At, metric.Timestamp(at), value) {
			if !slot.Replaces(stored.Series.Name(), stored.Value, value) {
				continue
			}
			at = int64(stored.At)
		}
		columns.Series[kept], columns.Timestamps[kept], columns.Values[kept] = key, at, value
		kept++
	}
	columns.Resize(kept)
	return columns, nil
}

// taken returns the last sample in the slot of each series that has one, by its index in the keys. A stale marker is no
// sample.
func (m *machine) taken(ctx context.Context, columns outbound.Columns) (map[uint32]outbound.SeriesSample, error) {
	slot := columns.Rule.Slot()
	newest, err := m.writer.NewestSince(ctx, m.id, columns, slot.From)
	if len(newest) == 0 { // as for nearly all scrapes
		return nil, err
	}
	taken := make(map[uint32]outbound.SeriesSample, len(newest))
	var hidden []outbound.SeriesSample // series whose newest sample says nothing about the slot
	for _, s := range newest {
		if s.At < slot.Until && !metric.IsStale(s.Value) {
			taken[s.Key] = s
		} else {
			hidden = append(hidden, s)
		}
	}
	rangeOf := func(outbound.SeriesSample) (calendar.TimeRange, error) {
		return calendar.NewTimeRange(&slot.From, new(slot.Until-1))
	}
	for some := range slices.Chunk(hidden, rawdata.SelectorsMax) {
		// Whether there are too many samples to look at is the same on all replicas. Then those of the scrape are
		// stored.
		err := m.eachValue(ctx, some, rangeOf, func(s outbound.SeriesSample) { taken[s.Key] = s })
		if err != nil && !errors.Is(err, rawdata.ErrTooMany) {
			return nil, fmt.Errorf("read the slot of a scrape: %w", err)
		}
	}
	return taken, nil
}

// eachValue calls use for the stored samples of some series, each in its own range and in order, except stale markers.
func (m *machine) eachValue(ctx context.Context, series []outbound.SeriesSample,
	rangeOf func(outbound.SeriesSample) (calendar.TimeRange, error), use func(outbound.SeriesSample),
) error {
	selectors := make([]rawdata.Selector, len(series))
	for i, s := range series {
		tags := s.Series.Tags().All()
		matchers, err := metric.NewMatchers(tags[:min(len(tags), metric.MatchersMax)])
		if err != nil {
			return err
		}
		span, err := rangeOf(s)
		if err != nil {
			return err
		}
		selectors[i] = rawdata.Selector{Metric: s.Series.Name(), Matchers: matchers, Range: span}
	}
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return err
	}
	result, err := m.read(ctx, q)
	if err != nil {
		return err
	}
	for i, s := range series {
		// others have more tags
		k := slices.IndexFunc(result[i], func(f rawdata.Series) bool { return f.Series.Key() == s.Series.Key() })
		if k < 0 {
			continue
		}
		for _, c := range result[i][k].Columns {
			for n, value := range c.Values() {
				if !metric.IsStale(value) {
					s.At, s.Value = metric.Timestamp(c.At(n)), value
					use(s)
				}
			}
		}
	}
	return nil
}

const (
	// readMax bounds the attempts to read a slot, and readPause is the time between two. The shard's writes wait for as
	// long.
	readMax   = time.Minute
	readPause = 100 * time.Millisecond
)

// read retries after transient errors, for example while queries use all of the memory.
func (m *machine) read(ctx context.Context, q rawdata.Query) (rawdata.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	for {
		result, err := m.reader.ReadSamples(ctx, []shard.ID{m.id}, q)
		if err == nil || errors.Is(err, rawdata.ErrTooMany) || fault.KindOf(err) == fault.Corrupt {
			return result, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-m.timer.After(readPause):
			progress.Advance(ctx) // readMax ends the attempts.
		}
	}
}
