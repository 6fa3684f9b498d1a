package otlp_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"go.uber.org/mock/gomock"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// site is a decoder whose senders are compared by a real tracker.
type site struct {
	*fixture
	tracker sender.Tracker
	list    sender.List
	stored  map[string]bool
	failure error // of the comparison
	isFull  bool  // the list
	applied int   // entries
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{fixture: newFixture(t)}
	senders := inboundmock.NewMockSenders(gomock.NewController(t))
	senders.EXPECT().EntriesOf(gomock.Any()).AnyTimes().DoAndReturn(s.list.Of)
	senders.EXPECT().NoteApplied(gomock.Any(), gomock.Any()).AnyTimes().Do(
		func(_ context.Context, entries []sender.Entry) { s.applied += len(entries) })
	senders.EXPECT().Compare(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(s.compare)
	senders.EXPECT().HaveSamples(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(context.Context, []metric.Series, metric.Interval) (map[string]bool, error) {
			return s.stored, nil
		})
	s.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Senders: senders})
	return s
}

func (s *site) compare(_ context.Context, probes []inbound.SenderProbe) (c inbound.Comparison, _ error) {
	for i, p := range probes {
		switch v := s.tracker.Observe(p.Probe); {
		case v.Needs != sender.None && s.isFull:
			c.Rejected = append(c.Rejected, i)
		case v.Needs != sender.None:
			c.Separated = append(c.Separated, sender.Entry{Key: p.Key, By: v.Needs, MixedTo: p.At})
		case v.IsShared:
			c.Shared = append(c.Shared, i)
		}
	}
	s.list, _ = s.list.With(c.Separated)
	return c, s.failure
}

// expect decodes resources, and compares the floats that are stored, without target_info.
func (s *site) expect(t *testing.T, want string, resources ...string) {
	t.Helper()
	err := s.decode(requestOf(resources...), true)
	stored := slices.DeleteFunc(s.samples, func(line string) bool { return strings.HasPrefix(line, "target_info") })
	if got := strings.Join(stored, ", "); err != nil || got != want {
		t.Errorf("stored %s (%v)\nwant   %s", got, err, want)
	}
}

// resourceOf returns a resource with attributes such as "a=1 b=2", and one metric m.
func resourceOf(attributes, data string) string {
	var pairs []string
	for pair := range strings.FieldsSeq(attributes) {
		key, value, _ := strings.Cut(pair, "=")
		pairs = append(pairs, fmt.Sprintf(`{"key":%q,"value":{"stringValue":%q}}`, key, value))
	}
	return `{"resource":{"attributes":[` + strings.Join(pairs, ",") + `]},` +
		`"scopeMetrics":[{"scope":{"name":"lib"},"metrics":[{"name":"m",` + data + `}]}]}`
}

// The times of these points are seconds. The fixture's clock shows 7200.
func timesOf(start, at int) string {
	return fmt.Sprintf(`"startTimeUnixNano":"%d000000000","timeUnixNano":"%d000000000"`, start, at)
}

func sumOf(temporality, start, at, total int) string {
	return fmt.Sprintf(`"sum":{"aggregationTemporality":%d,"isMonotonic":true,"dataPoints":[{%s,"asInt":%d}]}`,
		temporality, timesOf(start, at), total)
}

func counterOf(start, at, total int) string { return sumOf(2, start, at, total) }

func histogramOf(start, at, count int) string {
	return fmt.Sprintf(`"histogram":{"aggregationTemporality":2,"dataPoints":[{%s,"count":%d,"bucketCounts":[%[2]d]}]}`,
		timesOf(start, at), count)
}

