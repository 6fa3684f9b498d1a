package otlp_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/storage/remote/otlptranslator/prometheusremotewrite"
	"go.opentelemetry.io/collector/pdata/pmetric"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// recorded holds what a batch records: the bits of each series' value at each microsecond.
type recorded map[string]string

// record returns what a batch records after use has added to it.
func record(t *testing.T, use func(*appender.Batch) error) recorded {
	t.Helper()
	known, err := appender.NewCache(nil)
	if err != nil {
		t.Fatal(err)
	}
	got := recorded{}
	batch := appender.NewBatch(known)
	batch.Begin(time.Unix(7200, 0), metric.Part{}, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		for _, o := range req.Observations {
			s := o.At(0)
			got[fmt.Sprintf("%s %d", s.Series().Key(), s.Timestamp())] = fmt.Sprintf("%v %x", s.Value(),
				math.Float64bits(s.Value()))
		}
		return inbound.RecordReply{}, nil
	})
	if err := use(batch); err != nil {
		t.Fatal(err)
	}
	return got
}

// translated adds what Prometheus' translator appends to a batch, as if Prometheus had sent it.
type translated struct{ batch *appender.Batch }

func (translated) Commit() error { return nil }

func (translated) Rollback() error { return nil }

// Append implements storage.AppenderV2. Like Prometheus without feature flags, it drops the start timestamp of a float.
func (a translated) Append(
	_ storage.SeriesRef,
	ls labels.Labels,
	start, at int64,
	number float64,
	h *histogram.Histogram,
	_ *histogram.FloatHistogram,
	more storage.AOptions,
) (storage.SeriesRef, error) {
	var text []byte
	ls.Range(func(l labels.Label) { text = appender.AppendLabel(text, l.Name, l.Value) })
	series, err := a.batch.Series(text)
	if err != nil {
		return 0, err
	}
	if h != nil && !h.UsesCustomBuckets() && h.ZeroThreshold == 0 {
		h.ZeroThreshold = 1e-128 // an intended difference; see zeroThresholdDefault
	}
	switch {
	case h == nil:
		err = a.batch.Number(series, at, number, 0)
	case value.IsStaleNaN(h.Sum): // Prometheus' storage keeps only the stale marker
		h = &histogram.Histogram{Sum: h.Sum, Count: h.Count}
		fallthrough
	default:
		message := writev2.FromIntHistogram(start, at, h.Compact(0))
		err = a.batch.Histogram(series, &message)
	}
	for _, e := range more.Exemplars {
		if err == nil {
			err = a.batch.Exemplar(series,
				prompb.Exemplar{Labels: prompb.FromLabels(e.Labels, nil), Value: e.Value, Timestamp: e.Ts})
		}
	}
	if err != nil {
		return 0, err
	}
	return 0, a.batch.Metadata(prompb.MetricMetadata{
		MetricFamilyName: more.MetricFamilyName, Type: prompb.FromMetadataType(more.Metadata.Type),
		Help: more.Metadata.Help, Unit: more.Metadata.Unit,
	})
}

// translate adds the output of Prometheus' translator, omitting what that rejects.
func translate(t *testing.T, batch *appender.Batch, body []byte, given config.OTLPConfig) error {
	t.Helper()
	data, err := (&pmetric.ProtoUnmarshaler{}).UnmarshalMetrics(body)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = prometheusremotewrite.NewPrometheusConverter(translated{batch}).
		FromMetrics(t.Context(), data, prometheusremotewrite.Settings{
			AddMetricSuffixes:                    given.TranslationStrategy.ShouldAddSuffixes(),
			AllowUTF8:                            !given.TranslationStrategy.ShouldEscape(),
			PromoteResourceAttributes:            prometheusremotewrite.NewPromoteResourceAttributes(given),
			KeepIdentifyingResourceAttributes:    given.KeepIdentifyingResourceAttributes,
			ConvertHistogramsToNHCB:              given.ConvertHistogramsToNHCB,
			PromoteScopeMetadata:                 given.PromoteScopeMetadata,
			LabelNameUnderscoreSanitization:      given.LabelNameUnderscoreSanitization,
			LabelNamePreserveMultipleUnderscores: given.LabelNamePreserveMultipleUnderscores,
		})
	return batch.Flush()
}

// TestMapsAsPrometheusDoes compares the decoder with Prometheus' own translator on random requests and settings.
func TestMapsAsPrometheusDoes(t *testing.T) {
	const messages = 1000
	compared := 0
	for _, seed := range testseed.Range(t, messages) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		settings := g.settings()
		message := g.message()
		body, err := proto.Marshal(message)
		if err != nil {
			t.Fatal(err)
		}
		want := record(t, func(b *appender.Batch) error { return translate(t, b, body, settings) })
		got := record(t, func(b *appender.Batch) error {
			d := otlp.NewDecoder(b)
			d.Configure(otlp.Options{Translation: settings})
			return d.Decode(
				context.Background(),
				body,
				false,
				time.Unix(0, 0),
			) // Prometheus' default for a missing timestamp
		})
		compared += len(want)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("seed %d, %+v (-Prometheus +this):\n%s\n%s", seed, settings, diff, protojson.Format(message))
		}
	}
	if compared < 10*messages {
		t.Errorf("%d values were compared, want more", compared)
	}
}
