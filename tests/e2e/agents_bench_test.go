package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	resources "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	agentCount   = 50
	agentExports = 100 // of each, ten seconds apart
	agentMetrics = 10
)

// agentWrite returns the path, content type and body of one export, with so many series in each metric.
type agentWrite func(agent, export, series int, at time.Time) (path, contentType, body string)

// BenchmarkAgentWrites sends the same small requests to this version and to -release in turns, and reports the ratio of
// their CPU times.
func BenchmarkAgentWrites(b *testing.B) {
	if *releaseFlag == "" {
		b.Skip("needs -release BINARY")
	}
	for _, protocol := range []struct {
		name  string
		write agentWrite
	}{
		{"lines", linesTo(1)},
		{"lines of two databases", linesTo(2)},
		{"OTLP with IDs", exportWith("service.instance.id")},
		{"OTLP without IDs", exportWith("service.name")},
	} {
		for _, series := range []int{10, 100} {
			b.Run(fmt.Sprintf("%s/samples=%d", protocol.name, agentMetrics*series), func(b *testing.B) {
				compareAgentWrites(b, protocol.write, series)
			})
		}
	}
}

func compareAgentWrites(b *testing.B, write agentWrite, series int) {
	b.Helper()
	var nodes [2]*node.Process
	var clients [2]*node.Client
	for i, binary := range []string{nodetest.Binary(), *releaseFlag} {
		p, err := node.Start(b.Context(), binary, b.TempDir())
		if err != nil {
			b.Fatal(err)
		}
		nodes[i], clients[i] = p, p.NewClient(1)
		b.Cleanup(p.Kill)
		b.Cleanup(clients[i].Close)
	}
	exports := testseed.Cases(b, agentExports)
	begin := time.Now().Add(-time.Duration(exports) * 10 * time.Second)
	before := [2]time.Duration{node.CPUOf(nodes[0].PID()), node.CPUOf(nodes[1].PID())}
	for n := range exports * agentCount {
		export := n / agentCount
		path, contentType, body := write(n%agentCount, export, series, begin.Add(time.Duration(export)*10*time.Second))
		for _, i := range []int{n % 2, 1 - n%2} {
			r, err := clients[i].Do(b.Context(), http.MethodPost, path, body, "Content-Type", contentType)
			if err != nil || r.Status >= http.StatusMultipleChoices || r.Body != "" {
				b.Fatalf("%d %s, %v", r.Status, r.Body, err)
			}
		}
	}
	used := func(i int) float64 { return (node.CPUOf(nodes[i].PID()) - before[i]).Seconds() }
	b.ReportMetric(used(0), "cpu-s")
	b.ReportMetric(used(0)/used(1), "of-release")
}

func linesTo(databases int) agentWrite {
	return func(agent, export, series int, at time.Time) (path, contentType, body string) {
		var lines strings.Builder
		for i := range agentMetrics * series {
			fmt.Fprintf(
				&lines,
				"m%d,host=%d,route=%d value=%d %d\n",
				i/series,
				agent,
				i%series,
				i*export,
				at.UnixNano(),
			)
		}
		return fmt.Sprint("/write?db=", agent%databases), "text/plain", lines.String()
	}
}

// exportWith returns the exports of SDKs that differ in one resource attribute. Every third metric is a gauge.
func exportWith(name string) agentWrite {
	attribute := func(key string, value any) *common.KeyValue {
		text := &common.AnyValue_StringValue{StringValue: fmt.Sprint(value)}
		return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: text}}
	}
	start := uint64(time.Now().Add(-24 * time.Hour).UnixNano())
	return func(agent, export, series int, at time.Time) (path, contentType, body string) {
		scope := &metrics.ScopeMetrics{}
		for m := range agentMetrics {
			var points []*metrics.NumberDataPoint
			for i := range series {
				points = append(points, &metrics.NumberDataPoint{
					Attributes:        []*common.KeyValue{attribute("route", i)},
					StartTimeUnixNano: start,
					TimeUnixNano: uint64(
						at.UnixNano(),
					) + uint64(
						m,
					),
					Value: &metrics.NumberDataPoint_AsInt{AsInt: int64(i * export)},
				})
			}
			one := &metrics.Metric{Name: fmt.Sprint("m", m), Data: &metrics.Metric_Sum{Sum: &metrics.Sum{
				DataPoints: points, IsMonotonic: true,
				AggregationTemporality: metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE,
			}}}
			if m%3 == 0 {
				one.Data = &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: points}}
			}
			scope.Metrics = append(scope.Metrics, one)
		}
		resource := &resources.Resource{Attributes: []*common.KeyValue{
			attribute(name, agent), attribute("host.name", agent), attribute("telemetry.sdk.name", "opentelemetry"),
		}}
		encoded, _ := proto.Marshal(&metrics.MetricsData{ // It fails only for invalid text.
			ResourceMetrics: []*metrics.ResourceMetrics{
				{Resource: resource, ScopeMetrics: []*metrics.ScopeMetrics{scope}},
			},
		})
		return "/v1/metrics", "application/x-protobuf", string(encoded)
	}
}
