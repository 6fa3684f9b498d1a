package otlp

import (
	"math"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// zeroThresholdDefault is the width of the zero bucket of an exponential histogram that states none. Prometheus takes
// 0, but stored series have this width, and PromQL reads a narrower one as a counter reset.
const zeroThresholdDefault = 1e-128

// BucketsMax bounds the buckets of a histogram. The empty ones of an exponential histogram do not count.
const BucketsMax = 1 << 16

// ErrTooManyBuckets rejects a data point that exceeds BucketsMax.
var ErrTooManyBuckets = fault.Newf(fault.Invalid, payload.ErrTooLarge.Code(),
	"a histogram has more than %d buckets", BucketsMax)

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
		ZeroThreshold: zeroThresholdDefault,
	}
	if width := p.GetZeroThreshold(); width > 0 && !math.IsInf(width, 1) {
		h.ZeroThreshold = width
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
	if max(len(h.PositiveBuckets)+len(h.NegativeBuckets), len(h.CustomValues)) > BucketsMax {
		err = ErrTooManyBuckets
	}
	if err != nil {
		d.batch.Reject(appender.Histogram, err)
		return nil
	}
	if metric.IsStale(valueOrStale(p, 0)) {
		h = &histogram.Histogram{Sum: metric.StaleMarker, Count: value.StaleNaN}
	}
	message := writev2.FromIntHistogram(d.start, at, h)
	if d.isDelta && !metric.IsStale(h.Sum) {
		err = d.addDelta(series, appender.Delta{At: at, Histogram: &message})
	} else {
		d.noteYoungSeries(series, h)
		err = d.batch.Histogram(series, &message)
	}
	if err != nil {
		return err
	}
	return d.addExemplars(series, exemplars)
}

// buckets converts the counts of the buckets from index first on to Prometheus' delta encoding, without the empty ones.
// It stops once there are more than BucketsMax.
func buckets(first int32, counts []uint64) (spans []histogram.Span, deltas []int64) {
	before := int64(0)
	gap := first
	for _, count := range counts {
		if count == 0 {
			gap++
			continue
		}
		if len(deltas) > BucketsMax {
			break
		}
		if gap != 0 || len(spans) == 0 {
			spans = append(spans, histogram.Span{Offset: gap})
			gap = 0
		}
		spans[len(spans)-1].Length++
		deltas = append(deltas, int64(count)-before)
		before = int64(count)
	}
	return spans, deltas
}
