package process_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// everyTenMinutes returns a source with 20 days of samples from a date on.
func everyTenMinutes(year int, month time.Month, day int) source {
	series := cpuSeries()[:1]
	first := time.Date(year, month, day, 0, 5, 0, 0, time.UTC).UnixMicro()
	series[0].Columns = []rawdata.Column{rawdata.NewRegularColumn(first, 600e6, slices.Repeat([]float64{1}, 20*144))}
	return source{series: series}
}

// runInZone runs a statement in a PostgreSQL session with a time zone, or without one as over HTTP.
func runInZone(t *testing.T, e *process.Engine, s source, zone, text string) string {
	t.Helper()
	options := statement.Options{Caller: "test"}
	if zone != "" {
		options.Dialect = statement.PostgreSQL
		options.Session.Settings = map[string]string{"TimeZone": zone}
	}
	parsed, err := statement.New(text, statement.CSV)
	if err == nil {
		parsed, err = parsed.With(options)
	}
	var result bytes.Buffer
	if err == nil {
		err = e.RunStatement(t.Context(), parsed, s, &result)
	}
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return result.String()
}

// TestLocalDays compares the result over partials with that of DuckDB over the samples.
func TestLocalDays(t *testing.T) {
	tier.Slow(t)
	e := process.New(process.Options{
		MemoryBytesMax: 128 << 20, Threads: 1, IdleBytesMax: process.IdleProcessBytesMax,
		Failed: func(err error) { t.Log(err) }, SandboxIncomplete: func([]string) {},
	})
	t.Cleanup(func() {
		if err := e.Run(t.Context()); err != nil { // ends the idle process
			t.Error(err)
		}
	})
	f := func(s source, zone, bucket, plan string) {
		t.Helper()
		text := "SELECT " + bucket + ", count(*) FROM cpu GROUP BY ALL ORDER BY ALL"
		if got := runInZone(t, e, s, zone, "EXPLAIN "+text); !strings.Contains(got, plan) {
			t.Errorf("%s in %q has the plan\n%swant %q", bucket, zone, got, plan)
		}
		got := runInZone(t, e, s, zone, text)
		s.aggregateFailure = aggregate.ErrTooManyCells
		if want := runInZone(t, e, s, zone, text); got != want {
			t.Errorf("%s in %q gives\n%swant\n%s", bucket, zone, got, want)
		}
	}
	const rome, days, hours = "Europe/Rome", "in the days of", "in windows of 1h"
	autumn := everyTenMinutes(2025, time.October, 20)
	for _, bucket := range []string{
		"date_trunc('month', local_time(time, 'Europe/Rome'))", "local_time(time, 'America/Havana')::DATE",
		"time_bucket(INTERVAL 2 DAY, local_time(time, 'Asia/Kathmandu'))", "isodow(local_time(time, 'Europe/Rome'))",
	} {
		f(autumn, "", bucket, days)
	}
	for _, bucket := range []string{
		"time::date", "date_trunc('week', time)", "to_char(time, 'YYYY-MM-DD')", "extract(dow FROM time)",
		"strftime(time, '%d')", "dayname(time)", "last_day(time)", "date_trunc('day', time, 'Asia/Tokyo')",
		"(time AT TIME ZONE 'Asia/Tokyo')::date",
	} {
		f(autumn, rome, bucket, days)
	}
	for _, bucket := range []string{
		"time_bucket('1 day', time)", "date_bin('1 day', time, '2000-01-01 00:00Z')",
		"floor(extract(epoch FROM time) / 86400)", "time::date, extract(hour FROM time)",
		"time::date, date_trunc('day', time, 'Asia/Tokyo')",
	} {
		f(autumn, rome, bucket, hours)
	}

	const romeDate = "local_time(time, 'Europe/Rome')::DATE"
	f(autumn, "", strings.ToLower(romeDate), hours)
	f(everyTenMinutes(2300, time.July, 1), "", romeDate, hours)
	// At 00:01, clocks were set back to 23:01.
	f(everyTenMinutes(2005, time.October, 20), "", "local_time(time, 'America/St_Johns')::DATE", "unusual offset")
}
