package destinations

import (
	"bytes"
	"context"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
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

var aboutLabel = []byte(payload.MetricTag)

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
	found := exemplarsByKey{}
	owners := make(map[string][]byte, len(samples)) // the keys of the samples, by those of their exemplars
	first, last := int64(math.MaxInt64), int64(0)
	var list []label
	var key []byte
	for i := range samples {
		list = splitKey(list, samples[i].Key)
		key = appendExemplarsKey(key[:0], list)
		owners[string(key)] = samples[i].Key
		first = min(first, exemplarsFrom(&samples[i]))
		last = max(last, samples[i].At)
	}
	if first > last { // All are late.
		return found, nil
	}
	wanted := annotations{kind: payload.ExemplarsMetric, first: first, last: last}
	wanted.keys = slices.AppendSeq(make([]string, 0, len(owners)), maps.Keys(owners))
	err := s.readAnnotations(ctx, wanted, func(series rawdata.Series) {
		owner := string(owners[series.Series.Key()])
		payload.EachExemplar(series, func(e *prompb.Exemplar) bool {
			found[owner] = append(found[owner], *e)
			return true
		})
	})
	return found, err
}

// appendExemplarsKey appends the key of the series that has the exemplars of the one with these labels. It changes list.
func appendExemplarsKey(key []byte, list []label) []byte {
	i := slices.IndexFunc(list, func(l label) bool { return bytes.Equal(l.name, nameLabel) })
	about := label{aboutLabel, list[i].value}
	key = append(key, payload.ExemplarsMetric...)
	separator := byte('{')
	for _, l := range withLabel(slices.Delete(list, i, i+1), about) {
		key = metric.AppendTag(append(key, separator), metric.Tag{Key: string(l.name), Value: string(l.value)})
		separator = ','
	}
	return append(key, '}')
}

// annotations selects exemplars or metadata between two milliseconds.
type annotations struct {
	kind        string
	keys        []string // of their series; nil for all
	first, last int64
}

// readAnnotations visits the selected series.
func (s *Set) readAnnotations(ctx context.Context, wanted annotations, visit func(rawdata.Series)) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	name, err := metric.New(wanted.kind)
	if err != nil {
		return err
	}
	from := max(metric.Timestamp(wanted.first)*metric.Millisecond, metric.TimestampMin)
	to := min(metric.Timestamp(wanted.last+1)*metric.Millisecond-1, metric.TimestampMax)
	times, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	query, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Range: times, Keys: wanted.keys})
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
		visit(series)
	}
	return nil
}
