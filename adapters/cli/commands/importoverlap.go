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
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// overlapSeriesMax is the number of series that one query of dropStored selects.
const overlapSeriesMax = 500

// histogramBits stands for a stored histogram. It is a NaN that no sample has.
const histogramBits = math.MaxUint64

// dropStored removes the samples from a batch that PromQL already returns. A history can stem from this cluster's
// OpenMetrics export, which has one sample for each millisecond, and totals for deltas. Writing those back would
// replace or duplicate the original events. Results of rules are aligned first.
func (h *historyImporter) dropStored(ctx context.Context, batch []prompb.TimeSeries) error {
	var builder labels.ScratchBuilder
	for size := overlapSeriesMax; len(batch) > 0; {
		chunk := batch[:min(size, len(batch))]
		stored, err := h.fetchStored(ctx, chunk, h.rules)
		if err != nil {
			if len(chunk) == 1 || isBusy(err) || fault.KindOf(err) == fault.Forbidden {
				return err
			}
			size = len(chunk) / 2 // The query or its result may exceed a limit.
			continue
		}
		batch = batch[len(chunk):]
		for i := range chunk {
			set := chunk[i].ToLabels(&builder, nil)
			values := stored[set.String()]
			for _, g := range h.rules.groupsOf(set) {
				alignResults(chunk[i], g, values)
				dropLaterResults(&chunk[i], g, values)
			}
			dropEqual(&chunk[i], values)
			if h.relabeler.normalizer == nil {
				continue
			}
			if other := set.Map(); bounds.Normalize(other) { // An earlier import may not have known its type.
				dropEqual(&chunk[i], stored[labels.FromMap(other).String()])
			}
		}
	}
	return nil
}

func dropEqual(series *prompb.TimeSeries, stored map[int64]uint64) {
	series.Samples = slices.DeleteFunc(series.Samples, func(one prompb.Sample) bool {
		bits, found := stored[one.Timestamp]
		return found && bits == math.Float64bits(one.Value)
	})
}

// fetchStored returns the bits of the stored values by series and timestamp, in the time range of the given samples.
func (s *session) fetchStored(
	ctx context.Context, series []prompb.TimeSeries, rules ruleSchedules,
) (map[string]map[int64]uint64, error) {
	stored := map[string]map[int64]uint64{}
	query := coveringQuery(series, rules)
	if query == nil {
		return stored, nil
	}
	body, err := s.sendBatch(ctx, client.Request{
		Method: http.MethodPost, Path: "/api/v1/query", ContentType: "application/x-www-form-urlencoded",
		Body: []byte(query.Encode()),
	})
	if err != nil {
		return nil, err
	}
	type result struct {
		Metric             map[string]string
		Values, Histograms [][2]any
	}
	var response struct{ Data struct{ Result []result } }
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
		for _, point := range one.Histograms {
			values[millisOf(point)] = histogramBits
		}
		stored[labels.FromMap(one.Metric).String()] = values
	}
	return stored, nil
}

// coveringQuery returns a query for a superset of the floats, and of the results of rules that the samples may replace:
// it restricts the labels that all those series have, except bounds. It returns nil if there are none.
func coveringQuery(series []prompb.TimeSeries, rules ruleSchedules) url.Values {
	var builder labels.ScratchBuilder
	covered := 0
	from, to := int64(math.MaxInt64), int64(math.MinInt64)
	patterns := map[string][]string{}
	for _, one := range series {
		groups := rules.groupsOf(one.ToLabels(&builder, nil))
		if len(one.Samples)+len(groups) == 0 {
			continue
		}
		covered++
		for _, sample := range one.Samples {
			from, to = min(from, sample.Timestamp), max(to, sample.Timestamp)
		}
		for _, g := range groups {
			for _, at := range timestampsOf(one) {
				from, to = min(from, *at-g.Interval.Milliseconds()), max(to, *at+g.Interval.Milliseconds())
			}
		}
		for _, label := range one.Labels {
			patterns[label.Name] = append(patterns[label.Name], regexp.QuoteMeta(label.Value))
		}
	}
	if from > to {
		return nil
	}
	var matchers []string
	for name, values := range patterns {
		if len(values) == covered && !slices.Contains(boundLabels, name) {
			slices.Sort(values)
			matchers = append(matchers, fmt.Sprintf("%q=~%q", name, strings.Join(slices.Compact(values), "|")))
		}
	}
	return url.Values{
		"query": {fmt.Sprintf("{%s}[%dms]", strings.Join(matchers, ","), to-from+1)},
		"time":  {time.UnixMilli(to).UTC().Format(time.RFC3339Nano)},
	}
}
