package otlp

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	common "go.opentelemetry.io/proto/otlp/common/v1"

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

type label struct{ name, value string }

// setResource sets the labels job and instance, which all data points of a resource get.
func (d *Decoder) setResource(attributes []*common.KeyValue) {
	d.resource = d.resource[:0]
	if job, ok := valueOf(attributes, serviceName); ok {
		if namespace, ok := valueOf(attributes, serviceNamespace); ok {
			job = namespace + "/" + job
		}
		d.resource = append(d.resource, label{model.JobLabel, job})
	}
	if instance, ok := valueOf(attributes, serviceInstance); ok {
		d.resource = append(d.resource, label{model.InstanceLabel, instance})
	}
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
	attributes = slices.Clone(attributes)
	slices.SortStableFunc(attributes, func(a, b *common.KeyValue) int { return cmp.Compare(a.GetKey(), b.GetKey()) })
	d.labels = d.labels[:0]
	for _, a := range attributes {
		name, err := d.names.Build(a.GetKey())
		if err != nil {
			return fault.Wrap(err, fault.Invalid, "invalid_attribute", err.Error())
		}
		if name == model.MetricNameLabel {
			continue
		}
		value := stringOf(a.GetValue())
		if i := slices.IndexFunc(d.labels, func(l label) bool { return l.name == name && l.value != "" }); i >= 0 {
			d.labels[i].value += ";" + value
		} else {
			d.labels = append(d.labels, label{name, value})
		}
	}
	for _, l := range d.resource {
		if l.value != "" {
			d.set(l)
		}
	}
	return nil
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

// set adds a label, replacing any with the same name.
func (d *Decoder) set(l label) {
	d.labels = append(slices.DeleteFunc(d.labels, func(other label) bool { return other.name == l.name }), l)
}

// series returns the series of a metric with the current labels and the additional ones.
func (d *Decoder) series(name string, more ...label) (metric.Series, error) {
	d.buf = appender.AppendLabel(d.buf[:0], model.MetricNameLabel, name)
	for _, l := range d.labels {
		if !slices.ContainsFunc(more, func(other label) bool { return other.name == l.name }) {
			d.buf = appender.AppendLabel(d.buf, l.name, l.value)
		}
	}
	for _, l := range more {
		d.buf = appender.AppendLabel(d.buf, l.name, l.value)
	}
	return d.batch.Series(d.buf)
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
	if err := encoder.Encode(jsonValueOf(v)); err != nil {
		return ""
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// jsonValueOf converts a value for encoding/json.
func jsonValueOf(v *common.AnyValue) any {
	switch value := v.GetValue().(type) {
	case *common.AnyValue_StringValue:
		return value.StringValue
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
			list = append(list, jsonValueOf(item))
		}
		return list
	case *common.AnyValue_KvlistValue:
		fields := map[string]any{}
		for _, item := range value.KvlistValue.GetValues() {
			fields[item.GetKey()] = jsonValueOf(item.GetValue())
		}
		return fields
	}
	return nil
}
