package otlp

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The attributes that identify a resource.
const (
	serviceName      = "service.name"
	serviceNamespace = "service.namespace"
	serviceInstance  = "service.instance.id"
)

// LabelBytesMax bounds the labels of all samples and exemplars of a request. A body names them once for a resource or a
// histogram, so its own size does not bound the work.
const LabelBytesMax = 4 << 30

// ErrTooManyLabels rejects the data points of a request beyond LabelBytesMax.
var ErrTooManyLabels = fault.New(fault.TooLarge, ErrTooManyParts.Code(),
	"the labels of all samples in the body exceed 4 GiB; send them in parts")

var errSeriesTooLong = fault.Field("attributes", "are too many or too long",
	"at most 500, of 128 KiB together with the metric name")

type label struct{ name, value string }

func compareLabels(a, b label) int { return cmp.Compare(a.name, b.name) }

// hasLabel reports whether sorted labels contain a name.
func hasLabel(sorted []label, name string) bool {
	const fewLabels = 8 // Most differ from name in their length, which is quicker to test than their order.
	if len(sorted) <= fewLabels {
		return slices.ContainsFunc(sorted, func(l label) bool { return l.name == name })
	}
	_, found := slices.BinarySearchFunc(sorted, label{name: name}, compareLabels)
	return found
}

// chargeLabels checks the size of a series with the current labels, and counts it towards LabelBytesMax.
func (d *Decoder) chargeLabels(name string) error {
	if d.labelBytes > LabelBytesMax {
		return ErrTooManyLabels
	}
	const overheadBytes = 32 // of a label in memory
	size := d.labelSize()
	size.bytes += len(name)
	d.labelBytes += int64(min(size.bytes, metric.SeriesKeyBytesMax) + overheadBytes*size.labels)
	if size.bytes > metric.SeriesKeyBytesMax || size.tags > metric.TagsMax {
		return errSeriesTooLong
	}
	return nil
}

// labelSize measures labels. Those with a value are tags.
type labelSize struct{ bytes, labels, tags int }

// labelSize measures the current labels.
func (d *Decoder) labelSize() labelSize {
	if d.lookup.isKnown {
		return d.lookup.found.size
	}
	size := labelSize{labels: len(d.labels)}
	for _, l := range d.labels {
		size.bytes += len(l.name) + len(l.value)
		size.tags += min(1, len(l.value))
	}
	return size
}

// setResource sets the labels that all data points of a resource get: job, instance, and the promoted attributes.
func (d *Decoder) setResource(attributes []*common.KeyValue) {
	d.identity = d.identity[:0]
	if instance, _ := valueOf(attributes, serviceInstance); instance != "" {
		d.identity = append(d.identity, label{model.InstanceLabel, instance})
	}
	job, ok := valueOf(attributes, serviceName)
	if namespace, has := valueOf(attributes, serviceNamespace); ok && has {
		job = namespace + "/" + job
	}
	if job != "" {
		d.identity = append(d.identity, label{model.JobLabel, job})
	}
	d.promoted = d.promotedLabels(attributes, func(string) bool { return false })
}

// promotedLabels returns the resource attributes that the configuration promotes, and those that also selects.
func (d *Decoder) promotedLabels(attributes []*common.KeyValue, also func(key string) bool) []label {
	t := &d.options.Translation
	promoted := map[string]string{}
	for _, a := range attributes {
		key := a.GetKey()
		isSelected := (t.PromoteAllResourceAttributes || also(key)) && !slices.Contains(t.IgnoreResourceAttributes, key)
		if isSelected || slices.Contains(t.PromoteResourceAttributes, key) {
			d.promote(promoted, key, a.GetValue())
		}
	}
	return sortedLabels(promoted)
}

// setScope sets the labels that the data points of a scope get whatever their attributes are.
func (d *Decoder) setScope(of *metrics.ScopeMetrics) {
	d.fixed = d.identity
	scope := of.GetScope()
	if !d.options.Translation.PromoteScopeMetadata || scope.GetName() == "" {
		return
	}
	fixed := map[string]string{}
	for _, a := range scope.GetAttributes() {
		d.promote(fixed, "otel_scope_"+a.GetKey(), a.GetValue())
	}
	fixed["otel_scope_name"], fixed["otel_scope_version"] = scope.GetName(), scope.GetVersion()
	fixed["otel_scope_schema_url"] = of.GetSchemaUrl()
	for _, l := range d.identity {
		fixed[l.name] = l.value
	}
	d.fixed = sortedLabels(fixed)
}

// promote adds an attribute to labels, unless its key cannot be the name of a label. It stops once there are too many
// for a series, so that rejecting each data point stays cheap.
func (d *Decoder) promote(labels map[string]string, key string, value *common.AnyValue) {
	if name, err := d.names.Build(key); err == nil && name != model.MetricNameLabel && len(labels) <= metric.TagsMax {
		labels[name] = stringOf(value)
		if labels[name] == "" {
			delete(labels, name)
		}
	}
}

func sortedLabels(values map[string]string) (sorted []label) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		sorted = append(sorted, label{name, values[name]})
	}
	return sorted
}

// isFixed reports whether the resource or the scope determines the label with this name.
func (d *Decoder) isFixed(name string) bool {
	return hasLabel(d.fixed, name) || (d.isDelta && name == metric.TemporalityTag)
}

func valueOf(attributes []*common.KeyValue, key string) (string, bool) {
	for _, a := range attributes {
		if a.GetKey() == key {
			return stringOf(a.GetValue()), true
		}
	}
	return "", false
}