func TestContainersAreSeparatedBeforeTheyAreStored(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	container := func(name string, total int) string {
		return resourceOf("os.type=linux container.name="+name, counterOf(1, 7000, total))
	}
	s.expect(t, `m_total{container_name="a"} 7000000000 5, m_total{container_name="b"} 7000000000 900, `+
		`m_total{container_name="c"} 7000000000 70`, container("a", 5), container("b", 900), container("c", 70))
	key, found := s.decoder.Separated()
	if !found || key != (sender.Key{Scope: "lib"}) || s.batch.RejectedUnits() != 0 ||
		s.decoder.Collision().Points != 0 {
		t.Errorf("separated %v, %d rejected, %+v", key, s.batch.RejectedUnits(), s.decoder.Collision())
	}
	s.expect(
		t,
		`m_total{__temporality__="delta"} 7001000000 3`,
		resourceOf("container.name=a", sumOf(1, 7000, 7001, 3)),
	)
}

func TestEqualProcessesGetTheirStartTimes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const shop = "service.name=shop process.command_args=--password"
	s.expect(t, `m_total{job="shop"} 7000000000 500`, resourceOf(shop, counterOf(10, 7000, 500)))

	s.failure = errors.New("no leader")
	if err := s.decode(
		requestOf(resourceOf(shop, counterOf(20, 7010, 100_000))),
		true,
	); err == nil ||
		s.samples != nil {
		t.Errorf("%v with %v, want the error and no sample", err, s.samples)
	}
	s.failure = nil
	s.expect(t, `m_total{job="shop",otel_start="20000000000"} 7010000000 100000`,
		resourceOf(shop, counterOf(20, 7010, 100_000)))

	// A brief process keeps the labels that it had.
	s.expect(t, `m_total{job="shop"} 7012000000 1`, resourceOf(shop+" process.pid=7", counterOf(7010, 7012, 1)))
	s.expect(t, `m_total{instance="a",job="shop"} 7020000000 1`,
		resourceOf(shop+" service.instance.id=a", counterOf(7000, 7020, 1)))
}

const gaugeOf5 = `"gauge":{"dataPoints":[{"timeUnixNano":"7100000000000","asInt":5}]}`

func TestRemnantKeepsTheLabelsOfEarlierStarts(t *testing.T) {
	t.Parallel()
	const shop = "service.name=shop host.name=a"
	s := newSite(t)
	s.list = sender.NewList([]sender.Entry{
		{Key: sender.Key{Job: "shop"}, By: sender.ByStartTime, RemovedAt: 7000_000_000},
	}, 1)
	s.expect(t, `m_total{host_name="a",job="shop"} 7100000000 9`, resourceOf(shop, counterOf(7100, 7100, 9)))
	s.expect(t, `m_total{host_name="a",job="shop",otel_start="10000000000"} 7100000000 9`,
		resourceOf(shop, counterOf(10, 7100, 9)))
	s.expect(t, `m_total{job="shop"} 7100000000 9`, resourceOf(shop, counterOf(7001, 7100, 9)))
	s.expect(t, `m{job="shop"} 7100000000 5`, resourceOf(shop, gaugeOf5))
	if s.applied != 2 {
		t.Errorf("the remnant was applied %d times, want 2", s.applied)
	}
}

// withGauge adds the gauge g to a resource.
func withGauge(resource string, at, value int) string {
	return strings.TrimSuffix(resource, "]}]}") +
		fmt.Sprintf(`,{"name":"g","gauge":{"dataPoints":[{"timeUnixNano":"%d000000000","asInt":%d}]}}]}]}`, at, value)
}

