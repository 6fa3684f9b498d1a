package aged

import (
	"math/rand/v2"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"
)

// The paths of writes.
const (
	RemoteWrite = "/api/v1/write"
	OTLP        = "/v1/metrics"
)

// Post sends a write in protobuf.
type Post func(path string, body []byte) error

// requestSamples is the number of samples at which a request is sent.
const requestSamples = 20_000

// Load sends metrics day by day. With jitter, each delta ends up to that much later, at any nanosecond.
func (d *Data) Load(post Post, jitter time.Duration, names ...string) error {
	for from := d.begin.Truncate(day); from.Before(d.end); from = from.Add(day) {
		for _, name := range names {
			var b batch
			for _, s := range d.series[name] {
				lo, hi := s.from(from.UnixMilli()), s.from(from.Add(day).UnixMilli())
				if name == Orders {
					b.addDeltas(s, lo, hi, jitter)
				} else if lo < hi {
					b.addSamples(s, lo, hi)
				}
				b.samples += hi - lo
				if b.samples < requestSamples {
					continue
				}
				if err := b.send(post); err != nil {
					return err
				}
			}
			if err := b.send(post); err != nil {
				return err
			}
		}
	}
	return nil
}

// batch is a request with either series or deltas.
type batch struct {
	series  []prompb.TimeSeries
	deltas  []*metrics.NumberDataPoint
	samples int
}

func (b *batch) addSamples(s *series, lo, hi int) {
	samples := make([]prompb.Sample, 0, hi-lo)
	for i := lo; i < hi; i++ {
		samples = append(samples, prompb.Sample{Timestamp: s.at(i), Value: s.value(i)})
	}
	b.series = append(b.series, prompb.TimeSeries{Labels: prompb.FromLabels(s.labels, nil), Samples: samples})
}

func (b *batch) addDeltas(s *series, lo, hi int, jitter time.Duration) {
	shop := &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: s.labels.Get("shop")}}
	attributes := []*common.KeyValue{{Key: "shop", Value: shop}}
	end := func(i int) uint64 {
		return uint64(s.at(i))*1e6 + rand.NewPCG(^s.seed, uint64(i)).Uint64()%uint64(jitter+1)
	}
	for i := lo; i < hi; i++ {
		b.deltas = append(b.deltas, &metrics.NumberDataPoint{
			Attributes: attributes, StartTimeUnixNano: end(i - 1), TimeUnixNano: end(i),
			Value: &metrics.NumberDataPoint_AsInt{AsInt: int64(s.value(i) - s.value(i-1))},
		})
	}
}

// send sends the batch unless it is empty, and empties it.
func (b *batch) send(post Post) error {
	defer func() { *b = batch{} }()
	if len(b.series) > 0 {
		body, err := (&prompb.WriteRequest{Timeseries: b.series}).Marshal()
		if err != nil {
			return err
		}
		return post(RemoteWrite, snappy.Encode(nil, body))
	}
	if len(b.deltas) == 0 {
		return nil
	}
	orders := &metrics.Metric{Name: Orders, Data: &metrics.Metric_Sum{Sum: &metrics.Sum{
		AggregationTemporality: metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA,
		IsMonotonic:            true, DataPoints: b.deltas,
	}}}
	body, err := proto.Marshal(&metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{
		{ScopeMetrics: []*metrics.ScopeMetrics{{Metrics: []*metrics.Metric{orders}}}},
	}})
	if err != nil {
		return err
	}
	return post(OTLP, body)
}
