package duck_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestImpliedBounds checks from which hour on the samples and partials of cpu are requested; 0 stands for all time.
func TestImpliedBounds(t *testing.T) {
	f := func(from string, want int64) {
		t.Helper()
		s := newSource()
		text := "SELECT count(*) FROM " + strings.ReplaceAll(from, "$t", "'1970-01-03 12:00:00'")
		if _, err := run(t, s, text, statement.CSV); err != nil || len(s.read) == 0 {
			t.Errorf("%s: %v after reading %v", text, err, s.read)
		}
		for _, a := range s.aggregates {
			s.read = append(s.read, a.Select)
		}
		got := int64(math.MaxInt64)
		for _, read := range s.read {
			if read.Metric == "cpu" {
				got = min(got, max(0, read.From/time.Hour.Microseconds()))
			}
		}
		if got != want {
			t.Errorf("%s reads from hour %d, want %d", text, got, want)
		}
	}
	f("cpu WHERE time::DATE = $t", 48)
	f("cpu WHERE time >= $t AND host = 'a' AND value > 0", 60)
	f("cpu WHERE round(epoch(time)) > 9000", 2)
	f("cpu WHERE today() <= date_trunc('hour', time)", 24)
	f("cpu WHERE time_bucket('1h', time) BETWEEN $t AND '1971-01-01'", 60)
	f("cpu WHERE (time AT TIME ZONE 'Asia/Tokyo')::DATE IN ($t, '1971-01-01')", 32)
	f("cpu WHERE time IN ('1971-01-01', $t)", 60)
	f("cpu WHERE time > '1971-01-01' OR (time >= $t AND host = 'a')", 60)
	f("mem m JOIN cpu c ON c.time >= $t", 60)
	f("mem m LEFT JOIN cpu USING (time) WHERE m.time >= $t", 60)
	f("cpu c JOIN mem m ON m.time = c.time JOIN mem n ON m.time = n.time WHERE n.time >= $t", 60)
	f("mem m JOIN cpu USING (time) WHERE m.time >= $t::TIMESTAMPTZ", 60)
	f("mem m LEFT JOIN cpu USING (time) WHERE m.time >= $t::TIMESTAMPTZ", 60)
	f("mem m JOIN cpu USING (time) WHERE m.time::DATE >= $t", 48)
	f("cpu RIGHT JOIN mem m USING (time) WHERE m.time >= $t", 60)
	f("cpu WHERE time IN ($t, '1971-01-01', '1972-01-01', '1973-01-01', '1974-01-01', '1975-01-01')", 60)
	f("cpu WHERE extract(epoch FROM time) BETWEEN 9000 AND 90000", 2)
	f("cpu WHERE epoch(time)::BIGINT > 9000", 2)
	f("cpu WHERE host = 'a' AND epoch_ms(time) > 9000000", 2)
	f("(SELECT value, time AS t FROM cpu) WHERE t >= $t", 60)
	f("(SELECT time_bucket('1h', time) b, avg(value) FROM cpu GROUP BY 1) WHERE b > $t::TIMESTAMPTZ", 60)
	f("(SELECT floor(extract(epoch FROM time) / 60) * 60 b, avg(value) FROM cpu GROUP BY 1) WHERE b > 9000", 2)
	f("(SELECT time::DATE d FROM cpu GROUP BY 1 HAVING d >= $t)", 48)
	f("(WITH a AS (SELECT time::DATE d, count(*) FROM cpu GROUP BY 1) FROM a WHERE d >= $t)", 48)
	f("(WITH a AS (FROM cpu) FROM a x, a y WHERE x.time > $t AND y.time > '1971-01-01')", 60)
	f("(SELECT time FROM mem UNION ALL SELECT time FROM cpu) WHERE time > $t", 60)

	f("(WITH a AS (FROM cpu) FROM a x, a y WHERE x.time > $t)", 0)
	f("cpu x, cpu y WHERE x.time > $t", 0)
	f("(FROM cpu ORDER BY value LIMIT 3) WHERE time > $t", 0)
	f("(SELECT time, lag(value) OVER (ORDER BY time) v FROM cpu) WHERE time > $t AND v > 0", 0)
	f("(SELECT max(time) t, count(*) FROM cpu) WHERE t > $t", 0)
	f("cpu WHERE epoch(time) * -1 < 9000 AND value > 9e12", 0)
	f("cpu WHERE time::DATE <= $t", 0)
	f("cpu WHERE time::DATE <> $t", 0)
	f("cpu WHERE last_day(time) >= $t", 0)
	f("cpu WHERE time IN ($t, time)", 0)
	f("cpu WHERE time >= $t OR value > 1", 0)
	f("cpu c LEFT JOIN mem m ON m.time = c.time AND c.time >= $t AND m.time >= $t", 0)
	f("cpu c FULL JOIN mem ON c.time >= $t", 0)
	f("cpu c ANTI JOIN mem ON c.time >= $t", 0)
	f("mem m ASOF JOIN cpu USING (time) WHERE m.time >= $t", 0)
	f("mem m JOIN cpu c ON m.time = c.time OR c.value = 1 WHERE m.time >= $t", 0)
}

// TestFormatsKeepBounds covers to_char, which plans replace unless it formats a constant.
func TestFormatsKeepBounds(t *testing.T) {
	for condition, want := range map[string]string{
		"time >= '1970-01-01 00:00:01' AND to_char(time, 'SS') = '02'":                             "n\n1\n",
		"time >= to_char(timestamptz '1970-01-01 00:00:01', 'YYYY-MM-DD HH24:MI:SS')::timestamptz": "n\n2\n",
	} {
		s := newSource()
		s.dialect = statement.PostgreSQL
		got, err := run(t, s, "SELECT count(value * 2) AS n FROM mem WHERE "+condition, statement.CSV)
		if got != want || err != nil || len(s.read) != 1 || s.read[0].From != time.Second.Microseconds() {
			t.Errorf("%s: %q, %v after reading %v, want %q from second 1", condition, got, err, s.read, want)
		}
	}
}