func TestGaugesAreSeparatedWhereCountersShowNothing(t *testing.T) {
	t.Parallel()
	f := func(name string, s *site, want int, export func(host, at int) string) {
		t.Helper()
		for at := 7000; at < 7100; at += 20 {
			for host := range 2 {
				if err := s.decode(requestOf(export(host, at)), true); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got := s.list.Entries(); len(got) != want {
			t.Errorf("%s: the entries are %v, want %d", name, got, want)
		}
	}
	hostOf := func(host int) string { return fmt.Sprint("service.name=shop host.name=", host) }
	f("one process behind two Collectors", newSite(t), 0, func(host, at int) string {
		at += 10 * host
		return withGauge(resourceOf(hostOf(host), counterOf(10, at, at)), at, at%7)
	})
	for _, id := range []string{"", " telemetry.sdk.name=a service.instance.id=1"} {
		f("devices with equal counters"+id, newSite(t), 1, func(host, at int) string {
			return withGauge(resourceOf(hostOf(host)+id, counterOf(10, at, 0)), at, host)
		})
	}
	counters := func(host, at int) string { // more than there are probes
		var points []string
		for i := range 50 {
			points = append(points, fmt.Sprintf(`{"attributes":[{"key":"p","value":{"intValue":%d}}],%s,"asInt":1}`,
				i, timesOf(10+host, at)))
		}
		return `"sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[` + strings.Join(points, ",") + "]}"
	}
	f("counters that do not overlap", newSite(t), 1, func(host, at int) string {
		counter := strings.Replace(counterOf(10+host, at, 1), `"asInt"`,
			fmt.Sprintf(`"attributes":[{"key":"partition","value":{"intValue":%d}}],"asInt"`, host), 1)
		return withGauge(resourceOf(hostOf(host), counter), at+host, host)
	})
	s := newSite(t)
	s.list = sender.NewList([]sender.Entry{{Key: sender.Key{Job: "shop"}, By: 1, RemovedAt: 6000_000_000}}, 1)
	f("counters that a remnant keeps apart", s, 1, func(host, at int) string {
		return withGauge(resourceOf(hostOf(host), counters(host, at)), at+host, host)
	})
}

func TestEntryWithASelectorLeavesOtherSeriesAlone(t *testing.T) {
	t.Parallel()
	within := func(key, value string) metric.Part {
		part, err := metric.NewPart([]metric.Matcher{{Key: key, Op: metric.MatchAnyOf, Values: []string{value}}})
		if err != nil {
			t.Fatal(err)
		}
		return part
	}
	export := func(host, customer string) string {
		attribute := `"attributes":[{"key":"customer","value":{"stringValue":"` + customer + `"}}],"asInt"`
		return resourceOf("service.name=api host.name="+host,
			strings.Replace(counterOf(10, 7100, 9), `"asInt"`, attribute, 1))
	}
	s := newSite(t)
	s.list = sender.NewList([]sender.Entry{
		{Key: sender.Key{Job: "api"}, Within: within("host_name", "b"), By: sender.ByStartTime},
		{Key: sender.Key{Job: "api"}, Within: within("customer", "globex"), By: sender.ByAttributes},
	}, 0)
	s.expect(t, `m_total{customer="globex",host_name="a",job="api"} 7100000000 9, `+
		`m_total{customer="acme",job="api"} 7100000000 9, `+
		`m_total{customer="globex",host_name="b",job="api",otel_start="10000000000"} 7100000000 9`,
		export("a", "globex"), export("b", "acme"), export("b", "globex"))
}

func TestFullListRejectsOnlyTheSenderThatWouldBeMixed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.isFull = true
	for at := 7000; at < 7003; at++ {
		s.expect(t, fmt.Sprintf(`m_total{job="shop"} %d000000 500, m_total{job="other"} %[1]d000000 7, `+
			`m_total{__temporality__="delta",job="shop"} %[1]d000000 3`, at),
			resourceOf("service.name=shop", counterOf(10, at, 500)),
			resourceOf("service.name=shop", counterOf(20, at, 100_000)),
			resourceOf("service.name=other", counterOf(20, at, 7)),
			resourceOf("service.name=shop", sumOf(1, at-1, at, 3)))
		if _, why := s.batch.Rejected(); s.batch.RejectedUnits() != 1 || !errors.Is(why, inbound.ErrSeparationsFull) {
			t.Errorf("%d points are rejected with %v", s.batch.RejectedUnits(), why)
		}
	}
}

func TestNumberWithoutAValueIsRejectedAlone(t *testing.T) {
	t.Parallel()
	var points []string
	for i, fields := range []string{
		`,"asDouble":null`, ``, `,"asdouble":5`, `,"asDouble":0`, `,"asInt":"0"`, `,"flags":1`, `,"asDouble":0.9`,
	} {
		points = append(points, fmt.Sprintf(`{"timeUnixNano":"%d000000000"%s}`, 7000+i, fields))
	}
	text := requestOf(resourceOf("", `"gauge":{"dataPoints":[`+strings.Join(points, ",")+`]}`))
	var message metrics.MetricsData
	errText := protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, &message)
	encoded, err := proto.Marshal(&message)
	if errText != nil || err != nil {
		t.Fatal(errText, err)
	}
	for asJSON, body := range map[bool][]byte{true: text, false: encoded} {
		fx := newFixture(t)
		err := fx.decode(body, asJSON)
		_, why := fx.batch.Rejected()
		const want = "m 7003000000 0, m 7004000000 0, m 7005000000 NaN, m 7006000000 0.9"
		if got := strings.Join(fx.samples, ", "); err != nil || got != want || fx.batch.RejectedUnits() != 3 ||
			!strings.Contains(why.Error(), "asDouble") {
			t.Errorf(
				"JSON=%v: stored %s (%v), and rejected %d with %v",
				asJSON,
				got,
				err,
				fx.batch.RejectedUnits(),
				why,
			)
		}
	}
}