// setLabels converts attributes to labels. If several map to the same name, their values are joined in key order.
func (d *Decoder) setLabels(attributes []*common.KeyValue) error {
	if d.labelBytes > LabelBytesMax {
		return ErrTooManyLabels
	}
	byKey := func(a, b *common.KeyValue) int { return cmp.Compare(a.GetKey(), b.GetKey()) }
	if !slices.IsSortedFunc(attributes, byKey) {
		attributes = slices.Clone(attributes)
		slices.SortStableFunc(attributes, byKey)
	}
	d.labels = d.labels[:0]
	for i, a := range attributes {
		name, err := d.labelName(i, a.GetKey())
		if err != nil {
			return fault.Wrap(err, fault.Invalid, "invalid_attribute", err.Error())
		}
		if name == model.MetricNameLabel || d.isFixed(name) {
			continue
		}
		d.labels = append(d.labels, label{name, stringOf(a.GetValue())})
	}
	d.labels = joinLabels(d.labels)
	own := d.labels
	for _, l := range d.promotedOfPoint() {
		if !d.isFixed(l.name) && !hasLabel(own, l.name) {
			d.labels = append(d.labels, l)
		}
	}
	d.labels = append(d.labels, d.fixed...)
	if d.isDelta {
		d.labels = append(d.labels, label{metric.TemporalityTag, metric.TemporalityDelta})
	}
	return nil
}

// translatedKeys has the label names of recent attributes by their position, since the data points of a metric mostly
// have the same keys.
type translatedKeys [16]struct{ key, name string }

// labelName translates the key of the attribute at a position.
func (d *Decoder) labelName(position int, key string) (string, error) {
	last := &d.translated[position%len(d.translated)]
	if last.name != "" && last.key == key {
		return last.name, nil
	}
	name, err := d.names.Build(key)
	if err == nil {
		last.key = key
		last.name = name
	}
	return name, err
}

// joinLabels sorts labels in place, drops the empty ones, and joins the values of those with the same name.
func joinLabels(labels []label) []label {
	slices.SortStableFunc(labels, compareLabels)
	joined := labels[:0]
	for i := 0; i < len(labels); i++ {
		l := labels[i]
		if l.value == "" {
			continue
		}
		values := []string{l.value}
		for ; i+1 < len(labels) && labels[i+1].name == l.name; i++ {
			values = append(values, labels[i+1].value)
		}
		joined = append(joined, label{l.name, strings.Join(values, ";")})
	}
	return joined
}

// truncatedBytes is how much of a long value, such as the command line of a Java process, is kept.
const truncatedBytes = 512

// truncateLabels truncates long label values.
func (d *Decoder) truncateLabels() {
	for i := range d.labels {
		if l := &d.labels[i]; len(l.value) > truncatedBytes {
			l.value = strings.ToValidUTF8(l.value[:truncatedBytes], "") + "…"
		}
	}
}

// series returns the series of a metric with the current labels and the additional ones.
func (d *Decoder) series(name string, more ...label) (metric.Series, error) {
	if err := d.chargeLabels(name); err != nil {
		return metric.Series{}, err
	}
	if d.lookup.isKnown {
		d.probes.noteSeries(name, d.lookup.found.series)
		return d.lookup.found.series, nil
	}
	d.buf = appender.AppendLabel(d.buf[:0], model.MetricNameLabel, name)
	for _, l := range d.labels {
		if !slices.ContainsFunc(more, func(other label) bool { return other.name == l.name }) {
			d.buf = appender.AppendLabel(d.buf, l.name, l.value)
		}
	}
	for _, l := range more {
		d.buf = appender.AppendLabel(d.buf, l.name, l.value)
	}
	series, err := d.batch.Series(d.buf)
	d.probes.noteSeries(name, series)
	return series, err
}

// stringOf formats a value as a string: lists and maps as JSON, bytes as base64.
func stringOf(v *common.AnyValue) string {
	switch value := v.GetValue().(type) {
	case nil:
		return ""
	case *common.AnyValue_StringValue:
		return value.StringValue
	case *common.AnyValue_BoolValue:
		return strconv.FormatBool(value.BoolValue)
	case *common.AnyValue_IntValue:
		return strconv.FormatInt(value.IntValue, 10)
	case *common.AnyValue_BytesValue:
		return base64.StdEncoding.EncodeToString(value.BytesValue)
	case *common.AnyValue_DoubleValue:
		if text, err := json.Marshal(value.DoubleValue); err == nil {
			return string(text)
		}
		return strconv.FormatFloat(value.DoubleValue, 'f', -1, 64) // NaN and infinities
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(jsonValueOf(v, new(metric.SeriesKeyBytesMax))); err != nil {
		return ""
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// jsonValueOf converts a value for encoding/json. It truncates strings once budgetBytes is spent, because escaping can
// multiply their size.
func jsonValueOf(v *common.AnyValue, budgetBytes *int) any {
	clip := func(text string) string {
		text = text[:min(len(text), *budgetBytes)]
		*budgetBytes -= len(text)
		return text
	}
	switch value := v.GetValue().(type) {
	case *common.AnyValue_StringValue:
		return clip(value.StringValue)
	case *common.AnyValue_BoolValue:
		return value.BoolValue
	case *common.AnyValue_IntValue:
		return value.IntValue
	case *common.AnyValue_BytesValue:
		return value.BytesValue
	case *common.AnyValue_DoubleValue:
		return value.DoubleValue
	case *common.AnyValue_ArrayValue:
		list := []any{}
		for _, item := range value.ArrayValue.GetValues() {
			list = append(list, jsonValueOf(item, budgetBytes))
		}
		return list
	case *common.AnyValue_KvlistValue:
		fields := map[string]any{}
		for _, item := range value.KvlistValue.GetValues() {
			fields[clip(item.GetKey())] = jsonValueOf(item.GetValue(), budgetBytes)
		}
		return fields
	}
	return nil
}
