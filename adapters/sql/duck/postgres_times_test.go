package duck_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestPostgresTimeParameters has values as JDBC sends them in Tokyo. Each selects the sample at midnight UTC.
func TestPostgresTimeParameters(t *testing.T) {
	f := func(condition string, p statement.Parameter) {
		t.Helper()
		s, text := newSource(), `SELECT count(*) FROM "http.time" WHERE `+condition
		s.dialect = statement.PostgreSQL
		for _, inferred := range runTyped(t, s, text, statement.Schema, p).Parameters {
			checkPostgres(t, text, "1", statement.Parameter{Type: inferred, Text: p.Text})
		}
	}
	date, midnight := statement.Parameter{Text: "1970-01-01 +09"}, statement.Parameter{Text: "1970-01-01 00:00:00+09"}
	morning := statement.Parameter{Text: "1970-01-01 09:00:00+09"}
	f("time = $1", morning)
	f("time = $1", statement.Parameter{Type: statement.LocalTimestamp, Text: midnight.Text})
	f("time = $1::timestamp", midnight)
	f("time::date = $1", midnight)
	f("time::date = $1", date)
	f("time - INTERVAL '9 hours' = $1", date)
	f("time::time = $1", statement.Parameter{Text: "00:00:00+09"})
	f("time AT TIME ZONE 'Asia/Tokyo' BETWEEN $1 AND $1", morning)
	f("date_trunc('day', local_time(time, 'Asia/Tokyo')) = $1", date)
}

func TestPostgresTimesWithoutSeconds(t *testing.T) {
	checkPostgres(t, `SELECT time = '1970-01-01T00:00Z', time = '1970-01-01 02:00+02'::timestamptz FROM "http.time"`,
		"true,true")
}

// TestPostgresTimestamps reads a sample at midnight UTC. Only a timestamptz ends in Z.
func TestPostgresTimestamps(t *testing.T) {
	f := func(expression, want string) {
		t.Helper()
		checkPostgres(t, "SELECT "+expression+` FROM "http.time" GROUP BY time HAVING max(time) IS NOT NULL`, want)
	}
	const midnight = "1970-01-01T00:00:00.000000"
	f("time::timestamp", midnight)
	f("max(time::timestamp)", midnight)
	f("date_trunc('day', time AT TIME ZONE 'UTC')", midnight)
	f("timestamp '1970-01-01'", midnight)
	f("time::timestamp::timestamptz", midnight+"Z")
	f("greatest(time, timestamp '1970-01-01')", midnight+"Z")
	f("time::timestamp AT TIME ZONE 'America/Lima'", "1970-01-01T05:00:00.000000Z")
	f("time AT TIME ZONE 'UTC' AT TIME ZONE 'America/Lima'", "1970-01-01T05:00:00.000000Z")
}

func TestPostgresSeries(t *testing.T) {
	checkPostgres(t, "SELECT hour(t) FROM generate_series('2026-01-01T03:00:00+02', '2026-01-01T02:00Z', '1 hour') t",
		"1\n2")
	checkPostgres(t, "SELECT count(*) FROM generate_series(now() - INTERVAL '1 day', now(), '1 hour')", "25")
	checkPostgres(t, "SELECT count(t) FROM (SELECT generate_series(min(time), max(time), '1s') AS t FROM cpu)", "3")
	checkPostgres(t, "SELECT generate_series(1, 2)::int * 2, unnest(generate_series(1, 2))", "2,1\n4,2")
}

func TestPostgresRejectsAmbiguousZones(t *testing.T) {
	const text = `SELECT hour(time AT TIME ZONE $1) FROM "http.time"`
	checkPostgres(t, text, "0", statement.Parameter{Text: "UTC"})
	checkPostgres(t, text, "2", statement.Parameter{Text: "Etc/GMT-2"})
	for _, zone := range []string{"BST", "UTC+5:30"} {
		s := newSource()
		s.dialect = statement.PostgreSQL
		_, err := run(t, s, text, statement.CSV, statement.Parameter{Text: zone})
		if err == nil || !strings.Contains(err.Error(), "ambiguous") {
			t.Errorf("%s: %v, want a rejection", zone, err)
		}
	}
}

func TestSessionZonesKeepPushdown(t *testing.T) {
	const minute = 60_000_000
	f := func(zone, bucket string, windowMinutes, fromMinutes int64) {
		t.Helper()
		s := newSource()
		s.dialect = statement.PostgreSQL
		s.zone = zone
		_, err := run(t, s, "SELECT "+bucket+", sum(value) FROM cpu WHERE time >= '1970-01-01 12:00' GROUP BY 1",
			statement.CSV)
		if err != nil || len(s.aggregates) != 1 || s.aggregates[0].Window != windowMinutes*minute ||
			s.aggregates[0].Select.From != fromMinutes*minute {
			t.Errorf("%s in %s requested %+v (%v), want windows of %d minutes", bucket, zone, s.aggregates, err,
				windowMinutes)
		}
	}
	for _, bucket := range []string{"time::date", "date_trunc('day', time)", "to_char(time, 'YYYY-MM')"} {
		f("UTC", bucket, 1440, 720)
		f("Asia/Kolkata", bucket, 30, 390)
	}
	f("UTC", "date_trunc('day', time, 'Asia/Tokyo')", 60, 720)
	f("Asia/Kolkata", "extract(dow FROM time AT TIME ZONE 'Asia/Tokyo')", 60, 390)
	f("UTC", "date_bin('1 hour', time, '2000-01-01 00:20')", 20, 720)
}
