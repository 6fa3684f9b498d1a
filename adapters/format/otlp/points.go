package otlp

import (
	"cmp"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/prompb"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	nanosPerMilli = 1_000_000
	// exemplarRunesMax bounds the labels of an exemplar, as OpenMetrics does. If they exceed it, the attributes are
	// dropped.
	exemplarRunesMax = 128
)

// point is the interface common to all data points.
type point interface {
	GetAttributes() []*common.KeyValue
	GetStartTimeUnixNano() uint64
	GetTimeUnixNano() uint64
	GetFlags() uint32
}

// timeOf returns the timestamp of p. SDKs always set it; if another client did not, the request time is used.
func (d *Decoder) timeOf(p point) int64 {
	if p.GetTimeUnixNano() == 0 {
		return d.now.UnixMilli()
	}
	return int64(p.GetTimeUnixNano()) / nanosPerMilli
}

// trackTimes extends the time range of the current resource to cover points, and returns their number.
func trackTimes[P point](d *Decoder, points []P) int {
	for _, p := range points {
		d.first, d.end = min(d.first, d.timeOf(p)), max(d.end, d.timeOf(p))
	}
	return len(points)
}

// nextPoint starts a data point.
func (d *Decoder) nextPoint() {
	d.points++
	d.rank = 0
	d.isYoung = false
	d.probes.awaiting = nil
	d.batch.SetUnit(d.points)
}

// begin decodes the fields common to all data points. name is a metric that p has a sample in. It returns false if p
// cannot be stored.
func (d *Decoder) begin(name string, p point, kind appender.Kind) (at int64, ok bool) {
	d.nextPoint()
	at, d.start = d.timeOf(p), int64(p.GetStartTimeUnixNano())/nanosPerMilli
	arrived := arrival{at: at, nanos: p.GetTimeUnixNano(), amount: amountOf(p), unit: d.points}
	arrived.isGauge = d.isGauge && !metric.IsStale(valueOrStale(p, 0))
	if !d.isGauge && !d.isDelta && d.start < at { // A sender that knows no start time repeats the timestamp.
		arrived.start = p.GetStartTimeUnixNano()
	}
	var err error
	switch {
	case d.sender.isRejected && !d.isDelta:
		err = inbound.ErrSeparationsFull
	case d.hasLabelsByPoint():
		err = d.setSeparatedLabels(name, p, arrived)
	case !d.lookup.isKnown:
		err = d.setLabels(p.GetAttributes())
	}
	if err == nil {
		err = d.chargeLabels(name)
	}
	if err == nil && d.isDelta && !metric.IsFinite(amountOf(p)) && !metric.IsStale(valueOrStale(p, 0)) {
		err = errDeltaValue
	}
	if err != nil {
		d.batch.Reject(kind, err)
		return at, false
	}
	if d.isDelta { // Deltas add up, whoever sends them.
		d.id = d.deltaID(p)
		return at, true
	}
	if d.options.Senders != nil {
		d.offerProbe(name, p, arrived)
	}
	if d.isBuckets && !d.sender.isLeftBrief() {
		d.noteYoung(name, p, arrived)
	}
	if !d.slots.isEnabled() {
		return at, true
	}
	rank, replaced := d.slots.add(d.seriesHash(name), arrived)
	d.rank = rank
	if replaced != 0 {
		d.noteCollision(d.sender.key, name)
		d.batch.SetUnit(replaced)
		d.batch.Reject(kind, errReplaced)
		d.batch.SetUnit(d.points)
	}
	return at, true
}

// errDeltaValue rejects a delta that would spoil the total of its series.
var errDeltaValue = fault.New(fault.Invalid, "invalid_delta",
	"a data point with delta temporality is NaN or infinite, or is negative in a monotonic sum")

// errNoValue rejects a number without a value. JSON has one for null, which some SDKs write in place of NaN.
var errNoValue = fault.New(fault.Invalid, "missing_value",
	"a data point has neither asDouble nor asInt; in JSON, send NaN as the string \"NaN\", not as null")

