package otlp_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/prometheus/config"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"go.uber.org/mock/gomock"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// effects returns everything that decoding a body stores, compares and reports. All its senders are separated by.
func (fx *fixture) effects(
	t *testing.T,
	o otlp.Options,
	by sender.Separation,
	body []byte,
	asJSON bool,
) (all []string) {
	t.Helper()
	senders := inboundmock.NewMockSenders(gomock.NewController(t))
	senders.EXPECT().EntriesOf(gomock.Any()).AnyTimes().Return([]sender.Entry{{By: by}})
	senders.EXPECT().NoteApplied(gomock.Any(), gomock.Any()).AnyTimes()
	senders.EXPECT().HaveSamples(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes()
	senders.EXPECT().Compare(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, probes []inbound.SenderProbe) (inbound.Comparison, error) {
			for _, p := range probes {
				all = append(all, fmt.Sprint(p.Key, p.Probe, p.Series.Key()))
			}
			return inbound.Comparison{}, nil
		})
	o.Senders = senders
	fx.decoder.Configure(o)
	fx.batch.Reset()
	fx.batch.Begin(time.Unix(7200, 0), metric.Part{}, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		for _, o := range req.Observations {
			s := o.At(0)
			all = append(all, fmt.Sprintf("%s %d %x", s.Series().Key(), s.Timestamp(), math.Float64bits(s.Value())))
		}
		return inbound.RecordReply{}, nil
	})
	err := fx.decoder.Decode(t.Context(), slices.Clone(body), asJSON, time.Unix(7200, 0))
	rejected, reason := fx.batch.Rejected()
	return append(all, fmt.Sprint(err, rejected, reason, fx.batch.RejectedUnits(), fx.decoder.Collision().Points,
		fx.decoder.LabelBytes()))
}

// vary changes what surrounds the data points of a request, and so their series or IDs.
func (g *generator) vary(message *metrics.MetricsData) {
	if all := message.GetResourceMetrics(); len(all) > 0 && g.chance(20) {
		message.ResourceMetrics = append(all, proto.CloneOf(pick(g, all...)))
	}
	for _, r := range message.GetResourceMetrics() {
		if g.chance(30) {
			r.Resource.Attributes = g.attributes(3, 0, "service.name", "service.instance.id", "host.name", "os.type")
		}
		for _, scope := range r.GetScopeMetrics() {
			if g.chance(20) {
				scope.Scope = &common.InstrumentationScope{Name: g.text()}
			}
			for _, m := range scope.GetMetrics() {
				if sum := m.GetSum(); sum != nil && g.chance(30) {
					sum.AggregationTemporality = metrics.AggregationTemporality(1 + g.IntN(2))
				}
			}
		}
	}
}

// TestKnownSeriesChangeNoEffect sends the same data points again and again, in other surroundings and with other
// settings, to a decoder with a cache. Its reference has none, and gets messages that the library has decoded: JSON.
func TestKnownSeriesChangeNoEffect(t *testing.T) {
	known, err := otlp.NewCache()
	if err != nil {
		t.Fatal(err)
	}
	cached, reference := newFixture(t), newFixture(t)
	for _, seed := range testseed.Range(t, 150) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		settings, by, message := g.settings(), sender.None, g.message()
		for round := range 6 {
			body, errBody := proto.Marshal(message)
			text, errText := protojson.Marshal(message)
			if errBody != nil || errText != nil {
				t.Fatal(errBody, errText)
			}
			want := reference.effects(t, otlp.Options{Translation: settings}, by, text, true)
			got := cached.effects(t, otlp.Options{Translation: settings, Known: known}, by, body, false)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("seed %d, round %d, %+v (-reference +cached):\n%s\n%s", seed, round, settings, diff, text)
			}
			g.vary(message)
			if g.chance(30) {
				settings = g.settings()
			}
			if g.chance(30) {
				by = sender.Separation(g.IntN(int(sender.ByStartTime) + 1))
			}
		}
	}
}

func TestAttributesOfKnownSeriesAreNotDecoded(t *testing.T) {
	known, err := otlp.NewCache()
	if err != nil {
		t.Fatal(err)
	}
	gauge := &metrics.Gauge{
		DataPoints: []*metrics.NumberDataPoint{{Value: &metrics.NumberDataPoint_AsInt{}, Attributes: []*common.KeyValue{
			{Key: "a", Value: &common.AnyValue{Value: &common.AnyValue_IntValue{IntValue: 7}}},
		}}},
	}
	body, err := proto.Marshal(&metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{{
		ScopeMetrics: []*metrics.ScopeMetrics{{Metrics: []*metrics.Metric{
			{Name: "m", Data: &metrics.Metric_Gauge{Gauge: gauge}},
		}}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, isKnown := range []bool{false, true} {
		fx := newFixture(t)
		fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Known: known})
		err := fx.decode(body, false)
		if decoded := fx.decoder.DecodedAttributes() > 0; err != nil || decoded == isKnown ||
			!slices.Equal(fx.samples, []string{`m{a="7"} 7200000000 0`}) {
			t.Errorf("known %v: stored %q (%v), decoded %v", isKnown, fx.samples, err, decoded)
		}
	}
}
