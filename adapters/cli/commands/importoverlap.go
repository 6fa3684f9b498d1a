package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// overlapSeriesMax is the number of series that one query of dropStored selects.
const overlapSeriesMax = 500

// dropStored removes the samples from a batch that PromQL already returns. A history can stem from this cluster's
// OpenMetrics export, which has one sample for each millisecond, and totals for deltas. Writing those back would
// replace or duplicate the original events.
func (s *session) dropStored(ctx context.Context, batch []prompb.TimeSeries) error {
	var builder labels.ScratchBuilder
	for size := overlapSeriesMax; len(batch) > 0; {
		chunk := batch[:min(size, len(batch))]
		stored, err := s.fetchStored(ctx, chunk)
		if err != nil {
			if len(chunk) == 1 || isBusy(err) || fault.KindOf(err) == fault.Forbidden {
				return err
			}
			size = len(chunk) / 2 // The query or its result may exceed a limit.
			continue
		}
		batch = batch[len(chunk):]
		for i := range chunk {
			values := stored[chunk[i].ToLabels(&builder, nil).String()]
			chunk[i].Samples = slices.DeleteFunc(chunk[i].Samples, func(one prompb.Sample) bool {
				bits, found := values[one.Timestamp]
				return found && bits == math.Float64bits(one.Value)
			})
		}
	}
	return nil
}

// fetchStored returns the bits of the stored values by series and timestamp, in the time range of the given samples.
func (s *session) fetchStored(ctx context.Context, series []prompb.TimeSeries) (map[string]map[int64]uint64, error) {
	stored := map[string]map[int64]uint64{}
	series = slices.DeleteFunc(slices.Clone(series), func(one prompb.TimeSeries) bool { return len(one.Samples) == 0 })
	if len(series) == 0 {
		return stored, nil
	}
	body, err := s.sendBatch(ctx, client.Request{
		Method: http.MethodPost, Path: "/api/v1/query", ContentType: "application/x-www-form-urlencoded",
		Body: []byte(coveringQuery(series).Encode()),
	})
	if err != nil {
		return nil, err
	}
	var response struct{ Data struct{ Result []rawSeries } }
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, err
	}
	for _, one := range response.Data.Result {
		values := make(map[int64]uint64, len(one.Values))
		for _, point := range one.Values {
			text, _ := point[1].(string)
			if value, err := strconv.ParseFloat(text, 64); err == nil {
				values[millisOf(point)] = math.Float64bits(value)
			}
		}
		stored[labels.FromMap(one.Metric).String()] = values
	}
	return stored, nil
}

// coveringQuery returns a query for a superset of the samples: it restricts the labels that all the series have.
func coveringQuery(series []prompb.TimeSeries) url.Values {
	from, to := int64(math.MaxInt64), int64(math.MinInt64)
	patterns := map[string][]string{}
	for _, one := range series {
		for _, sample := range one.Samples {
			from, to = min(from, sample.Timestamp), max(to, sample.Timestamp)
		}
		for _, label := range one.Labels {
			patterns[label.Name] = append(patterns[label.Name], regexp.QuoteMeta(label.Value))
		}
	}
	var matchers []string
	for name, values := range patterns {
		if len(values) == len(series) {
			slices.Sort(values)
			matchers = append(matchers, fmt.Sprintf("%q=~%q", name, strings.Join(slices.Compact(values), "|")))
		}
	}
	return url.Values{
		"query": {fmt.Sprintf("{%s}[%dms]", strings.Join(matchers, ","), to-from+1)},
		"time":  {time.UnixMilli(to).UTC().Format(time.RFC3339Nano)},
	}
}
