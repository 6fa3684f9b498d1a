// Package federation encodes samples in an exposition format, as Prometheus' /federate does.
package federation

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
)

// familySamplesMax bounds the samples that are encoded at once. Prometheus accepts a family in several messages.
const familySamplesMax = 1000

// Negotiate returns the format that a request accepts. OpenMetrics is not offered, since it requires metric types.
// Version 1.0.0 of the text format is, because Prometheus allows UTF-8 names in it but not in 0.0.4.
func Negotiate(header http.Header) expfmt.Format {
	return expfmt.NegotiateAccept(header, expfmt.NewFormat(expfmt.TypeProtoDelim),
		expfmt.NewFormat(expfmt.TypeProtoText), expfmt.NewFormat(expfmt.TypeProtoCompact),
		expfmt.NewFormat(expfmt.TypeTextPlain), expfmt.FmtText_1_0_0)
}

// Write reorders samples by metric and encodes them. Each gets the external labels that it lacks. The text format
// cannot express exponential histograms, so a comment counts those that it omits.
func Write(to io.Writer, format expfmt.Format, samples promql.Vector, external labels.Labels) error {
	isText := format.FormatType() == expfmt.TypeTextPlain
	if all := len(samples); isText {
		samples = slices.DeleteFunc(samples, isExponential)
		if len(samples) < all {
			const comment = "# Series with native histograms are omitted: %d. They need the protobuf format.\n"
			if _, err := fmt.Fprintf(to, comment, all-len(samples)); err != nil {
				return err
			}
		}
	}
	slices.SortFunc(samples, func(a, b promql.Sample) int {
		if order := compareFamilies(a, b); order != 0 {
			return order
		}
		return labels.Compare(a.Metric, b.Metric)
	})
	var buffer bytes.Buffer
	encoder := expfmt.NewEncoder(&buffer, format)
	for first := 0; first < len(samples); {
		family := familyOf(samples[first:], external)
		buffer.Reset()
		if err := encoder.Encode(family); err != nil {
			return fmt.Errorf("encode %s: %w", family.GetName(), err)
		}
		encoded := buffer.Bytes()
		if isText && first > 0 && compareFamilies(samples[first-1], samples[first]) == 0 {
			_, encoded, _ = bytes.Cut(encoded, []byte("\n")) // a family has only one TYPE line
		}
		if _, err := to.Write(encoded); err != nil {
			return err
		}
		first += len(family.GetMetric())
	}
	return nil
}

func isExponential(s promql.Sample) bool { return s.H != nil && !s.H.UsesCustomBuckets() }

func compareFamilies(a, b promql.Sample) int {
	return cmp.Or(strings.Compare(a.Metric.Get(model.MetricNameLabel), b.Metric.Get(model.MetricNameLabel)),
		cmp.Compare(typeOf(a), typeOf(b)))
}

func typeOf(s promql.Sample) dto.MetricType {
	switch {
	case s.H == nil:
		return dto.MetricType_UNTYPED
	case s.H.CounterResetHint == histogram.GaugeType:
		return dto.MetricType_GAUGE_HISTOGRAM
	}
	return dto.MetricType_HISTOGRAM
}

// familyOf converts the leading samples that are of one family.
func familyOf(samples promql.Vector, external labels.Labels) *dto.MetricFamily {
	family := &dto.MetricFamily{Name: new(samples[0].Metric.Get(model.MetricNameLabel)), Type: new(typeOf(samples[0]))}
	for _, s := range samples[:min(len(samples), familySamplesMax)] {
		if compareFamilies(samples[0], s) != 0 {
			break
		}
		m := &dto.Metric{Label: labelsOf(s.Metric, external), TimestampMs: new(s.T)}
		switch {
		case s.H == nil:
			m.Untyped = &dto.Untyped{Value: new(s.F)}
		case s.H.UsesCustomBuckets():
			m.Histogram = classic(s.H)
		default:
			m.Histogram = exponential(s.H)
		}
		family.Metric = append(family.Metric, m)
	}
	return family
}

// labelsOf returns the labels of a series, and then the external ones. A missing instance is sent as empty, so that
// the scraper does not add its own under honor_labels.
func labelsOf(own, external labels.Labels) (pairs []*dto.LabelPair) {
	add := func(l labels.Label) { pairs = append(pairs, &dto.LabelPair{Name: new(l.Name), Value: new(l.Value)}) }
	own.Range(func(l labels.Label) {
		if l.Name != model.MetricNameLabel && l.Value != "" {
			add(l)
		}
	})
	external.Range(func(l labels.Label) {
		if own.Get(l.Name) == "" {
			add(l)
		}
	})
	if own.Get(model.InstanceLabel) == "" && !external.Has(model.InstanceLabel) {
		add(labels.Label{Name: model.InstanceLabel})
	}
	return pairs
}

func exponential(h *histogram.FloatHistogram) *dto.Histogram {
	converted := &dto.Histogram{
		SampleCountFloat: new(h.Count), SampleSum: new(h.Sum), Schema: new(h.Schema),
		ZeroThreshold: new(h.ZeroThreshold), ZeroCountFloat: new(h.ZeroCount),
		PositiveSpan: spansOf(h.PositiveSpans), PositiveCount: h.PositiveBuckets,
		NegativeSpan: spansOf(h.NegativeSpans), NegativeCount: h.NegativeBuckets,
	}
	if len(h.PositiveSpans)+len(h.NegativeSpans) == 0 { // an empty span tells it from a classic histogram
		converted.PositiveSpan = spansOf([]histogram.Span{{}})
	}
	return converted
}

func spansOf(spans []histogram.Span) (converted []*dto.BucketSpan) {
	for _, s := range spans {
		converted = append(converted, &dto.BucketSpan{Offset: new(s.Offset), Length: new(s.Length)})
	}
	return converted
}

// classic converts a histogram with custom buckets. The bucket +Inf follows from the count.
func classic(h *histogram.FloatHistogram) *dto.Histogram {
	counts := make([]float64, len(h.CustomValues)+1)
	for it := h.PositiveBucketIterator(); it.Next(); {
		if bucket := it.At(); int(bucket.Index) < len(counts) {
			counts[bucket.Index] = bucket.Count
		}
	}
	converted := &dto.Histogram{SampleCountFloat: new(h.Count), SampleSum: new(h.Sum)}
	total := 0.0
	for i, bound := range h.CustomValues {
		total += counts[i]
		bucket := &dto.Bucket{UpperBound: new(bound), CumulativeCountFloat: new(total)}
		converted.Bucket = append(converted.Bucket, bucket)
	}
	// Rounding can leave the count of a computed histogram below its buckets, which the receiver would reject.
	if total += counts[len(h.CustomValues)]; total > h.Count {
		converted.SampleCountFloat = new(total)
	}
	return converted
}
