package promql

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

func mustParse(t *testing.T, text string) parser.Expr {
	t.Helper()
	expression, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil {
		t.Fatal(err)
	}
	return expression
}

func TestUnitOf(t *testing.T) {
	f := func(text string, want Unit, metrics ...string) {
		t.Helper()
		want.Metrics = metrics
		if got := unitOf(mustParse(t, text)); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
	f(`a{path="/"} offset -5m # 1/2`, Unit{}, "a")
	f(`1h < max by (count) (b + a + b) > -1`, Unit{}, "a", "b")
	f(`rate`, Unit{}, "rate")
	f(`sum(rate(a[1m]))`, Unit{PerSecond: true}, "a")
	f(`increase(a[1m])`, Unit{Difference: true}, "a")
	f(`time() - timestamp(a)`, Unit{Timestamp: true, Difference: true}, "a")
	f(`histogram_quantile(0.9, rate(a_bucket[1m]))`, Unit{}, "a")
	f(`rate(a_sum[1m]) / (rate(a_count[1m]) > 0)`, Unit{}, "a_sum")
	f(`sum(sum_over_time(a[1m])) / sum(count_over_time(a[1m]))`, Unit{}, "a")
	f(`1000 * a_sum / a_count`, Unit{})
	f(`a_sum / a_count * 1000`, Unit{})
	f(`a_count / a_sum`, Unit{})
	f(`rate(a[1m]) / 1024`, Unit{})
	f(`a > bool 0`, Unit{})
	f(`a bitand 4`, Unit{})
	f(`(a_sum bitor 1) / a_count`, Unit{})
	f(`bitxor`, Unit{}, "bitxor")
	f(`COUNT(a)`, Unit{})
	f(`{job="a"}`, Unit{})
}

func TestWholeOf(t *testing.T) {
	f := func(want float64, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if got := wholeOf(mustParse(t, text)); got != want {
				t.Errorf("%s: got %v, want %v", text, got, want)
			}
		}
	}
	f(1, `a / b`, `0.9 < 1 - a / b`, `(a - b) / (a > 0) > 0.9 and c`, `max_over_time((a / b)[2m:15s])`)
	f(1, `sum(rate(a_count{code="500"}[5m])) / sum(rate(a_count[5m])) or vector(0)`, `count(up == 0) / count(up)`)
	f(1, `1 - a / (b - (c or a) + a unless d == 1)`, `a / scalar(b)`)
	f(100, `100 * a / b`, `a / b * 100 > 80`, `100 - a * 100 / b`, `100 * (1 - a / b)`, `sum(100 * a) / sum(b)`)
	f(100, `a / (b / 100)`, `round(100 * a / b)`)
	f(0, `a`, `100 * a`, `a / 100`, `1 / a`, `1 / 1`, `a / (1024 * 1024)`, `a / 2^20`, `a / (1 + 1)`, `8 * a / b`)
	f(0, `a / b * c`, `a / b + c`, `100 - a / b`, `a / b or 100 * a / c`, `a / b > bool 1`, `count(a / b > 0.9)`)
	f(0, `a_sum / a_count`, `sum(a) / count(a)`, `sum_over_time((100 * a)[1h:]) / b`, `c and a / b`)
}

func TestChangeRanges(t *testing.T) {
	f := func(text string, want ...time.Duration) {
		t.Helper()
		if got := changeRanges(mustParse(t, text)); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
	f(`max_over_time(a[1m]) # rate(a[1m])`)
	f(`rate(a{b=~"[0-9]"}[1m]) / predict_linear(a[1h], 60)`, time.Minute, time.Hour)
	f(`deriv(avg_over_time(a[1m])[1h:])`, time.Hour)
}

func TestTotalRanges(t *testing.T) {
	f := func(text string, want ...time.Duration) {
		t.Helper()
		if got := totalRanges(mustParse(t, text)); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
	f(`sum(sum_over_time(a{path="a / b"}[1m])) * 8`, time.Minute)
	f(`round(increase(a[1m])) - count_over_time(b[1h:]) > 0`, time.Minute, time.Hour)
	f(`count(count_over_time(a[1m]))`)
	f(`sum_over_time(a[1m])/count_over_time(a[1m])`)
	f(`count_over_time(a[1h]) / 60`)
	f(`histogram_quantile(0.9, increase(a[1m]))`)
	f(`max_over_time(delta[1m]) and count_over_time(a[1m]) > 3`)
	f(`increase(a[1m]) > bool 0`)
}
