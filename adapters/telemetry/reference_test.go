package telemetry

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/docpage"
)

func TestMetricReference(t *testing.T) {
	rows := map[string]string{}
	add := func(name, kind, help string, labels []string) {
		rows[name] = fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, kind, strings.Join(labels, ", "), help)
	}
	// The metrics of the build and of shards have no definition.
	shards := outboundmock.NewMockShardWriter(gomock.NewController(t))
	shards.EXPECT().CountSeries(gomock.Any()).AnyTimes()
	tel := New("test")
	tel.WatchShards(func() []outbound.ShardStatus { return []outbound.ShardStatus{{}} },
		func() (outbound.ShardStatus, bool) { return outbound.ShardStatus{}, false }, shards)
	families, err := tel.gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "raftmetrics_") {
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		add(f.GetName(), strings.ToLower(f.GetType().String()), f.GetHelp(), labels)
	}
	kinds := map[kind]string{counter: "counter", gauge: "gauge", histogram: "histogram"}
	for name, d := range definitions {
		add(string(name), kinds[d.kind], d.help, d.labels)
	}
	page := docpage.Open(t, "../../docs/reference/metrics.md")
	page.SetTail("| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n" +
		strings.Join(slices.Sorted(maps.Values(rows)), ""))
	page.Check(*rewrite)
}