// amountOf returns the value of a number, or the sum of another data point.
func amountOf(p point) float64 {
	switch p := p.(type) {
	case *metrics.NumberDataPoint:
		if whole, ok := p.GetValue().(*metrics.NumberDataPoint_AsInt); ok {
			return float64(whole.AsInt)
		}
		return p.GetAsDouble()
	case interface{ GetSum() float64 }:
		return p.GetSum()
	}
	return 0
}

// valueOrStale returns number, or the stale marker if p is flagged as having no recorded value.
func valueOrStale(p point, number float64) float64 {
	if p.GetFlags()&uint32(metrics.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK) != 0 {
		return metric.StaleMarker
	}
	return number
}

func (d *Decoder) addPoints(name string, m *metrics.Metric) error {
	numbers := m.GetGauge().GetDataPoints()
	if m.GetSum() != nil {
		numbers = m.GetSum().GetDataPoints()
	}
	if len(numbers) > 0 {
		d.beginLookups(name)
	}
	for _, p := range numbers {
		if err := d.addNumber(name, p, m.GetSum()); err != nil {
			return err
		}
	}
	addHistogram := d.addHistogram
	if d.options.Translation.ConvertHistogramsToNHCB {
		addHistogram = d.addCustomBuckets
	}
	for _, p := range m.GetHistogram().GetDataPoints() {
		if err := addHistogram(name, p); err != nil {
			return err
		}
	}
	for _, p := range m.GetExponentialHistogram().GetDataPoints() {
		if err := d.addExponential(name, p); err != nil {
			return err
		}
	}
	for _, p := range m.GetSummary().GetDataPoints() {
		if err := d.addSummary(name, p); err != nil {
			return err
		}
	}
	return nil
}

// addSample adds a sample and its exemplars to the series with the current labels and the additional ones.
func (d *Decoder) addSample(name string, at int64, number float64, exemplars []*metrics.Exemplar, more ...label) error {
	series, err := d.series(name, more...)
	if err != nil {
		d.batch.Reject(appender.Number, err)
		return nil
	}
	return d.addToSeries(series, at, number, exemplars)
}

func (d *Decoder) addToSeries(series metric.Series, at int64, number float64, exemplars []*metrics.Exemplar) error {
	var err error
	if d.isDelta && !metric.IsStale(number) {
		err = d.addDelta(series, appender.Delta{At: at, Value: number})
	} else {
		d.noteYoungSeries(series, nil)
		err = d.batch.TiedNumber(series, at, d.rank, number)
	}
	if err != nil {
		return err
	}
	return d.addExemplars(series, exemplars)
}

// addNumber adds a data point of sum, or of a gauge if that is nil.
func (d *Decoder) addNumber(name string, p *metrics.NumberDataPoint, sum *metrics.Sum) error {
	number := valueOrStale(p, amountOf(p))
	if p.GetValue() == nil && !metric.IsStale(number) {
		d.nextPoint()
		d.batch.Reject(appender.Number, errNoValue)
		return nil
	}
	if d.isDelta && sum.GetIsMonotonic() && number < 0 {
		d.nextPoint()
		d.batch.Reject(appender.Number, errDeltaValue)
		return nil
	}
	defer d.lookup.endPoint()
	if err := d.findSeries(p); err != nil {
		return err
	}
	at, ok := d.begin(name, p, appender.Number)
	if !ok {
		return nil
	}
	series, err := d.series(name)
	if err != nil {
		d.batch.Reject(appender.Number, err)
		return nil
	}
	d.keepSeries(name, p, series)
	var exemplars []*metrics.Exemplar
	if sum != nil { // Prometheus has none for gauges
		exemplars = p.GetExemplars()
	}
	return d.addToSeries(series, at, number, exemplars)
}

