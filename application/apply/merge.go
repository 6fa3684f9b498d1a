package apply

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// merge compares columns with the shard's samples, and stores what changes: all of that, or nothing.
func (m *machine) merge(ctx context.Context, columns outbound.Columns) (command.Outcome, error) {
	earliest := metric.Timestamp(slices.Min(columns.Timestamps)).MillisecondStart()
	newest, err := m.writer.NewestSince(ctx, m.id, columns, earliest)
	if err != nil {
		return command.Outcome{}, fmt.Errorf("find the series of a merge: %w", err)
	}
	stored := merge.Stored{Series: make([]merge.Extent, len(columns.Keys)), Read: m.slotRead(ctx), Cache: &m.mu.crowds}
	for _, s := range newest {
		stored.Series[s.Key] = merge.Extent{Series: s.Series, Newest: s.At}
	}
	rows := rowsOf(columns)
	stored.Filter = m.filterFor(ctx, columns, rows, stored.Series)
	plan, err := merge.Decide(columns.Rule.Mode(), rows, stored)
	if err != nil {
		return command.Outcome{}, fmt.Errorf("read the samples of a merge: %w", err)
	}
	for _, r := range plan.Emptied {
		if boundary, _ := m.reader.Boundary(m.id); r.At < boundary.Closed {
			return command.Outcome{Verdict: command.Archived}, nil
		}
	}
	changes, keys := changesOf(columns, plan)
	outcome, err := m.appendToStorage(ctx, changes)
	if err != nil || outcome.Verdict != command.Applied {
		for i, key := range outcome.Missing {
			outcome.Missing[i] = keys[key]
		}
		return outcome, err
	}
	if !m.mu.events.isEmpty() {
		m.mu.events.update(changes, m.numbersOf(changes))
	}
	m.mu.crowds.update(changes, func(series uint32) string {
		if s := stored.Series[keys[series]].Series; !s.IsZero() {
			return s.Key()
		}
		return "" // It had no samples at these times.
	})
	for _, r := range plan.Emptied {
		m.mu.crowds.dropAt([]int64{int64(r.At)})
		series := stored.Series[r.Series].Series
		d := outbound.Deletion{Metric: series.Name(), Keys: []string{series.Key()}}
		if _, err := m.deleteSpan(ctx, d, metric.Between(r.At, r.At)); err != nil {
			return command.Outcome{}, fmt.Errorf("delete an event: %w", err)
		}
	}
	return command.Outcome{Verdict: command.Merged, Merge: plan.Result}, nil
}

const (
	// readValuesMax is how many values read make a cut. A restart repeats those reads, and a replay of events would
	// never fill the memtable.
	readValuesMax = 32 << 20
	// seriesReadValues is the cost of reading a series at all: about one chunk.
	seriesReadValues = 1024
	// slotReadValues is the cost of each of its slots, if they are scattered and so share few chunks.
	slotReadValues = 64
	// scansPerRead is how many values of a crowd are searched for the cost of reading one.
	scansPerRead = 64
)

// slotRead returns the Read of a rawdata.SlotReader for which no single slot is too large.
func (m *machine) slotRead(ctx context.Context) func(rawdata.Query) (rawdata.Result, func(), error) {
	return func(q rawdata.Query) (rawdata.Result, func(), error) {
		result, err := m.read(ctx, q.Deferring(cmp.Or(q.InlineMax(), math.MaxInt32)))
		m.mu.read += result.Len()
		for _, s := range q.Selectors() {
			m.mu.read += seriesReadValues * len(s.Keys)
			for _, slots := range s.Slots {
				m.mu.read += slotReadValues * len(slots)
			}
		}
		return result, func() {}, err
	}
}

func rowsOf(c outbound.Columns) []merge.Row {
	rows := make([]merge.Row, len(c.Values))
	for i := range rows {
		rows[i] = merge.Row{Series: c.Series[i], At: metric.Timestamp(c.Timestamps[i]), Value: c.Values[i]}
	}
	for i, identity := range c.Identities {
		rows[i].Identity = identity
	}
	return rows
}

// changesOf returns what a plan appends, and for each of its series the index in the keys of the write. It omits the
// keys of unchanged series, since a replay must not revive ended ones. Numbers stay, for storage to check them.
func changesOf(merged outbound.Columns, plan merge.Plan) (c outbound.Columns, keys []uint32) {
	c.Limits = merged.Limits
	if plan.Rewrites {
		c.Rule = write.Rewrite
	}
	size := len(plan.Write)
	for _, ties := range plan.Kept {
		size += len(ties.Values)
	}
	c.Resize(size)
	c.Resize(0)
	rows, kept := plan.Write, plan.Kept
	keepUntil := func(key int, at metric.Timestamp) {
		for ; len(kept) > 0 && int(kept[0].Series) == key && kept[0].At <= at; kept = kept[1:] {
			c.Values = append(c.Values, kept[0].Values...)
			for len(c.Timestamps) < len(c.Values) {
				c.Timestamps = append(c.Timestamps, int64(kept[0].At))
			}
		}
	}
	for key, text := range merged.Keys {
		before := len(c.Values)
		for ; len(rows) > 0 && int(rows[0].Series) == key; rows = rows[1:] {
			row := rows[0]
			keepUntil(key, row.At)
			c.Timestamps, c.Values = metric.AppendEvent(c.Timestamps, c.Values, int64(row.At), row.ID, row.Value)
		}
		keepUntil(key, metric.TimestampMax)
		for len(c.Series) < len(c.Values) {
			c.Series = append(c.Series, uint32(len(keys)))
		}
		if len(c.Values) == before && text != "" {
			continue
		}
		keys = append(keys, uint32(key))
		c.Keys = append(c.Keys, text)
		if merged.Numbers != nil {
			c.Numbers = append(c.Numbers, merged.Numbers[key])
		}
	}
	return c, keys
}
