package promconfig_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

func TestParseFeatures(t *testing.T) {
	f := func(list string, want promconfig.Features, wantErr string) {
		t.Helper()
		got, err := promconfig.ParseFeatures(strings.Split(list, ","))
		if got != want || (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("Parse(%q)=%+v, %v, want %+v, %q", list, got, err, want, wantErr)
		}
	}
	f("", promconfig.Features{}, "")
	f("exemplar-storage,native-histograms,", promconfig.Features{}, "")
	f("exemplar-storage, promql-experimental-functions", promconfig.Features{ExperimentalFunctions: true}, "")
	f("promql-experimental-functions,old-ui", promconfig.Features{},
		`ENABLE_FEATURE: has the unsupported feature "old-ui"`)
}

func TestErrorsNameTheOption(t *testing.T) {
	const advice = " is experimental and must be enabled with ENABLE_FEATURE=promql-experimental-functions"
	for query, want := range map[string]string{
		`sum(sort_by_label(up, "job"))`: `1:5: parse error: function "sort_by_label"` + advice,
		"limitk(1, up)":                 "1:1: parse error: limitk()" + advice,
	} {
		if _, err := (promconfig.Features{}).Parser().ParseExpr(query); err == nil || err.Error() != want {
			t.Errorf("%s without the feature: %v, want %s", query, err, want)
		}
		if _, err := (promconfig.Features{ExperimentalFunctions: true}).Parser().ParseExpr(query); err != nil {
			t.Errorf("%s with the feature: %v", query, err)
		}
	}
}