// addHistogram adds a histogram with explicit bounds as the series of a classic Prometheus histogram.
func (d *Decoder) addHistogram(name string, p *metrics.HistogramDataPoint) error {
	if len(p.GetExplicitBounds()) > BucketsMax {
		d.nextPoint()
		d.batch.Reject(appender.Number, ErrTooManyBuckets)
		return nil
	}
	at, ok := d.begin(name+"_count", p, appender.Number)
	if !ok {
		return nil
	}
	if p.Sum != nil {
		if err := d.addSample(name+"_sum", at, valueOrStale(p, p.GetSum()), nil); err != nil {
			return err
		}
	}
	all := valueOrStale(p, float64(p.GetCount()))
	if err := d.addSample(name+"_count", at, all, nil); err != nil {
		return err
	}
	exemplars := slices.Clone(p.GetExemplars())
	slices.SortStableFunc(exemplars, func(a, b *metrics.Exemplar) int {
		return cmp.Compare(exemplarValue(a), exemplarValue(b))
	})
	var below uint64
	for i, bound := range p.GetExplicitBounds()[:min(len(p.GetExplicitBounds()), len(p.GetBucketCounts()))] {
		below += p.GetBucketCounts()[i]
		of := 0 // exemplars of this bucket
		for of < len(exemplars) && exemplarValue(exemplars[of]) <= bound {
			of++
		}
		le := label{model.BucketLabel, strconv.FormatFloat(bound, 'f', -1, 64)}
		if le.value == "+Inf" {
			break
		}
		if err := d.addSample(name+"_bucket", at, valueOrStale(p, float64(below)), exemplars[:of], le); err != nil {
			return err
		}
		exemplars = exemplars[of:]
	}
	return d.addSample(name+"_bucket", at, all, exemplars, label{model.BucketLabel, "+Inf"})
}

func (d *Decoder) addSummary(name string, p *metrics.SummaryDataPoint) error {
	at, ok := d.begin(name+"_count", p, appender.Number)
	if !ok {
		return nil
	}
	if err := d.addSample(name+"_sum", at, valueOrStale(p, p.GetSum()), nil); err != nil {
		return err
	}
	if err := d.addSample(name+"_count", at, valueOrStale(p, float64(p.GetCount())), nil); err != nil {
		return err
	}
	for _, q := range p.GetQuantileValues() {
		quantile := label{model.QuantileLabel, strconv.FormatFloat(q.GetQuantile(), 'f', -1, 64)}
		if err := d.addSample(name, at, valueOrStale(p, q.GetValue()), nil, quantile); err != nil {
			return err
		}
	}
	return nil
}

func exemplarValue(e *metrics.Exemplar) float64 {
	if whole, ok := e.GetValue().(*metrics.Exemplar_AsInt); ok {
		return float64(whole.AsInt)
	}
	return e.GetAsDouble()
}

func (d *Decoder) addExemplars(series metric.Series, exemplars []*metrics.Exemplar) error {
	for _, e := range exemplars {
		if err := d.chargeLabels(""); err != nil {
			d.batch.Reject(appender.Exemplar, err)
			continue
		}
		message := prompb.Exemplar{Value: exemplarValue(e), Timestamp: int64(e.GetTimeUnixNano()) / nanosPerMilli}
		runes := 0
		add := func(name, value string) {
			runes += utf8.RuneCountInString(name) + utf8.RuneCountInString(value)
			message.Labels = append(message.Labels, prompb.Label{Name: name, Value: value})
		}
		if id := hexOf(e.GetTraceId()); isID(id) {
			add("trace_id", id)
		}
		if id := hexOf(e.GetSpanId()); isID(id) {
			add("span_id", id)
		}
		ids := len(message.Labels)
		for _, a := range e.GetFilteredAttributes() {
			if !slices.ContainsFunc(message.Labels[:ids], func(l prompb.Label) bool { return l.Name == a.GetKey() }) {
				add(a.GetKey(), stringOf(a.GetValue()))
			}
		}
		if runes > exemplarRunesMax {
			message.Labels = message.Labels[:ids]
		}
		slices.SortFunc(message.Labels, func(a, b prompb.Label) int { return cmp.Compare(a.Name, b.Name) })
		if err := d.batch.Exemplar(series, message); err != nil {
			return err
		}
	}
	return nil
}
