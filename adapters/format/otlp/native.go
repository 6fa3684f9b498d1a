package otlp

import (
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// zeroThreshold is the width of the zero bucket of an exponential histogram.
const zeroThreshold = 1e-128

// errScale rejects histograms that are coarser than native histograms allow.
var errScale = fault.Newf(fault.Invalid, "histogram_scale", "an exponential histogram has a scale below %d",
	histogram.ExponentialSchemaMin)

// addExponential adds an exponential histogram as a native one.
func (d *Decoder) addExponential(name string, p *metrics.ExponentialHistogramDataPoint) error {
	if p.GetScale() < histogram.ExponentialSchemaMin {
		d.nextPoint()
		d.batch.Reject(appender.Histogram, errScale)
		return nil
	}
	h := &histogram.Histogram{
		Schema: p.GetScale(), Count: p.GetCount(), Sum: p.GetSum(), ZeroCount: p.GetZeroCount(),
		ZeroThreshold: zeroThreshold,
	}
	// OpenTelemetry indexes buckets by their lower bound, Prometheus by their upper bound.
	h.PositiveSpans, h.PositiveBuckets = buckets(p.GetPositive().GetOffset()+1, p.GetPositive().GetBucketCounts())
	h.NegativeSpans, h.NegativeBuckets = buckets(p.GetNegative().GetOffset()+1, p.GetNegative().GetBucketCounts())
	return d.addNative(name, p, h, p.GetExemplars())
}

// addCustomBuckets adds a histogram with explicit bounds as a native one.
func (d *Decoder) addCustomBuckets(name string, p *metrics.HistogramDataPoint) error {
	h := &histogram.Histogram{
		Schema: histogram.CustomBucketsSchema, Count: p.GetCount(), Sum: p.GetSum(),
		CustomValues: p.GetExplicitBounds(),
	}
	h.PositiveSpans, h.PositiveBuckets = buckets(0, p.GetBucketCounts())
	return d.addNative(name, p, h, p.GetExemplars())
}

// addNative adds h as the value of p.
func (d *Decoder) addNative(name string, p point, h *histogram.Histogram, exemplars []*metrics.Exemplar) error {
	at, ok := d.begin(name, p, appender.Histogram)
	if !ok {
		return nil
	}
	series, err := d.series(name)
	if err != nil {
		d.batch.Reject(appender.Histogram, err)
		return nil
	}
	if metric.IsStale(valueOrStale(p, 0)) {
		h = &histogram.Histogram{Sum: metric.StaleMarker, Count: value.StaleNaN}
	}
	message := writev2.FromIntHistogram(d.start, at, h.Compact(0))
	if err := d.batch.Histogram(series, &message); err != nil {
		return err
	}
	return d.addExemplars(series, exemplars)
}

// buckets converts the counts of the buckets from index first on to Prometheus' delta encoding.
func buckets(first int32, counts []uint64) (spans []histogram.Span, deltas []int64) {
	if len(counts) == 0 {
		return nil, nil
	}
	before := int64(0)
	for _, count := range counts {
		deltas = append(deltas, int64(count)-before)
		before = int64(count)
	}
	return []histogram.Span{{Offset: first, Length: uint32(len(counts))}}, deltas
}
