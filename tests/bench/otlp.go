package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// otlpMeasured requests follow a first round, for each fleet, protocol and system. A round is generated before it is
	// sent.
	otlpMeasured, otlpRound = 1000, 50
	otlpInterval            = 10 * time.Second
)

// otlpFleet is the series of a request, which has one number of each.
type otlpFleet struct {
	name                       string
	resources, metrics, points int // each per one of the former
}

var otlpFleets = []otlpFleet{
	{name: "application", resources: 1, metrics: 10, points: 500},
	{name: "collector", resources: 25, metrics: 40, points: 5},
}

// otlpSender sends the requests of a fleet to one system in one protocol.
type otlpSender struct {
	*system
	api    *node.Client
	isOTLP bool
	used   time.Duration
}

// measureOTLP compares the CPU time of number points in OTLP with that of the same samples in line protocol.
func measureOTLP(ctx context.Context, o options, folder string, out io.Writer) error {
	_, _ = fmt.Fprintln(out, "| sender \t| system \t| line protocol, CPU-µs a sample \t| OTLP \t| OTLP to line "+
		"protocol \t| OTLP to VictoriaMetrics' \t|")
	_, _ = fmt.Fprintln(out, "|---\t|---\t|---\t|---\t|---\t|---\t|")
	for _, f := range otlpFleets {
		var costs [2][]float64 // by protocol and system
		var systems []*system
		// Each protocol has systems of its own, so that their flushes count for it.
		if err := o.withSystems(ctx, folder+"/lines", o.singleNodes(), func(lines *trial) error {
			return o.withSystems(ctx, folder+"/otlp", o.singleNodes(), func(t *trial) (err error) {
				systems = t.systems
				costs, err = f.measure(ctx, o, lines.systems, t.systems)
				return err
			})
		}); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		for i, s := range systems {
			toPeer := ""
			if last := len(systems) - 1; systems[last].peer {
				toPeer = fmt.Sprintf("%.2f", costs[1][i]/costs[1][last])
			}
			_, _ = fmt.Fprintf(out, "| %s \t| %s \t| %.2f \t| %.2f \t| %.2f \t| %s \t|\n",
				f.name, s.name, costs[0][i], costs[1][i], costs[1][i]/costs[0][i], toPeer)
		}
	}
	return nil
}

