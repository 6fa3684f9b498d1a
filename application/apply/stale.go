package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// marker is the position of a stale marker or a delta: the index of its series in the keys of a write, and its time.
type marker struct {
	key uint32
	at  metric.Timestamp
}

// dropCoveringMarkers returns columns without the stale markers that would replace a value, see
// write.KeepValues. It changes columns. The result depends only on the shard's content, not on which
// part of it is in files, so all replicas drop the same markers.
func (m *machine) dropCoveringMarkers(ctx context.Context, columns outbound.Columns) (outbound.Columns, error) {
	positionOf := func(i int) marker { return marker{columns.Series[i], metric.Timestamp(columns.Timestamps[i])} }
	covers := map[marker]bool{}
	var markers []marker // in the order of the write
	for i, value := range columns.Values {
		if metric.IsStale(value) {
			covers[positionOf(i)] = false
			markers = append(markers, positionOf(i))
		}
	}
	if len(markers) == 0 {
		return columns, nil
	}
	for i, value := range columns.Values {
		if _, found := covers[positionOf(i)]; found && !metric.IsStale(value) {
			covers[positionOf(i)] = true
		}
	}
	if err := m.findStoredValues(ctx, columns, markers, covers); err != nil {
		return columns, fmt.Errorf("read the samples under stale markers: %w", err)
	}
	kept := 0
	for i, value := range columns.Values {
		if !metric.IsStale(value) || !covers[positionOf(i)] {
			columns.Series[kept], columns.Timestamps[kept], columns.Values[kept] = columns.Series[i],
				columns.Timestamps[i], value
			kept++
		}
	}
	columns.Resize(kept)
	return columns, nil
}

// findStoredValues sets covers for the markers at whose position the shard has a value. The newest sample of a series
// decides unless it is later than the marker, which is rare; only then are samples read.
func (m *machine) findStoredValues(
	ctx context.Context,
	columns outbound.Columns,
	markers []marker,
	covers map[marker]bool,
) error {
	earliest := slices.MinFunc(markers, func(a, b marker) int { return cmp.Compare(a.at, b.at) }).at
	newest := map[uint32]outbound.SeriesSample{}
	stored, err := m.writer.NewestSince(ctx, m.id, columns, earliest)
	if err != nil {
		return err
	}
	for _, s := range stored {
		newest[s.Key] = s
	}
	var late []outbound.SeriesSample
	for _, at := range markers {
		switch s, found := newest[at.key]; {
		case !found || s.At < at.at:
		case s.At > at.at:
			late = append(late, outbound.SeriesSample{Key: at.key, Series: s.Series, At: at.at})
		case !metric.IsStale(s.Value):
			covers[at] = true
		}
	}
	for some := range slices.Chunk(late, rawdata.SelectorsMax) {
		err := m.eachValue(
			ctx,
			some,
			timeOfSample,
			func(s outbound.SeriesSample) { covers[marker{s.Key, s.At}] = true },
		)
		if errors.Is(err, rawdata.ErrTooMany) {
			// That happens on all replicas or on none. Values matter more than markers.
			for _, s := range some {
				covers[marker{s.Key, s.At}] = true
			}
		} else if err != nil {
			return err
		}
	}
	return nil
}