func TestSendersThatCannotBeSeparatedAreNamed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const target = "service.name=node service.instance.id=web-1" // that two Collectors scrape
	for i, start := range []int{10, 20, 10} {
		s.expect(t, fmt.Sprintf(`m_total{instance="web-1",job="node"} 700%d000000 %[1]d`, i),
			resourceOf(target, counterOf(start, 7000+i, i)))
	}
	if c := s.decoder.Collision(); !strings.Contains(c.String(), `job "node" of instance "web-1", such as "m_total"`) {
		t.Errorf("the collision is %q", c)
	}
}

func TestNewHistogramsBeginWithZero(t *testing.T) {
	t.Parallel()
	const (
		sdk    = "telemetry.sdk.name=opentelemetry service.instance.id=a"
		bucket = `m_bucket{instance="a",le="+Inf"}`
		plain  = `m_count{instance="a"} 7190000000 5, ` + bucket + ` 7190000000 5`
		zeros  = `, m_count{instance="a"} 7130000000 0, ` + bucket + ` 7130000000 0`
	)
	young := resourceOf(sdk, histogramOf(7130, 7190, 5))
	newSite(t).expect(t, plain+zeros, young)
	newSite(t).expect(t, plain, resourceOf(sdk, histogramOf(6890, 7190, 5)))
	newSite(t).expect(t, plain, resourceOf("service.instance.id=a", histogramOf(7130, 7190, 5)))
	newSite(t).expect(t, `m_total{instance="a"} 7190000000 5`, resourceOf(sdk, counterOf(7130, 7190, 5)))
	newSite(t).expect(t, `m_count{instance="a"} 7140000000 900, `+bucket+` 7140000000 900, `+plain,
		resourceOf(sdk, histogramOf(10, 7140, 900)), young) // with the last export of its predecessor

	s := newSite(t)
	s.stored = map[string]bool{bucket: true}
	s.expect(t, plain, young)

	// A relay's first point has its own time as its start.
	relayed := strings.Replace(young, `"dataPoints":[`, `"dataPoints":[{`+timesOf(7130, 7130)+`,"count":4},`, 1)
	newSite(t).expect(t, `m_count{instance="a"} 7130000000 4, `+bucket+` 7130000000 4, `+plain, relayed)

	s = newSite(t) // Its first events are in the series that it had before the separation.
	s.list = sender.NewList([]sender.Entry{
		{Key: sender.Key{Instance: "a", Scope: "lib"}, By: sender.ByAttributes, MixedTo: 7150_000_000},
	}, 0)
	s.expect(t, plain, young)
}
