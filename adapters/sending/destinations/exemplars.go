package destinations

import (
	"context"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// exemplarAgeMax is how much older than its sample an exemplar may be.
	exemplarAgeMax = 5 * time.Minute
	// queryTimeout bounds a read of exemplars or metadata.
	queryTimeout = 10 * time.Second
)

// exemplarsByKey has the exemplars of series, in the order of time.
type exemplarsByKey map[string][]prompb.Exemplar

// exemplarsFrom returns the timestamp of the oldest exemplar that can belong to a sample.
func exemplarsFrom(s *outbox.Sample) int64 {
	return max(s.Previous+1, s.At-exemplarAgeMax.Milliseconds())
}

// of returns the exemplars since the previous sample. So each is sent once, however often a target exposes it.
func (e exemplarsByKey) of(s *outbox.Sample) []prompb.Exemplar {
	all := e[string(s.Key)]
	all = all[sort.Search(len(all), func(i int) bool { return all[i].Timestamp >= exemplarsFrom(s) }):]
	return all[:sort.Search(len(all), func(i int) bool { return all[i].Timestamp > s.At })]
}

// readExemplars reads the exemplars of samples. They are stored in series of their own, mostly in other shards, but a
// receiver takes them only with or after a sample.
func (s *Set) readExemplars(ctx context.Context, samples []outbox.Sample) (exemplarsByKey, error) {
	found := make(exemplarsByKey, len(samples))
	first, last := int64(math.MaxInt64), int64(0)
	for i := range samples {
		found[string(samples[i].Key)] = nil
		first = min(first, exemplarsFrom(&samples[i]))
		last = max(last, samples[i].At)
	}
	if first > last { // All are late.
		return found, nil
	}
	var key []byte
	err := s.readAnnotations(ctx, payload.ExemplarsMetric, first, last, func(about string, series rawdata.Series) {
		isAbout := func(tag metric.Tag) bool { return tag.Key == payload.MetricTag }
		name, nameErr := metric.New(about)
		tags, tagsErr := metric.NewTags(slices.DeleteFunc(series.Series.Tags().All(), isAbout))
		key = metric.AppendSeriesKey(key[:0], name, tags)
		list, isWanted := found[string(key)]
		if nameErr != nil || tagsErr != nil || !isWanted {
			return
		}
		payload.EachExemplar(series, func(e *prompb.Exemplar) bool {
			list = append(list, *e)
			return true
		})
		found[string(key)] = list
	})
	return found, err
}

// readAnnotations visits the series of exemplars or metadata between two milliseconds, each with its metric.
func (s *Set) readAnnotations(
	ctx context.Context, kind string, first, last int64, visit func(about string, series rawdata.Series),
) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	name, err := metric.New(kind)
	if err != nil {
		return err
	}
	from := max(metric.Timestamp(first)*metric.Millisecond, metric.TimestampMin)
	to := min(metric.Timestamp(last+1)*metric.Millisecond-1, metric.TimestampMax)
	times, err := aggregate.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	query, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Range: times})
	if err != nil {
		return err
	}
	result, release, err := s.c.Queries.Samples(ctx, inbound.SamplesRequest{Query: query})
	if fault.KindOf(err) == fault.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	for _, series := range result[0] {
		about, _ := series.Series.Tags().Get(payload.MetricTag)
		visit(about, series)
	}
	return nil
}