// measure returns the CPU-microseconds a sample of the systems that get line protocol, and of those that get OTLP. It
// counts from known series until everything is flushed.
func (f otlpFleet) measure(ctx context.Context, o options, lines, otlp []*system) (costs [2][]float64, _ error) {
	all := slices.Concat(lines, otlp)
	senders := make([]otlpSender, len(all))
	for i, s := range all {
		senders[i] = otlpSender{
			system: s,
			api:    node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax),
			isOTLP: i >= len(lines),
		}
		defer senders[i].api.Close()
	}
	start := time.Now().Truncate(otlpInterval).Add(-(otlpRound + otlpMeasured + 6) * otlpInterval)
	requests := f.requests(start)
	if err := requests.send(ctx, senders, otlpRound); err != nil {
		return costs, err
	}
	if err := onAll(all, func(_ int, s *system) error { return s.settle(ctx) }); err != nil {
		return costs, err
	}
	for i := range senders {
		senders[i].used = -senders[i].cpu()
	}
	if err := o.profiled(ctx, "otlp-"+f.name, otlp, func() error {
		for range otlpMeasured / otlpRound {
			if err := requests.send(ctx, senders, otlpRound); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return costs, err
	}
	if err := onAll(all, func(i int, s *system) error {
		err := senders[i].flushAll(ctx)
		senders[i].used += s.cpu()
		return err
	}); err != nil {
		return costs, err
	}
	for i := range senders {
		s := &senders[i]
		if err := f.check(ctx, s); err != nil {
			return costs, fmt.Errorf("%s: %w", s.name, err)
		}
		micros := float64(s.used.Microseconds()) / float64(otlpMeasured*f.resources*f.metrics*f.points)
		costs[i/len(lines)] = append(costs[i/len(lines)], micros)
	}
	return costs, nil
}

// flushAll has the system write what it holds in memory.
func (s *otlpSender) flushAll(ctx context.Context) error {
	if s.peer {
		_, err := s.get(ctx, "/internal/force_flush")
		return err
	}
	return s.flush(ctx)
}

// send sends count requests to all systems at the same time.
func (r *otlpRequests) send(ctx context.Context, senders []otlpSender, count int) error {
	var lines, exports []string
	for range count {
		text, export, err := r.next()
		if err != nil {
			return err
		}
		lines = append(lines, text)
		exports = append(exports, export)
	}
	var group errgroup.Group
	for i := range senders {
		s := &senders[i]
		path, contentType, bodies := "/write", "text/plain", lines
		if s.isOTLP {
			path, contentType, bodies = "/v1/metrics", "application/x-protobuf", exports
		}
		if s.isOTLP && s.peer {
			path = "/opentelemetry" + path
		}
		group.Go(func() (err error) {
			for n := 0; n < len(bodies) && err == nil; n++ {
				err = post(ctx, s.api, path, bodies[n], "Content-Type", contentType)
			}
			return err
		})
	}
	return group.Wait()
}

// otlpValue returns that of a metric's point in the n-th request.
func otlpValue(point, n int) int { return n*(1+point%7) + n/3 }

// otlpRequests generates the requests of a fleet in both protocols.
type otlpRequests struct {
	fleet    otlpFleet
	start    time.Time
	sent     int
	data     metrics.MetricsData
	points   []*metrics.NumberDataPoint // those of data
	prefixes []string                   // of their lines
}

// requests returns the generator. Half of the metrics are cumulative sums, and the others gauges.
func (f otlpFleet) requests(start time.Time) *otlpRequests {
	attribute := func(key, value string) *common.KeyValue {
		return &common.KeyValue{
			Key: key, Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: value}},
		}
	}
	r := &otlpRequests{fleet: f, start: start}
	for host := range f.resources {
		instance := "host-" + strconv.Itoa(host)
		scope := &metrics.ScopeMetrics{Scope: &common.InstrumentationScope{Name: "bench", Version: "1"}}
		for k := range f.metrics {
			m := &metrics.Metric{Name: "shop_load_" + strconv.Itoa(k), Description: "The load of a route."}
			var points []*metrics.NumberDataPoint
			for p := range f.points {
				method, route, zone := []string{"GET", "POST"}[p%2], "/api/items/"+strconv.Itoa(
					p,
				), "z"+strconv.Itoa(
					p%4,
				)
				points = append(points, &metrics.NumberDataPoint{
					Attributes: []*common.KeyValue{
						attribute("http.method", method), attribute("http.route", route), attribute("zone", zone),
					},
					StartTimeUnixNano: uint64(start.Add(-time.Hour).UnixNano()),
				})
				r.prefixes = append(r.prefixes, fmt.Sprintf(
					"%s,http_method=%s,http_route=%s,instance=%s,job=shop,zone=%s value=",
					m.GetName(), method, route, instance, zone))
			}
			r.points = append(r.points, points...)
			m.Data = &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: points}}
			if k%2 == 1 {
				m.Data = &metrics.Metric_Sum{Sum: &metrics.Sum{
					DataPoints: points, IsMonotonic: true,
					AggregationTemporality: metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE,
				}}
			}
			scope.Metrics = append(scope.Metrics, m)
		}
		r.data.ResourceMetrics = append(r.data.ResourceMetrics, &metrics.ResourceMetrics{
			Resource: &resource.Resource{Attributes: []*common.KeyValue{
				attribute("service.name", "shop"), attribute("service.instance.id", instance),
			}},
			ScopeMetrics: []*metrics.ScopeMetrics{scope},
		})
	}
	return r
}

func (r *otlpRequests) next() (lines, export string, _ error) {
	at := r.start.Add(time.Duration(r.sent) * otlpInterval).UnixNano()
	end := fmt.Sprintf(" %d\n", at)
	var text strings.Builder
	for i, p := range r.points {
		value := otlpValue(i%r.fleet.points, r.sent)
		p.TimeUnixNano = uint64(at)
		p.Value = &metrics.NumberDataPoint_AsDouble{AsDouble: float64(value)}
		text.WriteString(r.prefixes[i])
		text.WriteString(strconv.Itoa(value))
		text.WriteString(end)
	}
	r.sent++
	encoded, err := proto.Marshal(&r.data)
	return text.String(), string(encoded), err
}

// check compares the count and the sum of all samples that a system has stored with those that were sent.
func (f otlpFleet) check(ctx context.Context, s *otlpSender) error {
	want := map[string]int{"count": (otlpRound + otlpMeasured) * f.points}
	for n := range otlpRound + otlpMeasured {
		for p := range f.points {
			want["sum"] += otlpValue(p, n)
		}
	}
	for function, each := range want {
		var got struct {
			Data struct{ Result []struct{ Value [2]any } }
		}
		var total float64
		for k := range f.metrics {
			query := fmt.Sprintf(`sum(%s_over_time({__name__=~"shop_load_%d(_total|_value)?"}[1d]))`, function, k)
			if err := s.api.Get(ctx, "/api/v1/query", &got, "query", query); err != nil {
				return err
			}
			for _, series := range got.Data.Result {
				value, _ := strconv.ParseFloat(fmt.Sprint(series.Value[1]), 64)
				total += value
			}
		}
		if all := each * f.resources * f.metrics; total != float64(all) {
			return fmt.Errorf("the %s of all samples is %v; expected %d", function, total, all)
		}
	}
	return nil
}
