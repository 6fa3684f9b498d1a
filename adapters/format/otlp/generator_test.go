package otlp_test

import (
	"math"
	"math/rand/v2"
	"slices"

	"github.com/prometheus/otlptranslator"
	"github.com/prometheus/prometheus/config"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
)

// generator creates requests with unusual but valid content. For some defects of a single data point, Prometheus drops
// the rest of the metric or the whole request, whereas the decoder drops only that point. The generator avoids those
// defects.
type generator struct {
	*rand.Rand
	exemplars uint64 // generated so far; each has its own timestamp
	// unprefixed says that a key without ASCII letters cannot become a label.
	unprefixed bool
	// unescaped says that the translator takes any name, including the empty one, which its storage would reject.
	unescaped bool
}

const (
	generatedStart = 1_700_000_000_000_000_000 // nanoseconds
	generatedSpan  = 3_600_000_000_000
)

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

// several returns up to most values from next.
func several[T any](g *generator, most int, next func() T) []T {
	things := make([]T, g.IntN(most+1))
	for i := range things {
		things[i] = next()
	}
	return things
}

func (g *generator) number() float64 {
	return pick(g, 0, 1, -1.5, 1e21, 1e-9, math.MaxFloat64, math.Inf(1), math.NaN(), g.NormFloat64(),
		float64(g.IntN(1000)))
}

func (g *generator) text() string {
	return pick(g, "", "GET", "a b", "é", `"quoted"`, "two\nlines", "<&>", "7")
}

func (g *generator) value(depth int) *common.AnyValue {
	kinds := 6
	if depth > 0 {
		kinds = 8
	}
	switch g.IntN(kinds) {
	case 0:
		return &common.AnyValue{Value: &common.AnyValue_BoolValue{BoolValue: g.chance(50)}}
	case 1:
		return &common.AnyValue{Value: &common.AnyValue_IntValue{IntValue: g.Int64() - math.MaxInt64/2}}
	case 2:
		return &common.AnyValue{
			Value: &common.AnyValue_DoubleValue{DoubleValue: pick(g, 0, 0.5, 1e21, 1e-7, -3, 123456789)},
		}
	case 3:
		return &common.AnyValue{Value: &common.AnyValue_BytesValue{BytesValue: []byte(g.text() + "b")}}
	case 4:
		return &common.AnyValue{}
	case 6:
		list := several(g, 3, func() *common.AnyValue { return g.value(depth - 1) })
		return &common.AnyValue{Value: &common.AnyValue_ArrayValue{ArrayValue: &common.ArrayValue{Values: list}}}
	case 7:
		return &common.AnyValue{Value: &common.AnyValue_KvlistValue{
			KvlistValue: &common.KeyValueList{Values: g.attributes(3, depth-1, "b", "a", "é")},
		}}
	}
	return &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: g.text()}}
}

// attributes returns up to most attributes, with distinct keys taken from keys.
func (g *generator) attributes(most, depth int, keys ...string) []*common.KeyValue {
	keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return g.unprefixed && key == "é" || g.unescaped && key == ""
	})
	g.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	list := make([]*common.KeyValue, g.IntN(min(most, len(keys))+1))
	for i := range list {
		list[i] = &common.KeyValue{Key: keys[i], Value: g.value(depth)}
	}
	return list
}

func (g *generator) pointAttributes() []*common.KeyValue {
	return g.attributes(5, 2, "http.method", "http_method", "http-method", "job", "instance", "le", "quantile",
		"__name__", "..name..", "__x",
		"_y", "9a", "é", "a b", "service.name", "a..b", "CamelCase")
}

func (g *generator) at() uint64 { return generatedStart + g.Uint64N(generatedSpan) }

func (g *generator) flags() uint32 {
	if g.chance(10) {
		return uint32(metrics.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK)
	}
	return 0
}

func (g *generator) exemplar() *metrics.Exemplar {
	g.exemplars++
	e := &metrics.Exemplar{
		TimeUnixNano:       generatedStart + g.exemplars*1_000_000_000,
		FilteredAttributes: g.attributes(3, 1, "user", "trace_id", "span_id", "a.b", "é"),
		Value:              &metrics.Exemplar_AsDouble{AsDouble: g.NormFloat64()},
	}
	if g.chance(30) {
		e.Value = &metrics.Exemplar_AsInt{AsInt: g.Int64N(20)}
	}
	if g.chance(50) {
		e.TraceId, e.SpanId = make([]byte, 16), make([]byte, 8) // all zeros means unset
	}
	if g.chance(50) {
		e.TraceId, e.SpanId = []byte("sixteen bytes ok"), []byte("eight ok")
	}
	return e
}

// settings returns a section otlp, which is the default in a quarter of the cases.
func (g *generator) settings() config.OTLPConfig {
	if g.chance(25) {
		return config.DefaultOTLPConfig
	}
	c := config.OTLPConfig{
		TranslationStrategy: pick(g, otlptranslator.UnderscoreEscapingWithSuffixes, otlptranslator.NoTranslation,
			otlptranslator.UnderscoreEscapingWithoutSuffixes, otlptranslator.NoUTF8EscapingWithSuffixes),
		PromoteAllResourceAttributes: g.chance(30), KeepIdentifyingResourceAttributes: g.chance(50),
		ConvertHistogramsToNHCB: g.chance(50), PromoteScopeMetadata: g.chance(50),
		LabelNameUnderscoreSanitization: g.chance(50), LabelNamePreserveMultipleUnderscores: g.chance(50),
	}
	g.unescaped = !c.TranslationStrategy.ShouldEscape()
	g.unprefixed = !c.LabelNameUnderscoreSanitization && !g.unescaped
	keys := several(g, 4, func() string { return pick(g, "service.name", "host.name", "host_name", "job", "é") })
	if c.PromoteAllResourceAttributes {
		c.IgnoreResourceAttributes = append(keys, "") // Prometheus would drop a resource with that key
	} else {
		c.PromoteResourceAttributes = keys
	}
	return c
}

// message returns a request.
func (g *generator) message() *metrics.MetricsData {
	return &metrics.MetricsData{ResourceMetrics: several(g, 3, func() *metrics.ResourceMetrics {
		return &metrics.ResourceMetrics{
			Resource: &resource.Resource{Attributes: g.attributes(5, 2, "service.name", "service.namespace",
				"service.instance.id",
				"host.name", "host_name", "job", "__name__", "", "é")},
			ScopeMetrics: several(g, 2, func() *metrics.ScopeMetrics {
				return &metrics.ScopeMetrics{
					Scope: &common.InstrumentationScope{
						Name: g.text(), Version: "1", Attributes: g.attributes(2, 1, "a", "b"),
					},
					SchemaUrl: g.text(), Metrics: several(g, 5, g.metric),
				}
			}),
		}
	})}
}
