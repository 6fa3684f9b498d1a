package commands

import "testing"

func TestRetentionSummary(t *testing.T) {
	rules := []retentionRule{{Metric: "debug_*", Keep: "7d"}}
	for want, policy := range map[string]retentionResponse{
		"unlimited retention":                         {Default: "0"},
		"unlimited retention, with exceptions":        {Default: "0", Rules: rules},
		"samples are kept up to 1GiB a node":          {Default: "0", Size: "1GiB"},
		"samples are kept for 30d, up to 1GiB a node": {Default: "30d", Size: "1GiB"},
	} {
		if got := policy.summary(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
