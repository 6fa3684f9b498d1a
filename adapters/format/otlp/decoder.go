// Package otlp decodes OpenTelemetry metrics sent over OTLP/HTTP, as Protocol Buffers or JSON.
//
// A Decoder adds the contents of a request to an appender.Batch. Names and labels follow Prometheus: resources become
// the labels job and instance and the metric target_info (labels.go), and data points become the samples that
// Prometheus would scrape (points.go).
//
// translator_test.go compares the mapping with Prometheus' own translator at its default settings. There are three
// deliberate differences. An invalid data point is dropped by itself, whereas Prometheus rejects the whole request.
// Exemplars go to the bucket that their value belongs to, even if they are not sorted. A request yields at most
// targetInfoMax samples of target_info per resource.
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
	// targetInfoStep is the interval between samples of target_info. Queries look back twice as far.
	targetInfoStep = 150 * time.Second
	// targetInfoMax bounds its samples in a request.
	targetInfoMax = 1000
)

var (
	errDelta = fault.New(fault.Invalid, "delta_temporality",
		"counters and histograms are stored only with cumulative temporality: "+
			"set OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE=cumulative where they come from, "+
			"or add the processor deltatocumulative to the collector")
	errUnknownType = fault.New(fault.Invalid, "unknown_metric_type", "a metric has an unknown type")
)

// Decoder decodes requests. It is reusable, but not safe for concurrent use.
type Decoder struct {
	batch      *appender.Batch
	metrics    otlptranslator.MetricNamer
	units      otlptranslator.UnitNamer
	names      otlptranslator.LabelNamer
	resource   []label // job and instance
	labels     []label // of the current data point
	buf        []byte  // scratch
	first, end int64   // time range of a resource's data points, in milliseconds
	now        int64   // request time in milliseconds, for data points without a timestamp
	points     int32   // data points so far
}

// NewDecoder returns a decoder that adds to batch.
func NewDecoder(batch *appender.Batch) *Decoder {
	return &Decoder{
		batch:   batch,
		metrics: otlptranslator.NewMetricNamer("", otlptranslator.UnderscoreEscapingWithSuffixes),
		// As Prometheus does by default.
		//nolint:staticcheck // SA1019: see above
		names: otlptranslator.LabelNamer{UnderscoreLabelSanitization: true, PreserveMultipleUnderscores: true},
	}
}

// Decode adds the contents of body to the batch and flushes it. now is when the request arrived. Batch.RejectedUnits
// returns the number of data points that cannot be stored. An error of kind Invalid means that the body is malformed;
// the data before the defect may be stored. Other errors come from Batch.Flush.
func (d *Decoder) Decode(body []byte, asJSON bool, now time.Time) error {
	resources, err := split(body, asJSON)
	if err != nil {
		return err
	}
	d.points, d.now = 0, now.UnixMilli()
	for _, data := range resources { // one at a time: a decoded message is far larger than its encoding
		r, err := unmarshal(data, asJSON)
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

// addTargetInfo adds the target_info metric, whose labels are the non-identifying attributes of a resource.
func (d *Decoder) addTargetInfo(attributes []*common.KeyValue) error {
	d.batch.SetUnit(0) // not a data point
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
		d.truncateLabels()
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
	return d.batch.Metadata(prompb.MetricMetadata{
		MetricFamilyName: targetInfo, Type: prompb.MetricMetadata_GAUGE, Help: "Target metadata",
	})
}

// addMetric adds the data points of a metric, and its metadata.
func (d *Decoder) addMetric(m *metrics.Metric) error {
	about := otlptranslator.Metric{Name: m.GetName(), Unit: m.GetUnit()}
	kind := prompb.MetricMetadata_GAUGE
	var temporality metrics.AggregationTemporality
	var count int
	switch data := m.GetData().(type) {
	case *metrics.Metric_Gauge:
		about.Type, count = otlptranslator.MetricTypeGauge, trackTimes(d, data.Gauge.GetDataPoints())
	case *metrics.Metric_Sum:
		about.Type, count, temporality = otlptranslator.MetricTypeNonMonotonicCounter,
			trackTimes(d, data.Sum.GetDataPoints()), data.Sum.GetAggregationTemporality()
		if data.Sum.GetIsMonotonic() {
			about.Type, kind = otlptranslator.MetricTypeMonotonicCounter, prompb.MetricMetadata_COUNTER
		}
	case *metrics.Metric_Histogram:
		about.Type, kind = otlptranslator.MetricTypeHistogram, prompb.MetricMetadata_HISTOGRAM
		count, temporality = trackTimes(d, data.Histogram.GetDataPoints()), data.Histogram.GetAggregationTemporality()
	case *metrics.Metric_ExponentialHistogram:
		about.Type, kind = otlptranslator.MetricTypeExponentialHistogram, prompb.MetricMetadata_HISTOGRAM
		count, temporality = trackTimes(d,
			data.ExponentialHistogram.GetDataPoints()), data.ExponentialHistogram.GetAggregationTemporality()
	case *metrics.Metric_Summary:
		about.Type, kind, count = otlptranslator.MetricTypeSummary, prompb.MetricMetadata_SUMMARY, trackTimes(d,
			data.Summary.GetDataPoints())
	default:
		d.batch.Reject(appender.Metadata, errUnknownType)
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
			d.nextPoint()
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
	return d.batch.Metadata(prompb.MetricMetadata{
		MetricFamilyName: name, Type: kind, Help: m.GetDescription(), Unit: d.units.Build(m.GetUnit()),
	})
}
