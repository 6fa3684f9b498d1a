// Package otlp reads the metrics that OpenTelemetry sends: the protocol OTLP/HTTP, as Protocol Buffers and as JSON.
//
// A Decoder adds what a request has to a readings.Batch. Names and labels are those that Prometheus gives: resources become
// the labels job and instance and the metric target_info (labels.go), and data points become the samples that Prometheus
// would scrape (points.go).
//
// translator_test.go compares the mapping with Prometheus' own translator and its default settings. It differs on purpose in
// three ways. A fault costs only the data point that has it, where Prometheus refuses the whole request. Exemplars go to the
// bucket that their value belongs to, also when they are not sorted. A request has at most targetInfoMax samples of
// target_info for a resource.
package otlp

import (
	"math"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/otlptranslator"
	"github.com/prometheus/prometheus/prompb"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	targetInfo = "target_info"
	// targetInfoStep is the time between samples of target_info. Questions find a sample for twice as long.
	targetInfoStep = 150 * time.Second
	// targetInfoMax bounds its samples in a request.
	targetInfoMax = 1000
)

var (
	errDelta = fault.New(fault.Invalid, "delta_temporality", "counters and histograms are stored only with cumulative temporality: "+
		"set OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE=cumulative where they come from, or add the processor deltatocumulative to the collector")
	errNothing = fault.New(fault.Invalid, "unknown_metric_type", "a metric has a type that is not known")
)

// Decoder reads requests. It is for one goroutine and can be used again.
type Decoder struct {
	batch      *appender.Batch
	metrics    otlptranslator.MetricNamer
	units      otlptranslator.UnitNamer
	names      otlptranslator.LabelNamer
	resource   []label // job and instance
	labels     []label // of the present data point
	text       []byte  // scratch
	first, end int64   // times of the data points of a resource, in milliseconds
	now        int64   // of the request, in milliseconds: the time of data points without one
	points     int32   // data points so far
}

// NewDecoder returns a decoder that adds to batch.
func NewDecoder(batch *appender.Batch) *Decoder {
	return &Decoder{
		batch:   batch,
		metrics: otlptranslator.NewMetricNamer("", otlptranslator.UnderscoreEscapingWithSuffixes),
		// As Prometheus does by default.
		names: otlptranslator.LabelNamer{UnderscoreLabelSanitization: true, PreserveMultipleUnderscores: true}, //nolint:staticcheck // SA1019: see above
	}
}

// Decode adds what body has to the batch, and has the batch record it. The request arrived now. Batch.Lost has the number of data
// points that cannot be stored. An error of kind Invalid says that the body is malformed; what stood before the fault may be
// stored. Others are those of Batch.Flush.
func (d *Decoder) Decode(body []byte, asJSON bool, now time.Time) error {
	resources, err := split(body, asJSON)
	if err != nil {
		return err
	}
	d.points, d.now = 0, now.UnixMilli()
	for _, text := range resources { // one at a time, since a message takes far more memory than its text
		r, err := unmarshal(text, asJSON)
		if err == nil {
			err = d.addResource(r)
		}
		if err != nil {
			return err
		}
	}
	return d.batch.Flush()
}

func (d *Decoder) addResource(r *metrics.ResourceMetrics) error {
	attributes := r.GetResource().GetAttributes()
	d.setResource(attributes)
	d.first, d.end = math.MaxInt64, math.MinInt64
	for _, scope := range r.GetScopeMetrics() {
		for _, m := range scope.GetMetrics() {
			if err := d.addMetric(m); err != nil {
				return err
			}
		}
	}
	return d.addTargetInfo(attributes)
}

