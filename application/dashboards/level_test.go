package dashboards_test

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/dashboards"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

// atLevel is a cluster with this format level.
type atLevel cluster.FormatLevel

const lowestLevel = atLevel(cluster.LevelMin)

func (l atLevel) FormatLevel() cluster.FormatLevel { return cluster.FormatLevel(l) }

func TestNewSpellingsNeedTheirLevel(t *testing.T) {
	set := func(d inbound.Dashboard, level cluster.FormatLevel) error {
		documents := outboundmock.NewMockDocuments(gomock.NewController(t))
		documents.EXPECT().Put(gomock.Any(), gomock.Any()).AnyTimes()
		documents.EXPECT().Fence(gomock.Any()).AnyTimes()
		d.Name = "team"
		d.SharedWith = []string{}
		d.Variables = append(d.Variables, inbound.Variable{Name: "c", Label: "c"})
		if d.Markers == nil {
			d.Markers = new("")
		}
		_, err := dashboards.New(documents, &budget{limit: 1 << 20}, atLevel(level)).SetDashboard(t.Context(), d)
		return err
	}
	f := func(d inbound.Dashboard, named string) {
		t.Helper()
		if err := set(d, cluster.VariablesLevel); err != nil {
			t.Errorf("SetDashboard(%+v) = %v at level %d", d, err, cluster.VariablesLevel)
		}
		err := set(d, cluster.VariablesLevel-1)
		isRejected := err != nil && fault.From(err).Code() == "upgrade_needed" && strings.Contains(err.Error(), named)
		if (named == "" && err != nil) || (named != "" && !isRejected) {
			t.Errorf("SetDashboard(%+v) = %v below that level, want a rejection of %q", d, err, named)
		}
	}
	panel := func(queries string) inbound.Dashboard {
		return inbound.Dashboard{Charts: []inbound.Chart{{Title: "Orders", Queries: queries}}}
	}
	in := func(mode, text string) string { return url.Values{"mode": {mode}, mode: {text}}.Encode() }

	// What the last release wrote stays editable.
	f(panel("metric=sales&filter=c=$c&parameters=of+a+program"), "")
	f(panel(in("promql", `sales{c="$c",d=~"${c:regex}"}`)), "")
	f(panel(in("sql", `FROM promql('sales{c="$c"}') WHERE c = '$c' AND time > $from`)), "")
	f(panel("metric=calls&agg=sum&compare=period&filter=period%3D1mo"), "")
	f(panel(in("promql", `aggregate(calls{a="b",q="period=1d"}[1h], "sum", "where=period=1d")`)), "")

	f(panel(in("promql", `sales{c="${c:optional}"}`)), "${c:optional}")
	f(panel("metric=sales&filter=c=~${c:pattern}"), "${c:pattern}")
	f(panel(in("sql", "FROM sales WHERE $filter(c, $c)")), "$filter()")
	f(panel("metric=sales&also="+url.QueryEscape(in("sql", "FROM $promql('sales')"))), "$promql()")
	f(panel(in("sql", "SELECT $1")+"&parameters=[1]"), "parameters")
	f(panel("metric=a&also="+url.QueryEscape("metric=calls&agg=sum&period=1mo")), "calendar period")
	f(panel(in("promql", `aggregate(calls{c="$c"}[32d], "sum", "period=1mo")`)), "calendar period")
	f(panel(in("sql", `FROM promql('aggregate(calls[2d], ''sum'', ''period=1d'')', $to)`)), "calendar period")
	f(inbound.Dashboard{Markers: new(`deploy{c="${c:optional}"}`)}, "markers")
	f(inbound.Dashboard{Variables: []inbound.Variable{{Name: "d", Label: "d", Match: `{c="${c:optional}"}`}}}, "$d")
}

func TestSetDashboardSeesALevelThatWasJustRaised(t *testing.T) {
	documents := outboundmock.NewMockDocuments(gomock.NewController(t))
	known := lowestLevel
	gomock.InOrder(
		documents.EXPECT().Fence(gomock.Any()).DoAndReturn(func(context.Context) error {
			known = atLevel(cluster.PeriodsLevel)
			return nil
		}),
		documents.EXPECT().Put(gomock.Any(), gomock.Any()),
	)
	d := inbound.Dashboard{
		Name: "team", Charts: []inbound.Chart{{Queries: "metric=calls&agg=sum&period=1mo"}},
		Variables: []inbound.Variable{}, Markers: new(""), SharedWith: []string{},
	}
	if _, err := dashboards.New(documents, &budget{limit: 1 << 20}, &known).SetDashboard(t.Context(), d); err != nil {
		t.Errorf("SetDashboard = %v after another node has raised the level", err)
	}
}
