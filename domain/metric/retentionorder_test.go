package metric_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestKeepsAllOf(t *testing.T) {
	f := func(after, before string, want bool) {
		t.Helper()
		p, errP := metric.ParseRetentionPolicy("after", after)
		q, errQ := metric.ParseRetentionPolicy("before", before)
		if got := p.KeepsAllOf(q); got != want || errP != nil || errQ != nil {
			t.Errorf("%s keeps all of %s: %v (%v, %v), want %v", after, before, got, errP, errQ, want)
		}
	}
	f("30d", "30d", true)
	f("1y", "30d", true)
	f("0", "1y", true)
	f("1y", "0", false)
	f("1y,debug_*=7d", "30d,debug_*=7d", true)
	f("30d", "30d,debug_*=7d", true)
	f("1y", "30d,billing_*=0", false)
	f("30d,audit_*=5y,billing_*=0", "30d,billing_*=0", true)
	f("30d,*_total=5y,billing_*=0", "30d,billing_*=0", false)
	f("30d,debug_*=7d", "30d", false)
}

// TestKeepsAllOfIsNeverWrong compares the periods of all short names.
func TestKeepsAllOfIsNeverWrong(t *testing.T) {
	periods := rapid.SampledFrom([]time.Duration{0, time.Hour, 2 * time.Hour})
	rules := rapid.Custom(func(t *rapid.T) metric.RetentionRule {
		return metric.RetentionRule{
			Pattern: rapid.StringMatching(`[ab*?]{1,2}`).Draw(t, "pattern"), Keep: periods.Draw(t, "keep"),
		}
	})
	policies := rapid.Custom(func(t *rapid.T) metric.RetentionPolicy {
		return metric.RetentionPolicy{
			Default: periods.Draw(t, "default"), Rules: rapid.SliceOfN(rules, 0, 3).Draw(t, "rules"),
			Size: rapid.SampledFrom([]bytesize.Size{0, 1 << 30}).Draw(t, "size"),
		}
	})
	property.Check(t, func(t *rapid.T) {
		p, q := policies.Draw(t, "after"), policies.Draw(t, "before")
		if !p.KeepsAllOf(q) {
			return
		}
		for _, text := range []string{"a", "b", "c", "aa", "ab", "ba", "bb", "ac", "ca", "aab", "bba"} {
			name, err := metric.New(text)
			if err != nil {
				t.Fatal(err)
			}
			isShorter := p.Of(name) != 0 && (q.Of(name) == 0 || p.Of(name) < q.Of(name))
			if isShorter || (p.Size != 0 && q.KeepsForever(text) && !p.KeepsForever(text)) {
				t.Fatalf("%v loses samples of %s that %v keeps", p, text, q)
			}
		}
	})
}
