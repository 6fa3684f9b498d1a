package otlp_test

import (
	"cmp"
	"math"
	"slices"

	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
)

func (g *generator) metric() *metrics.Metric {
	const cumulative = metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE
	m := &metrics.Metric{
		Name: pick(g, "http.server.duration", "9lives", "a b", "é", "_x", "total", "x_total", "request.count.", "ratio",
			"a__b", "memory.bytes",
			"", "...", "queue:size", "latency_seconds", "temperature.celsius", "x.bucket"),
		Unit: pick(g, "", "1", "ms", "By", "By/s", "{packets}", "%", "m/s", "{a}/s", "s/{b}", "odd unit",
			"KiBy/m", "1/s", "°C", "/", "s"),
		Description: g.text(),
	}
	if g.unescaped && m.GetName() == "" {
		m.Name = "named"
	}
	// Deltas are missing, since Prometheus has no equivalent of how they are stored.
	temporality := pick(g, cumulative, cumulative, cumulative, cumulative, cumulative, 0)
	switch g.IntN(6) {
	case 0:
		m.Data = &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: several(g, 4, g.numberPoint)}}
	case 1:
		m.Data = &metrics.Metric_Sum{Sum: &metrics.Sum{
			DataPoints: several(g, 4, g.numberPoint), IsMonotonic: g.chance(50), AggregationTemporality: temporality,
		}}
	case 2:
		m.Data = &metrics.Metric_Histogram{
			Histogram: &metrics.Histogram{DataPoints: several(g, 3, g.histogram), AggregationTemporality: temporality},
		}
	case 3:
		m.Data = &metrics.Metric_ExponentialHistogram{ExponentialHistogram: &metrics.ExponentialHistogram{
			DataPoints: several(g, 3, g.exponential), AggregationTemporality: temporality,
		}}
	case 4:
		m.Data = &metrics.Metric_Summary{Summary: &metrics.Summary{DataPoints: several(g, 3, g.summary)}}
	}
	return m
}

func (g *generator) numberPoint() *metrics.NumberDataPoint {
	p := &metrics.NumberDataPoint{
		Attributes: g.pointAttributes(), TimeUnixNano: g.at(), StartTimeUnixNano: g.at(), Flags: g.flags(),
		Exemplars: several(g, 2, g.exemplar),
	}
	switch g.IntN(5) {
	case 0: // Without this flag, a point without a value is rejected here, and is 0 in Prometheus.
		p.Flags = uint32(metrics.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK)
	case 1:
		p.Value = &metrics.NumberDataPoint_AsInt{AsInt: g.Int64()}
	default:
		p.Value = &metrics.NumberDataPoint_AsDouble{AsDouble: g.number()}
	}
	return p
}

// histogram returns a data point with its exemplars in bucket order, as SDKs send them.
func (g *generator) histogram() *metrics.HistogramDataPoint {
	p := &metrics.HistogramDataPoint{
		Attributes: g.pointAttributes(), TimeUnixNano: g.at(), StartTimeUnixNano: g.at(), Flags: g.flags(),
		Exemplars: several(g, 4, g.exemplar),
	}
	bounds := several(g, 5, func() float64 { return pick(g, g.NormFloat64(), float64(g.IntN(100)), 1e9, 1e-9) })
	slices.Sort(bounds)
	bounds = slices.Compact(bounds)
	if g.chance(10) {
		bounds = append(bounds, math.Inf(1))
	}
	p.ExplicitBounds = bounds
	slices.SortFunc(p.GetExemplars(), func(a, b *metrics.Exemplar) int {
		return cmp.Compare(exemplarNumber(a), exemplarNumber(b))
	})
	if g.chance(70) {
		sum := g.number()
		p.Sum = &sum
	}
	if g.chance(90) { // otherwise there are no buckets, whatever the bounds
		for range len(bounds) + 1 {
			count := g.Uint64N(10)
			p.BucketCounts = append(p.BucketCounts, count)
			p.Count += count
		}
	}
	return p
}

func exemplarNumber(e *metrics.Exemplar) float64 {
	if _, whole := e.GetValue().(*metrics.Exemplar_AsInt); whole {
		return float64(e.GetAsInt())
	}
	return e.GetAsDouble()
}

func (g *generator) exponential() *metrics.ExponentialHistogramDataPoint {
	p := &metrics.ExponentialHistogramDataPoint{
		Attributes: g.pointAttributes(), TimeUnixNano: g.at(), StartTimeUnixNano: g.at(), Flags: g.flags(),
		Exemplars: several(g, 2, g.exemplar),
		Scale:     int32(g.IntN(25)) - 4, ZeroCount: g.Uint64N(3),
	}
	if p.GetZeroCount() == 2 {
		p.ZeroThreshold = 1e-9
	}
	p.Count = p.GetZeroCount()
	buckets := func() *metrics.ExponentialHistogramDataPoint_Buckets {
		b := &metrics.ExponentialHistogramDataPoint_Buckets{
			Offset: int32(g.IntN(200)) - 100,
			BucketCounts: several(g, 30, func() uint64 {
				return g.Uint64N(5) * g.Uint64N(2)
			}),
		}
		for _, count := range b.GetBucketCounts() {
			p.Count += count
		}
		return b
	}
	p.Positive = buckets()
	if g.chance(30) {
		p.Negative = buckets()
	}
	if g.chance(70) {
		sum := g.NormFloat64()
		p.Sum = &sum
	}
	return p
}

func (g *generator) summary() *metrics.SummaryDataPoint {
	return &metrics.SummaryDataPoint{
		Attributes: g.pointAttributes(), TimeUnixNano: g.at(), StartTimeUnixNano: g.at(), Flags: g.flags(),
		Count: g.Uint64N(100), Sum: g.number(),
		QuantileValues: several(g, 3, func() *metrics.SummaryDataPoint_ValueAtQuantile {
			return &metrics.SummaryDataPoint_ValueAtQuantile{Quantile: pick(g, 0, 0.5, 0.99, 1), Value: g.number()}
		}),
	}
}