// addTargetInfo adds a metric whose labels are the attributes of a resource that say more than which one it is.
func (d *Decoder) addTargetInfo(attributes []*common.KeyValue) error {
	d.batch.Of(0) // it is no data point
	var more []*common.KeyValue
	for _, a := range attributes {
		if key := a.GetKey(); key != serviceName && key != serviceNamespace && key != serviceInstance {
			more = append(more, a)
		}
	}
	if len(more) == 0 || d.first > d.end {
		return nil
	}
	if err := d.setLabels(more); err != nil {
		return nil //nolint:nilerr // the data points are worth more than attributes without a name
	}
	identifies := func(l label) bool {
		return (l.name == model.JobLabel || l.name == model.InstanceLabel) && l.value != ""
	}
	if !slices.ContainsFunc(d.labels, identifies) {
		return nil
	}
	series, err := d.series(targetInfo)
	if err != nil || series.IsExtended() { // The series is the same at every format level.
		d.shorten()
		series, err = d.series(targetInfo)
	}
	if err != nil {
		d.batch.Reject(appender.Number, err)
		return nil
	}
	step := targetInfoStep.Milliseconds()
	for at := max(d.first, d.end-step*targetInfoMax); at < d.end; at += step {
		if err := d.batch.Number(series, at, 1, 0); err != nil {
			return err
		}
	}
	if err := d.batch.Number(series, d.end, 1, 0); err != nil {
		return err
	}
	return d.batch.Metadata(prompb.MetricMetadata{MetricFamilyName: targetInfo, Type: prompb.MetricMetadata_GAUGE, Help: "Target metadata"})
}

// addMetric adds the data points of a metric, and its metadata.
func (d *Decoder) addMetric(m *metrics.Metric) error {
	about := otlptranslator.Metric{Name: m.GetName(), Unit: m.GetUnit()}
	kind := prompb.MetricMetadata_GAUGE
	var temporality metrics.AggregationTemporality
	var count int
	switch data := m.GetData().(type) {
	case *metrics.Metric_Gauge:
		about.Type, count = otlptranslator.MetricTypeGauge, noteTimes(d, data.Gauge.GetDataPoints())
	case *metrics.Metric_Sum:
		about.Type, count, temporality = otlptranslator.MetricTypeNonMonotonicCounter, noteTimes(d, data.Sum.GetDataPoints()), data.Sum.GetAggregationTemporality()
		if data.Sum.GetIsMonotonic() {
			about.Type, kind = otlptranslator.MetricTypeMonotonicCounter, prompb.MetricMetadata_COUNTER
		}
	case *metrics.Metric_Histogram:
		about.Type, kind = otlptranslator.MetricTypeHistogram, prompb.MetricMetadata_HISTOGRAM
		count, temporality = noteTimes(d, data.Histogram.GetDataPoints()), data.Histogram.GetAggregationTemporality()
	case *metrics.Metric_ExponentialHistogram:
		about.Type, kind = otlptranslator.MetricTypeExponentialHistogram, prompb.MetricMetadata_HISTOGRAM
		count, temporality = noteTimes(d, data.ExponentialHistogram.GetDataPoints()), data.ExponentialHistogram.GetAggregationTemporality()
	case *metrics.Metric_Summary:
		about.Type, kind, count = otlptranslator.MetricTypeSummary, prompb.MetricMetadata_SUMMARY, noteTimes(d, data.Summary.GetDataPoints())
	default:
		d.batch.Reject(appender.Metadata, errNothing)
		return nil
	}
	name, err := d.metrics.Build(about)
	cumulative := about.Type == otlptranslator.MetricTypeGauge || about.Type == otlptranslator.MetricTypeSummary ||
		temporality == metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE
	switch {
	case err != nil:
		err = fault.Wrap(err, fault.Invalid, "invalid_metric_name", err.Error())
	case !cumulative:
		err = errDelta
	}
	if err != nil {
		for range count {
			d.next()
			d.batch.Reject(appender.Number, err)
		}
		return nil
	}
	if count == 0 {
		return nil
	}
	if err := d.addPoints(name, m); err != nil {
		return err
	}
	return d.batch.Metadata(prompb.MetricMetadata{MetricFamilyName: name, Type: kind, Help: m.GetDescription(), Unit: d.units.Build(m.GetUnit())})
}
