package show

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestNumber(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 1: "1", 75.5: "75.5", 1.23456: "1.235", 0.0123456: "0.012", 1234567: "1234567", 12345.678: "12346",
		-2.5: "-2.5", 1e-9: "1e-09", 1e20: "1e+20", 100: "100",
	} {
		if got := Number(v); got != want {
			t.Errorf("Number(%v)=%s, want %s", v, got, want)
		}
	}
	for v, want := range map[Bytes]string{
		0: "0 B", 1023: "1023 B", 1536: "1.5 KiB", 68 << 30: "68 GiB", 1 << 62: "4096 PiB",
	} {
		if got := v.String(); got != want {
			t.Errorf("%d bytes: %s, want %s", int64(v), got, want)
		}
	}
}

func TestSpark(t *testing.T) {
	nan := math.NaN()
	for want, values := range map[string][]float64{
		"▁▅█":  {0, 5, 10},
		"▁ █":  {0, nan, 10},
		"▁▁":   {3, 3},
		"▁▃▆█": {0, 0, 1, 1, 2, 2, 3, 3},
		"":     nil,
	} {
		if got := Spark(values, 4); got != want {
			t.Errorf("%v: %q, want %q", values, got, want)
		}
	}
}

func TestInterpolate(t *testing.T) {
	nan := math.NaN()
	f := func(values, want []float64) {
		t.Helper()
		if got := interpolate(values); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%v: %v, want %v", values, got, want)
		}
	}
	f([]float64{nan, 1, nan, 3, nan, 5, nan, nan, nan, 1}, []float64{nan, 1, 2, 3, 4, 5, nan, nan, nan, 1})
	f([]float64{1, 2, nan, 4}, []float64{1, 2, nan, 4})
	f([]float64{nan, 1}, []float64{nan, 1})
	f(nil, nil)
}

func TestChart(t *testing.T) {
	from := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	chart := Chart([]Line{{"web-1", []float64{1, 2, math.NaN(), 4}}, {"web\x1b2", []float64{4, 3, 2, 1}}}, from,
		from.Add(time.Hour), nil, 60)
	plain := regexp.MustCompile("\x1b\\[[0-9;]*m").ReplaceAllString(chart, "")
	for _, want := range []string{"4 ┤", "1 ┼", "00:00", "00:30", "01:00", "■ web-1   ■ web\ufffd2"} {
		if !strings.Contains(plain, want) {
			t.Errorf("no %q in\n%s", want, plain)
		}
	}
	for days, want := range map[int]string{2: "Jan 3 00:00", 8: "   Jan 10"} {
		if chart := Chart([]Line{{"a", []float64{1, 2}}}, from, from.AddDate(0, 0, days), nil,
			100); !strings.Contains(chart, want) {
			t.Errorf("%d days: no %q in\n%s", days, want, chart)
		}
	}
	for _, c := range []struct {
		values []float64
		want   string
	}{
		{[]float64{0, 1.3e15}, "910T ┤"},
		{[]float64{0, 2e6}, "1.2M ┤"},
		{[]float64{1798150000, 1798150010}, "1798150005 ┤"},
		{[]float64{99.951, 99.952}, "99.9515 ┤"},
		{[]float64{0, 1500}, "1350 ┤"},
		{[]float64{0, 0}, "0┼"},
		{[]float64{0, 1e9}, "1G ┤"},
	} {
		if chart := Chart([]Line{{"a", c.values}}, from, from.Add(time.Hour), nil,
			60); !strings.Contains(chart, c.want) {
			t.Errorf("no %q in\n%s", c.want, chart)
		}
	}
	if chart := Chart([]Line{{"a", []float64{1, 2}}}, from, from.Add(time.Hour), time.FixedZone("Rome", 3600),
		60); !strings.Contains(chart, "times in Rome") || !strings.Contains(chart, "02:00") {
		t.Errorf("in Rome:\n%s", chart)
	}
	if empty := Chart([]Line{{"a", []float64{math.NaN()}}}, from, from.Add(time.Hour), nil, 60); empty != "" {
		t.Errorf("a chart without values: %s", empty)
	}
}

func TestMultiLineStringsStayInTheirRow(t *testing.T) {
	var out strings.Builder
	table := Table{Columns: []string{"alert", "summary"}, Rows: [][]any{{"High", "load:\n\t5\r\nof 4\x1b"}}}
	if err := table.Text(&out); err != nil {
		t.Fatal(err)
	}
	if want := "ALERT  SUMMARY\nHigh   load:  5 of 4\ufffd\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestTablesKeepCents(t *testing.T) {
	for v, want := range map[float64]string{
		123456.78: "123456.78", -1635840.55: "-1635840.55", 0.30000000000000004: "0.3", 0.00142: "0.00142", 0: "0",
		12345678901234.56: "12345678901234.56", 1<<53 - 1: "9007199254740991", 1e-9: "1e-09", math.Inf(1): "+Inf",
	} {
		if got := textCell(v); got != want {
			t.Errorf("%v is shown as %s, want %s", v, got, want)
		}
	}
}
