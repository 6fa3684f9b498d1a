package rulefile_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
)

func TestExperimentalRulesNeedTheirFeature(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		p := rulefile.Parser{Enabled: promconfig.Features{ExperimentalFunctions: enabled}}
		err := p.Check("a", []byte(`groups: [{name: g, rules: [{alert: A, expr: 'sort_by_label(up, "job")'}]}]`))
		if (err == nil) != enabled {
			t.Errorf("enabled=%v: %v", enabled, err)
		}
	}
}

func TestMetadataOfRulesIsRejected(t *testing.T) {
	f := func(fields string, isRejected bool) {
		t.Helper()
		text := "groups: [{name: g, rules: [{record: a, expr: up, " + fields + "}]}]"
		_, err := rulefile.Parse("a", []byte(text), rulefile.Defaults{})
		if (err != nil) != isRejected || err != nil && !strings.Contains(err.Error(), "metadata is not supported") {
			t.Errorf("%s: %v", fields, err)
		}
	}
	f("metadata: {type: gauge}", true)
	f("metadata: null", true)
	f("labels: {metadata: a}", false)
}

func TestExpressionsOfStoredRulesAreChecked(t *testing.T) {
	f := func(expression, want string) {
		t.Helper()
		text := "groups: [{name: g, rules: [{alert: A, expr: '" + expression + "'}]}]"
		err := rulefile.Parser{}.Check("a", []byte(text))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", expression, err, want)
		}
	}
	for _, expression := range []string{`a bitand 1`, `a.b:c`, `größe`, `a{b.c="d"}`, `sum by (b.c) (rate(a[5m]))`} {
		f(expression, "")
	}
	f(`max_over_time(aggregate(m[5m], "p95")[2m:]) > 1`, "")
	f(`aggregate(m[5m], "p95", "group_by=a") > 1`, "")
	f(`aggregate(m[5m], "share")`, "where: is missing")
	f(`aggregate(m[5m], "share", "where=status>=500")`, "status=~5..")
	f(`aggregate(m[5m], "p95", "top=3")`, "unknown query parameter top")
	f(`aggregate(m[5m], "min,max")`, "one aggregation")
	f(`aggregate(m[5m], "time_avg")`, "hold=15m")
	f(`aggregate(m[5m:1m], "p95")`, "not a subquery")
	f(`aggregate(m[5m] @ 1, "p95")`, "no other modifier")
	f(`aggregate({a="b"}[5m], "p95")`, "one metric")
}
