package features_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/prometheus/features"
)

func TestParse(t *testing.T) {
	f := func(list string, want features.Set, wantErr string) {
		t.Helper()
		got, err := features.Parse(strings.Split(list, ","))
		if got != want || (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("Parse(%q)=%+v, %v, want %+v, %q", list, got, err, want, wantErr)
		}
	}
	f("", features.Set{}, "")
	f("exemplar-storage,native-histograms,", features.Set{}, "")
	f("exemplar-storage, promql-experimental-functions", features.Set{ExperimentalFunctions: true}, "")
	f("promql-experimental-functions,old-ui", features.Set{}, `ENABLE_FEATURE: has the unsupported feature "old-ui"`)
}

func TestErrorsNameTheOption(t *testing.T) {
	const advice = " is experimental and must be enabled with ENABLE_FEATURE=promql-experimental-functions"
	for query, want := range map[string]string{
		`sum(sort_by_label(up, "job"))`: `1:5: parse error: function "sort_by_label"` + advice,
		"limitk(1, up)":                 "1:1: parse error: limitk()" + advice,
	} {
		if _, err := (features.Set{}).Parser().ParseExpr(query); err == nil || err.Error() != want {
			t.Errorf("%s without the feature: %v, want %s", query, err, want)
		}
		if _, err := (features.Set{ExperimentalFunctions: true}).Parser().ParseExpr(query); err != nil {
			t.Errorf("%s with the feature: %v", query, err)
		}
	}
}
