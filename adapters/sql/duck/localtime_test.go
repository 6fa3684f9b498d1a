package duck_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestOnlyUTCEndsInZ runs statements over one sample at midnight UTC, with its local time as l and its UTC time as u.
func TestOnlyUTCEndsInZ(t *testing.T) {
	expand := strings.NewReplacer("$m", `"http.time"`, "$l", "local_time(time, 'Asia/Tokyo')",
		"$at", "AT TIME ZONE 'Asia/Tokyo'")
	for _, text := range []string{
		"SELECT $l AS l, time AS u FROM $m -- end",
		"SELECT date_trunc('hour', $l) AS l, min(time) AS u FROM $m GROUP BY ALL ORDER BY sum(value)",
		"WITH a AS (SELECT time, $l AS x FROM $m), b(u, l) AS (FROM a) SELECT l, u FROM b",
		"SELECT * EXCLUDE (n) FROM (SELECT 1 AS n, time_bucket('1h', $l) AS l, time AS u FROM $m)",
		"SELECT a.time AS l, b.time AS u FROM (SELECT $l AS time FROM $m) a, $m b",
		"SELECT $l::DATE + INTERVAL 9 HOUR AS l, time - to_minutes(minute(l)) AS u FROM $m",
		"SELECT to_timestamp(epoch($l)) AS l, CASE WHEN hour($l) = 9 THEN time END AS u FROM $m",
		"SELECT arg_max($l, time) AS l, arg_max(time, $l) AS u FROM $m",
		"SELECT first($l) OVER (ORDER BY time) AS l, first(time) OVER (ORDER BY $l) AS u FROM $m",
		"SELECT (SELECT x) AS l, (SELECT time) AS u FROM (SELECT time, $l AS x FROM $m)",
		"SELECT $l AS l, time AS u FROM $m UNION BY NAME SELECT time AS u, $l AS l FROM $m",
		"WITH RECURSIVE r(l, u) AS (SELECT $l, time FROM $m UNION FROM r) FROM r",
		"SELECT l, unnest([time]) AS u FROM $m, unnest([$l]) t(l)",
		"SELECT [local_time(t, 'Asia/Tokyo') FOR t IN [time]][1] AS l, time AS u FROM $m",
		"SELECT l, time AS u FROM $m, range(local_time('1970-01-01', 'Asia/Tokyo'), today(), INTERVAL 1 DAY) t(l)",
		"FROM (VALUES (local_time('1970-01-01', 'Asia/Tokyo'), TIMESTAMP '1970-01-01')) t(l, u)",
		"SELECT l, time AS u FROM (PIVOT $m ON value::INT IN (7 AS l, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, " +
			"19, 20, 21, 22, 23, 24, 25, 26, 27, 28) USING max($l) GROUP BY time)",

		"SELECT time $at AS l, time AT TIME ZONE 'UTC' AS u FROM $m",
		"SELECT time AT TIME ZONE 'UTC' $at AS l, $l $at AS u FROM $m",
		"SELECT (time $at)::TIMESTAMPTZ AS l, CAST($l $at AS TIMESTAMPTZ) AS u FROM $m",
		"SELECT time::TIMESTAMPTZ $at AS l, $l $at AT TIME ZONE 'Etc/UTC' AS u FROM $m",
		"SELECT date_trunc('hour', time $at) AS l, l $at AS u FROM $m",
		"SELECT m.time $at AS l, max(time) AS u FROM $m m GROUP BY time $at HAVING sum(value) > 0",
		"SELECT time $at AS l, max(time) AS u FROM $m GROUP BY 1",
		"SELECT time $at AS l, max(time) AS u FROM $m GROUP BY l",
		"SELECT timezone(z, u) AS l, u FROM (SELECT max(time) AS u, 'Asia/Tokyo' AS z FROM $m)",
		"SELECT $l AS l, TIMESTAMP '1970-01-01 09:00:00' $at AS u FROM promql('http.time') WHERE hour(time $at) = 9",
	} {
		expectCSV(t, newSource(), expand.Replace(text), "l,u\n1970-01-01T09:00:00.000000,1970-01-01T00:00:00.000000Z")
	}
}

func TestErrorsAfterConversionsKeepTheirPosition(t *testing.T) {
	const text = `SELECT time AT TIME ZONE 'Asia/Tokyo' AS "é", sum(value), host::INT FROM mem GROUP BY ALL`
	_, err := run(t, newSource(), text, statement.CSV)
	if err == nil || tree.PositionOf(fault.From(err)) != 63 {
		t.Errorf("%v, want an error at the cast", err)
	}
}

func TestConversionsKeepColumnNames(t *testing.T) {
	expectCSV(t, newSource(), "SELECT (time AT TIME ZONE 'America/Lima')::DATE, sum(value) AS s FROM mem GROUP BY 1",
		`"CAST(timezone('America/Lima', ""time"") AS DATE)",s`+"\n1969-12-31,60.0")
}

// TestNestedLocalTimesHaveNoZ puts the local time of a sample at midnight UTC into a list beside its UTC time.
func TestNestedLocalTimesHaveNoZ(t *testing.T) {
	expand := strings.NewReplacer("$m", `"http.time"`, "$l", "local_time(time, 'Asia/Tokyo')")
	const local, utc = `"1970-01-01 09:00:00"`, `"1970-01-01T00:00:00.000000Z"`
	for text, want := range map[string]string{
		"SELECT {'first': min(time), 'all': list($l)} AS s FROM $m":        local,
		"SELECT t FROM (SELECT min(time) AS u, list($l) AS l FROM $m) t":   local,
		"SELECT list(s) AS l FROM (SELECT (time, {'l': $l}) AS s FROM $m)": local,
		"SELECT list(time) AS u, list($l) AS l FROM $m":                    utc,
		"SELECT {'u': time, 'hour': hour($l)} AS s FROM $m":                utc,
		"SELECT s.u FROM (SELECT {'u': time, 'l': [$l]} AS s FROM $m)":     utc,
	} {
		result, err := run(t, newSource(), expand.Replace(text), statement.JSON)
		if err != nil || !strings.Contains(result, want) || strings.Contains(result, "T09:") {
			t.Errorf("%s: %s, %v, want %s", text, result, err, want)
		}
	}
}
