// Package ledger keeps the state of notifiers as samples of two reserved metrics, so that it is replicated, backed up
// and read linearizably like any other data.
package ledger

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

var (
	_ outbound.NotificationLedger = (*Ledger)(nil)
	_ outbound.NotificationStore  = (*Ledger)(nil)
)

const (
	// The tags of an entry's series. They are stored.
	fileTag  = "__file__"
	groupTag = "__group__"
	alertTag = "__alert__"
	// requestTimeout bounds one read or write.
	requestTimeout = 10 * time.Second
)

// Ledger implements outbound.NotificationLedger and outbound.NotificationStore. It is safe for concurrent use.
type Ledger struct {
	recorder inbound.Recorder
	deleter  outbound.ShardDeleter
	queries  inbound.Queries
	clock    outbound.Clock
	damage   damage
}

// New returns a ledger in the store that recorder and deleter change, and queries read.
func New(
	recorder inbound.Recorder, deleter outbound.ShardDeleter, queries inbound.Queries, clock outbound.Clock,
) *Ledger {
	return &Ledger{recorder: recorder, deleter: deleter, queries: queries, clock: clock}
}

// Read implements outbound.NotificationLedger.
func (l *Ledger) Read(ctx context.Context, key outbound.LedgerKey) (entries []outbound.LedgerEntry, err error) {
	selector, err := selectNewest(metric.NotificationLedgerName, entryTags(key))
	if err != nil {
		return nil, err
	}
	err = l.query(ctx, []rawdata.Selector{selector}, func(_ int, series rawdata.Series) {
		var e outbound.LedgerEntry
		tags := series.Series.Tags()
		e.Group.File, _ = tags.Get(fileTag)
		e.Group.Name, _ = tags.Get(groupTag)
		e.Alert, _ = tags.Get(alertTag)
		at, value := lastSample(series)
		e.Progress, e.Version = notification.ProgressOf(value), at
		entries = append(entries, e)
	})
	return entries, err
}

// Write implements outbound.NotificationLedger.
func (l *Ledger) Write(ctx context.Context, entries []outbound.LedgerEntry) error {
	var batch []metric.Observation
	for i := range entries {
		e := &entries[i]
		var err error
		e.Version = l.after(e.Version)
		batch, err = appendSamples(batch, metric.NotificationLedgerName, entryTags(e.LedgerKey), e.Version, e.Number())
		if err != nil {
			return err
		}
	}
	for part := range slices.Chunk(batch, metric.BatchSamplesMax) {
		if err := l.record(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// Probe implements outbound.NotificationLedger.
func (l *Ledger) Probe(ctx context.Context, e outbound.LedgerEntry) error {
	batch, err := appendSamples(nil, metric.NotificationLedgerName, entryTags(e.LedgerKey), e.Version, e.Number())
	if err != nil {
		return err
	}
	return l.record(ctx, batch)
}

// DeleteBefore implements outbound.NotificationLedger.
func (l *Ledger) DeleteBefore(ctx context.Context, metricName string, before metric.Timestamp) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	defer progress.Advance(ctx)
	name, err := metric.New(metricName)
	if err != nil {
		return err
	}
	times, err := calendar.NewTimeRange(nil, new(before-1))
	if err != nil {
		return err
	}
	_, err = l.deleter.Delete(ctx, outbound.Deletion{Metric: name, Range: times})
	if fault.KindOf(err) == fault.NotFound {
		return nil
	}
	return err
}

// entryTags returns the tags for the non-empty fields of key.
func entryTags(key outbound.LedgerKey) []metric.Tag {
	tags := []metric.Tag{
		{Key: fileTag, Value: key.Group.File},
		{Key: groupTag, Value: key.Group.Name},
		{Key: alertTag, Value: key.Alert},
	}
	return slices.DeleteFunc(tags, func(tag metric.Tag) bool { return tag.Value == "" })
}

// after returns the timestamp for a write that replaces a version, even if the clock was set back since.
func (l *Ledger) after(version metric.Timestamp) metric.Timestamp {
	return max(metric.Timestamp(l.clock.Now().UnixMicro()), version+1)
}

// selectNewest selects the newest sample of each series of a metric that has the tags.
func selectNewest(metricName string, tags []metric.Tag) (rawdata.Selector, error) {
	name, err := metric.New(metricName)
	if err != nil {
		return rawdata.Selector{}, err
	}
	matchers, err := metric.NewMatchers(tags)
	return rawdata.Selector{Metric: name, Matchers: matchers, Newest: true}, err
}

// query calls visit with each selected series and the index of its selector. visit must not keep the samples.
func (l *Ledger) query(ctx context.Context, selectors []rawdata.Selector, visit func(int, rawdata.Series)) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	defer progress.Advance(ctx)
	query, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return err
	}
	result, release, err := l.queries.Samples(ctx, inbound.SamplesRequest{Query: query})
	if fault.KindOf(err) == fault.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	for i := range result {
		for _, series := range result[i] {
			visit(i, series)
		}
	}
	return nil
}

func lastSample(series rawdata.Series) (metric.Timestamp, float64) {
	column := series.Columns[len(series.Columns)-1]
	last := column.Len() - 1
	return metric.Timestamp(column.At(last)), column.Values()[last]
}

// appendSamples appends samples of one series, a microsecond apart.
func appendSamples(
	batch []metric.Observation, metricName string, tags []metric.Tag, first metric.Timestamp, values ...float64,
) ([]metric.Observation, error) {
	name, err := metric.New(metricName)
	if err != nil {
		return nil, err
	}
	sorted, err := metric.NewTags(tags)
	if err != nil {
		return nil, err
	}
	series, err := metric.NewSeries(name, sorted)
	if err != nil {
		return nil, err
	}
	for i, value := range values {
		o, err := metric.NewObservationAt(series, first+metric.Timestamp(i), value)
		if err != nil {
			return nil, err
		}
		batch = append(batch, o)
	}
	return batch, nil
}

// record stores as much of a batch as it can, and returns an error unless that is all of it.
func (l *Ledger) record(ctx context.Context, batch []metric.Observation) error {
	if len(batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	defer progress.Advance(ctx)
	var rejected inbound.Rejections
	_, err := l.recorder.Record(ctx, inbound.RecordRequest{
		Observations: batch, Rule: write.Overwrite, UseReserve: true, Rejections: &rejected,
	})
	if err != nil {
		return err
	}
	return rejected.First
}
