package duck_test

import (
	"flag"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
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
		for _, read := range s.read {
			if got := max(0, read.From/time.Hour.Microseconds()); read.Metric == "cpu" && got != want {
				t.Errorf("%s reads from hour %d, want %d", text, got, want)
			}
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

var boundSeeds = flag.Uint64("bound-seeds", 30, "statements of TestImpliedBoundsKeepResults")

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

// randomBound returns a condition on a column of times.
func randomBound(r *rand.Rand, column string) string {
	condition := pick(r, "$c $op $t", "$t::TIMESTAMPTZ $op $c", "$c::DATE $op $t", "time_bucket('7h', $c) $op $t",
		"local_time($c, 'Pacific/Auckland') $op $t", "local_time($c, 'Pacific/Honolulu') $op $t", "epoch($c) $op $s",
		"floor(epoch($c) / 9000) * 9000 $op $s", "(epoch($c) / 9000)::INT * 9000 $op $s", "epoch($c::DATE) $op $s",
		"$c BETWEEN $t AND '1970-01-07'", "$c IN ($t, '1970-01-04')", "($c $op $t OR $c IS NULL)", "NOT $c $op $t")
	at := time.Unix(3600*(24+r.Int64N(120)), 0).UTC()
	return strings.NewReplacer("$c", column, "$op", pick(r, ">", ">=", ">=", "<", "<=", "="),
		"$t", "'"+at.Format(time.DateTime)+"'", "$s", strconv.FormatInt(at.Unix(), 10)).Replace(condition)
}

// randomTable returns a table with the columns time and value.
func randomTable(r *rand.Rand, depth int) string {
	if depth == 0 {
		return pick(r, "a", "b", "c")
	}
	join := "SELECT coalesce(x.value, 1) + coalesce(y.value, 2) AS value, " + pick(r, "x", "y") + ".time FROM $1 x " +
		pick(r, "", "LEFT", "RIGHT", "FULL") + " JOIN $2 y ON x.time = " + pick(r, "y.time", "y.time", "y.time::DATE")
	x, y := randomBound(r, "x.time"), randomBound(r, "y.time")
	query := pick(r, join, join+" AND "+x, join+" WHERE "+y, join+" WHERE "+x+" OR "+y, "FROM $1 x WHERE "+x,
		"SELECT time_bucket('5h', time) AS time, sum(value) AS value FROM $1 GROUP BY 1",
		"SELECT time, count(*) OVER (ORDER BY time) AS value FROM $1", "FROM $1 ORDER BY ALL LIMIT 99",
		"FROM $1 UNION ALL BY NAME FROM $2", "FROM $1 x ANTI JOIN $2 y USING (time)",
		"FROM $1 x WHERE time NOT IN (SELECT time FROM $2 y WHERE "+y+")",
		"WITH w AS (FROM $1) FROM w x WHERE "+x+" UNION ALL FROM w")
	inputs := strings.NewReplacer("$1", randomTable(r, depth-1), "$2", randomTable(r, r.IntN(depth)))
	return "(" + inputs.Replace(query) + ")"
}

// weekOf returns the samples of a week that a read selects. Each metric has its own interval.
func weekOf(read wire.Select) []wire.Series {
	var columns []rawdata.Column
	for hour := int64(0); hour < 7*24; hour += int64(read.Metric[0]-'a') + 1 {
		if at := hour * time.Hour.Microseconds(); at >= read.From && at <= read.To {
			columns = append(columns, rawdata.NewRegularColumn(at, 1, []float64{float64(hour)}))
		}
	}
	return []wire.Series{{Columns: columns}}
}

// TestImpliedBoundsKeepResults runs random statements over all samples, and again over those that they requested.
func TestImpliedBoundsKeepResults(t *testing.T) {
	narrowed := 0
	for seed := range *boundSeeds {
		r, s := rand.New(rand.NewPCG(seed, 0)), newSource()
		text := "SELECT count(*), sum(value) FROM " + randomTable(r, 1+r.IntN(3)) + " WHERE " + randomBound(r, "time")
		for _, name := range []string{"a", "b", "c"} {
			s.tables[name] = weekOf(wire.Select{Metric: name, To: 1 << 60})
		}
		want, err := run(t, s, text, statement.CSV)
		if err != nil {
			t.Fatalf("seed %d: %s: %v", seed, text, err)
		}
		for _, read := range s.read {
			s.tables[read.Metric] = weekOf(read)
			if read.From > 0 {
				narrowed++
			}
		}
		if got, err := run(t, s, text, statement.CSV); got != want || err != nil {
			t.Errorf("seed %d: %s\n%s%v after reading %v, want\n%s", seed, text, got, err, s.read, want)
		}
	}
	if narrowed == 0 {
		t.Error("no statement had a start")
	}
}
