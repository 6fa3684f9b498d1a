package promql

import (
	"math"
	"strconv"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// quantileOf returns the quantile of a histogram_quantile call, if it is a number literal that the engine does not warn
// about.
func quantileOf(n *parser.Call) (quantile float64, ok bool) {
	if n.Func.Name != "histogram_quantile" {
		return 0, false
	}
	number, ok := unwrap(n.Args[0]).(*parser.NumberLiteral)
	if !ok {
		return 0, false
	}
	return number.Val, number.Val >= 0 && number.Val <= 1
}

// quantiles computes histogram_quantile from bucket series. It returns nil if the engine would report a warning or an
// error for them.
func quantiles(n *parser.Call, buckets *seriesSet) *seriesSet {
	quantile, _ := quantileOf(n)
	set := &seriesSet{fetched: true, next: -1, warnings: buckets.warnings}
	seen := map[uint64]bool{}
	for _, group := range groupsOf(buckets.series, signatureOf(false, nil, model.BucketLabel)) {
		r, ok := quantileRow(quantile, group)
		ls := labels.NewBuilder(group[0].labels).Del(reserved...).Del(model.BucketLabel).Labels()
		if !ok || seen[ls.Hash()] {
			return nil
		}
		seen[ls.Hash()] = true
		set.series = append(set.series, group[0].with(ls, r))
	}
	return set
}

// quantileRow returns the quantile of one histogram at each step, or false if a bound is not a number or the bucket
// counts are not monotonic.
func quantileRow(quantile float64, group []*series) (row, bool) {
	bounds := make([]float64, len(group))
	for i, s := range group {
		var err error
		if bounds[i], err = strconv.ParseFloat(s.labels.Get(model.BucketLabel), 64); err != nil ||
			math.IsNaN(bounds[i]) {
			return row{}, false
		}
	}
	rows, first, next := rowsOf(group)
	values, buckets := make([]float64, next-first), make(promql.Buckets, 0, len(group))
	for step := range values {
		buckets = buckets[:0]
		for i, r := range rows {
			if r.has(first + step) {
				buckets = append(buckets, promql.Bucket{UpperBound: bounds[i], Count: r.values[first+step-r.first]})
			}
		}
		values[step] = metric.StaleMarker
		if len(buckets) == 0 {
			continue
		}
		value, nonMonotonic, _, _, _, _ := promql.BucketQuantile(quantile, buckets)
		if nonMonotonic {
			return row{}, false
		}
		values[step] = metric.Canonical(value)
	}
	return row{first, values}, true
}
