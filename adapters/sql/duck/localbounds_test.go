package duck_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestLocalTimesAreNotComparedWithOffsets counts the three samples of mem, all of which are before $z.
func TestLocalTimesAreNotComparedWithOffsets(t *testing.T) {
	const rejected = "rejected: omit the offset"
	expand := strings.NewReplacer("$l", "local_time(time, 'Asia/Tokyo')", "$at", "AT TIME ZONE 'Asia/Tokyo'",
		"$z", "'1970-01-01T01:00:00Z'")
	f := func(from, want string, values ...string) {
		t.Helper()
		for _, dialect := range dialects {
			expectOutcome(t, dialect, "SELECT count(*) FROM "+expand.Replace(from), want, values...)
		}
	}
	f("mem WHERE $l < '1970-01-01 10:00:00+09'", rejected)
	f("mem WHERE time $at < $1", rejected, "1970-01-01T01:00:00.000Z")
	f("mem WHERE $l < TIMESTAMPTZ $z", rejected)
	f("mem WHERE $l < $z::TIMESTAMPTZ::TIMESTAMP", rejected)
	f("mem WHERE $l::TIMESTAMPTZ::TIMESTAMP < $z::TIMESTAMP + INTERVAL 1 HOUR", rejected)
	f("(SELECT $l AS t FROM mem) m WHERE t < $z", rejected)
	f("(SELECT time $at AS time FROM mem) m WHERE time BETWEEN '1960-01-01' AND $z", rejected)
	f("(SELECT date_trunc('hour', $l) AS t FROM mem GROUP BY 1) m WHERE t IN ($z, '1970-01-01')", rejected)
	f("(WITH m AS (SELECT max($l) AS t FROM mem) SELECT t FROM m WHERE t < $z) n", rejected)
	f("mem JOIN (SELECT $z::TIMESTAMP AS bound) b ON $l < bound", rejected)

	f("mem WHERE local_time(time, 'UTC') < $z", "3")
	f("mem WHERE $l::DATE = $z::DATE", "3")
	f("mem JOIN (SELECT unnest(generate_series($z::TIMESTAMP, $z::TIMESTAMP, INTERVAL 1 DAY))::DATE AS d) days "+
		"ON $l::DATE = d", "3")
	f("(SELECT time AT TIME ZONE 'UTC' AS t FROM mem) m WHERE t < $z", "3")
	f("mem WHERE time BETWEEN TIMESTAMP '1960-01-01' $at AND $z", "3")
	f("(SELECT time, $l AS t FROM mem) m WHERE time < $z AND t >= '1970-01-01 09:00:00'", "3")
	f("(SELECT $l AS t FROM mem) m WHERE t < local_time($z, 'Asia/Tokyo')", "3")
	f("(SELECT date_trunc('day', time $at) AS t FROM mem) m WHERE t $at < $z", "3")
	f("(SELECT time - minute($l) * INTERVAL 1 MINUTE AS t FROM mem) m WHERE t < $z", "3")
	f("(SELECT arg_max(time, $l) AS t FROM mem GROUP BY value) m WHERE t < $z", "3")

	s := newSource()
	s.dialect, s.zone = statement.PostgreSQL, "Asia/Tokyo" // in which a cast reads the local time
	expectCSV(t, s, expand.Replace("SELECT count(*) AS n FROM (SELECT $l AS t FROM mem) m WHERE t < TIMESTAMPTZ $z"),
		"n\n3")
}
