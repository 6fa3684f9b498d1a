package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// appendDeltas is append for columns with pending deltas. It drops retries, and stores each other delta next to those
// of its millisecond.
func (m *machine) appendDeltas(ctx context.Context, columns outbound.Columns) (command.Outcome, error) {
	deltas := rawdata.PendingDeltas(columns.Series, columns.Timestamps, columns.Values)
	writers, err := m.deltaWriters(ctx, columns, deltas)
	if err != nil {
		return command.Outcome{}, fmt.Errorf("read the stored deltas: %w", err)
	}
	added := outbound.Columns{Keys: columns.Keys, Numbers: columns.Numbers, Limits: columns.Limits}
	replacing := added
	replacing.Rule = write.Overwrite
	next := 0
	keepBefore := func(end int) {
		replacing.Series = append(replacing.Series, columns.Series[next:end]...)
		replacing.Timestamps = append(replacing.Timestamps, columns.Timestamps[next:end]...)
		replacing.Values = append(replacing.Values, columns.Values[next:end]...)
	}
	for _, d := range deltas {
		key := columns.Series[d.Index]
		end := d.Index + len(d.Values)
		if w := writers[marker{key, d.At}]; w != nil {
			keepBefore(d.Index)
			w.Add(d, func(at metric.Timestamp, value float64) { put(&added, key, int64(at), value) })
		} else {
			keepBefore(end)
			replacing.Series = append(replacing.Series, key)
			replacing.Timestamps = append(replacing.Timestamps, int64(d.At)+int64(len(d.Values)))
			replacing.Values = rawdata.AppendRecord(replacing.Values, rawdata.Record{ID: d.ID, HasID: true})
			writers[marker{key, d.At}] = rawdata.NewDeltaWriter(d.ID)
		}
		next = end + 1
	}
	keepBefore(len(columns.Values))
	outcome, err := m.append(ctx, replacing)
	if err != nil || outcome.Verdict != command.Applied || len(added.Values) == 0 {
		return outcome, err
	}
	// If storage rejects only these, the gateway sends the others again, which changes nothing.
	return m.append(ctx, added)
}

func put(to *outbound.Columns, key uint32, at int64, value float64) {
	to.Series = append(to.Series, key)
	to.Timestamps = append(to.Timestamps, at)
	to.Values = append(to.Values, value)
}

// deltaWriters returns the writers of the occupied slots that deltas fall into. The newest sample of a series decides
// for a later delta and for a retry of the latest one; only for others are samples read.
func (m *machine) deltaWriters(
	ctx context.Context, columns outbound.Columns, deltas []rawdata.PendingDelta,
) (map[marker]*rawdata.DeltaWriter, error) {
	earliest := slices.MinFunc(deltas, func(a, b rawdata.PendingDelta) int { return cmp.Compare(a.At, b.At) })
	stored, err := m.writer.NewestSince(ctx, m.id, columns, earliest.At)
	if err != nil {
		return nil, err
	}
	newest := make(map[uint32]outbound.SeriesSample, len(stored))
	for _, s := range stored {
		newest[s.Key] = s
	}
	writers := make(map[marker]*rawdata.DeltaWriter, len(deltas))
	late := map[rawdata.Slot]marker{}
	for _, d := range deltas {
		switch s, found := newest[columns.Series[d.Index]]; {
		case !found || s.At < d.At:
		case d.EndsWith(s.At, s.Value):
			writers[marker{s.Key, d.At}] = rawdata.NewDeltaWriter(d.ID)
		default:
			late[rawdata.SlotOf(s.Series, d.At)] = marker{s.Key, d.At}
		}
	}
	return writers, rawdata.SlotReader{
		Read: func(q rawdata.Query) (rawdata.Result, func(), error) {
			result, err := m.read(ctx, q)
			if errors.Is(err, rawdata.ErrTooMany) && q.InlineMax() == 0 { // in one slot, on all replicas alike
				s := q.Selectors()[0]
				slot := rawdata.Slot{Metric: s.Metric, Key: s.Keys[0], From: s.Range.From()}
				writers[late[slot]] = rawdata.NewDeltaWriter()
				return nil, func() {}, nil
			}
			return result, func() {}, err
		},
		Visit: func(s rawdata.Slot, columns []rawdata.Column) { writers[late[s]] = rawdata.DeltaWriterOf(s, columns) },
	}.ReadAll(slices.Collect(maps.Keys(late)))
}
