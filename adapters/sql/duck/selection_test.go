package duck_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// week is the start of the samples of weekSource. In it a month ends, and Europe's clocks change.
var week = time.Date(2024, 10, 26, 0, 0, 0, 0, time.UTC)

// weekSource has the metrics a, b and c, with a sample every 1, 2 and 3 hours. The hosts x and y last a week, X ends
// after two days, and the series without a host after four. Each sample is a series, and scans get what they select.
func weekSource() *source {
	s := newSource()
	s.selects, s.now = true, week.Add(7*24*time.Hour)
	for step, name := range []string{"a", "b", "c"} {
		for i, tags := range [][]string{{"host", "x", "zone", "p"}, {"host", "y"}, {"host", "X"}, {"zone", "p"}} {
			for hour := 0; hour < 24*[]int{7, 7, 2, 4}[i]; hour += step + 1 {
				at, value := week.Add(time.Duration(hour)*time.Hour).UnixMicro(), float64(hour*37%101*4+i)
				column := rawdata.NewRegularColumn(at, 1, []float64{value})
				s.tables[name] = append(s.tables[name], wire.Series{Tags: tags, Columns: []rawdata.Column{column}})
			}
		}
	}
	s.tables["d"] = s.tables["a"][164:165] // one recent sample
	return s
}

func (s *source) selected(read wire.Select) []wire.Series {
	samples := slices.DeleteFunc(slices.Clone(s.tables[read.Metric]), func(one wire.Series) bool {
		return one.Columns[0].At(0) < read.From || one.Columns[0].At(0) > read.To
	})
	for _, m := range read.Tags {
		pattern := regexp.MustCompile("^(?s:" + m.Pattern + ")$")
		samples = slices.DeleteFunc(samples, func(one wire.Series) bool {
			value, _ := one.Tag(m.Key)
			return !slices.Contains(m.Values, value) && (m.Pattern == "" || !pattern.MatchString(value))
		})
	}
	return samples
}

// newest returns no more than the times that were asked for.
func (s *source) newest(n *wire.Newest) (found wire.Trailer) {
	times := map[string][]int64{}
	for _, one := range s.selected(n.Groups.Select) {
		var group []string
		for _, key := range n.Groups.GroupBy {
			value, _ := one.Tag(key)
			group = append(group, value)
		}
		value, constant := one.Columns[0].Values()[0], n.Groups.Constant
		passes := map[aggregate.Comparison]bool{
			0: true, aggregate.Greater: value > constant, aggregate.Less: value < constant,
		}
		if key := strings.Join(group, ","); passes[n.Groups.Comparison] {
			times[key] = append(times[key], one.Columns[0].At(0))
		}
	}
	for key, all := range times {
		slices.Sort(all)
		since := all[max(0, len(all)-n.Samples)]
		found.Periods = append(found.Periods, [2]int64{since, all[len(all)-1]})
		if len(all) >= n.Samples {
			values := strings.Split(key, ",")[:len(n.Groups.GroupBy)]
			found.Filled = append(found.Filled, wire.FilledGroup{Values: values, Since: since})
		}
	}
	return found
}

// partials returns a partial for each sample, with only the measures of the last one. It counts as a page.
func (s *source) partials(a *wire.Aggregate) []wire.Series {
	series, _ := s.page(wire.Page{Select: a.Select})
	for i, one := range series {
		measures := map[wire.Measure]uint64{
			wire.Last: math.Float64bits(one.Columns[0].Values()[0]), wire.LastTime: uint64(one.Columns[0].At(0)),
		}
		for _, m := range a.Measures {
			series[i].Measures = append(series[i].Measures, []uint64{measures[m]})
		}
	}
	return series
}

// sessions returns weekSource for HTTP, and for the PostgreSQL port in UTC and in other zones.
func sessions() []func() *source {
	all := []func() *source{weekSource}
	for _, zone := range []string{"UTC", "Europe/Berlin", "Pacific/Kiritimati", "Pacific/Pago_Pago"} {
		all = append(all, func() *source {
			s := weekSource()
			s.dialect, s.zone = statement.PostgreSQL, zone
			return s
		})
	}
	return all
}

var metricMark = regexp.MustCompile(`@(\w)`)

// compareWithFullScans runs a statement, in which @ marks the metrics, with and without pushdown. It returns the
// samples that each has read.
func compareWithFullScans(t *testing.T, newSource func() *source, text string) (narrowed, all int) {
	t.Helper()
	text = "SELECT count(*) AS n, sum(hash(r)) AS digest FROM (" + text + ") r"
	full, s := newSource(), newSource()
	want, err := run(t, full, metricMark.ReplaceAllString(text, "(FROM $1 LIMIT 1000000000)"), statement.CSV)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	if got, err := run(t, s, metricMark.ReplaceAllString(text, "$1"), statement.CSV); got != want || err != nil {
		t.Errorf("%s\n%s%v after reading %v, want\n%s", text, got, err, s.read, want)
	}
	for _, read := range full.read {
		if read.From != int64(metric.TimestampMin) || read.To != int64(metric.TimestampMax) || read.Tags != nil {
			t.Errorf("%s: read %v without pushdown", text, read)
		}
	}
	return s.samples, full.samples
}

// TestStatementsReadWhatTheyNeed bounds the samples that are read. The metric a has 480.
func TestStatementsReadWhatTheyNeed(t *testing.T) {
	tier.Slow(t)
	f := func(most int, text string) {
		t.Helper()
		text = strings.ReplaceAll(text, "$t", "TIMESTAMP '2024-11-01 20:00:00'")
		for i, session := range sessions()[:2] {
			if read, _ := compareWithFullScans(t, session, text); read > most || read == 0 {
				t.Errorf("session %d: %s read %d samples, want 1 to %d", i, text, read, most)
			}
		}
	}
	const newest = 9 // the samples at the last times of all hosts
	f(10, "FROM @a ORDER BY time DESC, host LIMIT 8 OFFSET 2")
	f(3, "FROM @a WHERE host = 'X' AND time < $t ORDER BY time DESC LIMIT 3")
	f(2, "FROM @a WHERE value > 390 ORDER BY time DESC, value LIMIT 1")
	f(newest, "FROM @a WHERE ascii(host) = 88 ORDER BY time DESC LIMIT 1")
	f(newest, "SELECT DISTINCT ON (host) * FROM @a ORDER BY host, time DESC")
	f(newest, "FROM @a QUALIFY row_number() OVER (PARTITION BY host ORDER BY time DESC) = 1")
	f(2*newest, "FROM (SELECT *, rank() OVER (PARTITION BY host ORDER BY time DESC) n FROM @a) WHERE n <= 2")
	f(newest, "SELECT host, max(time), arg_max(value, time), last(value ORDER BY time) FROM @a GROUP BY 1")
	f(newest, "SELECT host, first(value ORDER BY time DESC) FROM @a GROUP BY 1")
	f(2*newest, "FROM (SELECT host, max(time) FROM @a GROUP BY 1) h, "+
		"LATERAL (SELECT value FROM @a WHERE host = h.host ORDER BY time DESC LIMIT 1)")
	f(newest, "SELECT (SELECT value FROM @a WHERE host = h ORDER BY time DESC LIMIT 1) FROM (VALUES ('x'), ('X')) v(h)")
	f(newest, "FROM unnest(['x', 'X']) v(h) "+
		"LEFT JOIN LATERAL (FROM @a WHERE host = h ORDER BY time DESC LIMIT 1) ON true")
	f(2*newest, "FROM @a m WHERE time = (SELECT max(time) FROM @a WHERE host = m.host)")
	f(2*newest, "FROM @a WHERE (host, time) IN (SELECT host, max(time) FROM @a GROUP BY 1)")
	f(2*newest, "FROM @a JOIN (SELECT host, max(time) AS time FROM @a GROUP BY 1) USING (host, time)")

	f(4, "FROM @a WHERE time = (SELECT max(time) FROM @a)")
	f(8, "FROM @a WHERE time > (SELECT max(time) - INTERVAL 2 HOUR FROM @b)")
	f(6, "FROM @a WHERE time >= (SELECT time FROM @b ORDER BY time DESC LIMIT 1)")
	f(12, "FROM @a WHERE time >= (SELECT min(time) FROM @b WHERE time >= $t)")
	f(7, "FROM @a WHERE time > (SELECT min(time) FROM @d)")
	f(6, "WITH p AS (SELECT $t AS since) FROM @a WHERE time > (SELECT since FROM p)")
	f(3, "WITH p(since, h) AS (VALUES ($t, 'x')) FROM @a, p WHERE time > since AND host = h")
	f(4, "WITH p AS (SELECT $t s, INTERVAL 1 HOUR d) FROM @a "+
		"WHERE time BETWEEN (SELECT s FROM p) AND (SELECT s + d FROM p)")

	f(60, "FROM @a x JOIN @a y ON x.host = y.host AND y.time = x.time - INTERVAL 1 DAY WHERE x.time > $t")
	f(4, "FROM @a x LEFT JOIN @a y ON y.time + INTERVAL 1 DAY = x.time WHERE x.time = $t")
	f(14, "FROM @a x JOIN @a y ON date_trunc('minute', x.time) = date_trunc('minute', y.time) WHERE x.time > $t")
	f(14, "FROM @a x WHERE time > $t AND EXISTS (FROM @a WHERE time = x.time - INTERVAL 1 HOUR)")
	f(8+newest, "FROM @a x ASOF LEFT JOIN @c y USING (host, time) WHERE x.time > $t")
	f(6, "FROM @a WHERE time = $t OR time = $t - INTERVAL 6 DAY")
	f(6, "FROM @a WHERE time = $t UNION ALL FROM @a WHERE time = $t - INTERVAL 6 DAY")
	f(48, "WITH w AS (FROM @a) FROM w WHERE host = 'X' OR host = 'z'")
	f(48, "FROM @a WHERE host LIKE 'X%' AND value < 'inf'::DOUBLE")
	f(72, "FROM @a x JOIN @b y USING (host) WHERE host IN ('X', 'z')")
}

// TestNewestRowsAfterDeletions deletes the last hours of a metric between each search and its scan.
func TestNewestRowsAfterDeletions(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		for _, deletions := range []int{1, 20} {
			s := weekSource()
			end := s.now
			s.beforePage = func() {
				if s.pages <= deletions {
					end = end.Add(-3 * time.Hour)
					s.tables["b"] = s.selected(wire.Select{Metric: "b", To: end.UnixMicro()})
				}
			}
			got, err := run(t, s, "SELECT count(value) AS n FROM ("+text+")", statement.CSV)
			if got != "n\n"+want+"\n" || err != nil {
				t.Errorf("%s with up to %d deletions: %q, %v, want %s rows", text, deletions, got, err, want)
			}
		}
	}
	f("FROM b ORDER BY time DESC LIMIT 10", "10")
	f("FROM b ORDER BY time DESC LIMIT 1", "1")
	f("SELECT DISTINCT ON (host) * FROM b ORDER BY host, time DESC", "4")
	f("SELECT b.value FROM d ASOF JOIN b ON d.host = b.host AND d.time + INTERVAL 3 HOUR >= b.time", "1")
}

// TestNewestRowsWhileTheyAreRewritten has every search see samples that every scan misses. Those of other hosts do not
// make up for them.
func TestNewestRowsWhileTheyAreRewritten(t *testing.T) {
	f := func(text string) {
		t.Helper()
		s, without := weekSource(), weekSource()
		all := s.tables["b"]
		s.hasPartials = true
		without.tables["b"] = slices.DeleteFunc(without.tables["b"], func(one wire.Series) bool {
			host, _ := one.Tag("host")
			return host == "x" && one.Columns[0].At(0) > s.now.Add(-12*time.Hour).UnixMicro()
		})
		s.beforeSearch = func() { s.tables["b"] = all }
		s.beforePage = func() { s.tables["b"] = without.tables["b"] }
		want, _ := run(t, without, text, statement.CSV)
		if got, err := run(t, s, text, statement.CSV); got != want || err != nil {
			t.Errorf("%s\n%s%v, want\n%s", text, got, err, want)
		}
	}
	f("FROM b WHERE host = 'x' ORDER BY time DESC LIMIT 1")
	f("FROM b WHERE host = 'x' AND value > 100 ORDER BY time DESC LIMIT 8")
	f("SELECT DISTINCT ON (host) * FROM b ORDER BY host, time DESC")
	f("SELECT host, arg_max(value, time) FROM b GROUP BY 1 ORDER BY 1")
}

func TestSearchesOfAStatement(t *testing.T) {
	f := func(want int, text string) {
		t.Helper()
		s, searches := weekSource(), 0
		s.hasPartials = true
		s.beforeSearch = func() { searches++ }
		if _, err := run(t, s, text, statement.CSV); err != nil || searches != want {
			t.Errorf("%s: %v after %d searches, want %d", text, err, searches, want)
		}
	}
	f(1, "FROM a ORDER BY time DESC LIMIT 10")
	f(1, "SELECT host, max(time) FROM a GROUP BY 1")
	f(1, "FROM (SELECT host, max(time) FROM a GROUP BY 1) JOIN (VALUES ('x')) v(host) USING (host)")
	f(1, "SELECT last(value ORDER BY time) FROM a WHERE host = 'x'")
	f(0, "SELECT DISTINCT host FROM a")
	f(0, "SELECT host FROM a GROUP BY 1")
}

func TestArrivingSamplesRestartNoSearch(t *testing.T) {
	for _, limit := range []string{"1", "10"} {
		s := weekSource()
		s.beforePage = func() {
			column := rawdata.NewRegularColumn(s.now.UnixMicro(), 1, []float64{1})
			s.tables["b"] = append(s.tables["b"], wire.Series{Columns: []rawdata.Column{column}})
		}
		if _, err := run(t, s, "FROM b ORDER BY time DESC LIMIT "+limit, statement.CSV); err != nil || s.pages != 1 {
			t.Errorf("LIMIT %s: %v after %d pages, want one", limit, err, s.pages)
		}
	}
}

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

func randomComparison(r *rand.Rand) string {
	return pick(r, " > ", " >= ", " >= ", " < ", " <= ", " = ")
}

// randomTime returns a time that is computed from another.
func randomTime(r *rand.Rand, of string) string {
	return strings.ReplaceAll(pick(r, "$c", "$c", "$c", "$c", "$c", "$c::DATE", "$c::TIMESTAMPTZ", "$c::TIMESTAMP",
		"time_bucket(INTERVAL '7h', $c)", "time_bucket(INTERVAL '5h', $c, TIMESTAMP '2030-01-01 01:00:00')",
		"date_trunc('"+pick(r, "hour", "day", "week", "month")+"', $c)", "to_timestamp(floor(epoch($c) / 7200) * 7200)",
		"($c "+pick(r, "+", "-")+" INTERVAL '"+pick(r, "2 hours", "1 day", "-3 hours", "1 month -29 days")+"')",
		"local_time($c, '"+pick(r, "Pacific/Auckland", "Pacific/Honolulu")+"')"), "$c", of)
}

// randomCondition returns a condition on the table with this alias.
func randomCondition(r *rand.Rand, alias string) string {
	condition := pick(r, "$e$op$t", "$t$op$e", "$e$op$t", "epoch($e)$op$s", "(epoch($c) / 9000)::INT * 9000$op$s",
		"$e BETWEEN $t AND '2024-11-01'", "$c > '2024-10-27' AND $c < $t", "$c IN ($t, '2024-10-30')", "NOT $c$op$t",
		"($c$op$t OR $c IS NULL)", "$c <> $t", "hour($c) < 5", "$e$op(SELECT $t)",
		"$e$op(SELECT "+randomTime(r, pick(r, "max", "min")+"(time)")+" FROM @b WHERE host = 'X')",
		"$c$op(SELECT max(time) FROM @c i WHERE i.host = $h)", "$h = 'X'", "$h IN ('X', 'y', '')", "$h IS NULL",
		"$h <> 'x'", "$h LIKE '"+pick(r, "X%", "%y", "_", "%")+"'", "$h = 'x' COLLATE NOCASE", "($h = 'X' OR $c$op$t)",
		"$v > 350", "30 > $v", "$v::INT % 5 = 0")
	at := week.Add(time.Duration(r.IntN(7*24)) * time.Hour)
	return strings.NewReplacer("$c", alias+".time", "$h", alias+".host", "$v", alias+".value",
		"$e", randomTime(r, alias+".time"), "$op", randomComparison(r),
		"$t", "TIMESTAMP '"+at.Format(time.DateTime)+"'", "$s", strconv.FormatInt(at.Unix(), 10)).Replace(condition)
}

func randomJoin(r *rand.Rand) string {
	x, y := randomCondition(r, "x"), randomCondition(r, "y")
	on := "x.time = " + randomTime(r, "y.time")
	on = pick(r, on, on+" AND x.host = y.host", on+" AND "+pick(r, x, y), "x.time IS NOT DISTINCT FROM y.time",
		"x.host = y.host AND y.time BETWEEN x.time - INTERVAL 2 HOUR AND x.time")
	kind := pick(r, "", "LEFT", "RIGHT", "FULL")
	if strings.Contains(on, "SELECT") { // DuckDB allows it only here
		kind = ""
	}
	join := pick(r, kind+" JOIN $2 y ON "+on, kind+" JOIN $2 y ON "+on,
		kind+" JOIN (FROM $2 ORDER BY value, time, host LIMIT 2) y ON x.host = y.host",
		"ASOF "+pick(r, "", "LEFT")+" JOIN @c y ON x.host = y.host AND x.time "+pick(r, ">=", ">", "<=")+" y.time")
	columns := fmt.Sprintf("SELECT %s.time, coalesce(x.value, 1) + coalesce(y.value, 2) AS value, %s.host ",
		pick(r, "x", "y"), pick(r, "x", "y"))
	return pick(r, columns+"FROM $1 x "+join, columns+"FROM $1 x "+join+" WHERE "+pick(r, x, y, x+" OR "+y),
		"FROM $1 x WHERE "+pick(r, "", "NOT")+" EXISTS (FROM $2 y WHERE "+on+")")
}

// randomNewest returns a SELECT that keeps the newest rows, or only resembles one.
func randomNewest(r *rand.Rand) string {
	order := "ORDER BY " + pick(r, "time DESC", "time DESC", "time DESC NULLS FIRST", "host, time DESC", "time",
		"value, time DESC", randomTime(r, "time")+" DESC") + ", value, host, time"
	key := pick(r, "host", "host", "lower(host)", "time::DATE", "value > 300")
	return pick(r, "FROM $1 "+order+" LIMIT "+pick(r, "1", "5", "2 OFFSET 7"),
		"SELECT DISTINCT ON ("+key+") * FROM $1 "+order,
		"FROM $1 QUALIFY "+pick(r, "row_number()", "rank()", "dense_rank()", "ntile(9)")+" OVER (PARTITION BY "+key+" "+
			order+")"+randomComparison(r)+"3",
		"SELECT max(time)"+pick(r, "", "", " FILTER (value < 99)")+" AS time, "+
			pick(r, "1", "1", "count(*)", "max(value)")+
			"::DOUBLE AS value, ("+key+")::VARCHAR AS host FROM $1 GROUP BY "+key,
		"SELECT y.* FROM (SELECT DISTINCT host FROM $2) x, LATERAL (FROM $1 WHERE host = x.host "+order+" LIMIT 2) y")
}

// randomTable returns a table with the columns time, value and host.
func randomTable(r *rand.Rand, depth int) string {
	if depth == 0 {
		return "(SELECT time, value, host FROM " + pick(r, "@a", "@b", "@c") + ")"
	}
	x := randomCondition(r, "x")
	query := pick(r, randomJoin(r), randomNewest(r), "FROM $1 x WHERE "+x, pick(r,
		"SELECT t AS time, sum(value) AS value, host FROM (SELECT *, "+randomTime(r, "time")+"::TIMESTAMP t FROM $1) "+
			"GROUP BY "+pick(r, "t, host", "CUBE (t, host)"),
		"SELECT time, count(*) OVER (ORDER BY time) AS value, host FROM $1",
		"FROM $1 "+pick(r, "UNION ALL", "UNION", "EXCEPT")+" FROM $2",
		"FROM $1 WHERE time "+pick(r, "IN", "NOT IN", "> ALL")+" (SELECT time FROM $2 x WHERE "+x+")",
		"WITH w AS (FROM $1) FROM w x WHERE "+x+" UNION ALL FROM $2 WHERE time > (SELECT max(time) FROM w)"))
	inputs := strings.NewReplacer("$1", randomTable(r, depth-1), "$2", randomTable(r, r.IntN(depth)))
	return "(" + inputs.Replace(query) + ")"
}

// TestSelectionsKeepResults compares random statements with the same over all samples.
func TestSelectionsKeepResults(t *testing.T) {
	tier.Slow(t)
	narrowed, seeds := 0, testseed.Range(t, 30)
	for _, seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		text := fmt.Sprintf("/* seed %d */ SELECT %s FROM %s x WHERE %s", seed, pick(r, "*", "*", "value", "1"),
			randomTable(r, 1+r.IntN(3)), pick(r, "true", randomCondition(r, "x")))
		if some, all := compareWithFullScans(t, sessions()[r.IntN(len(sessions()))], text); some < all {
			narrowed++
		}
	}
	// About 44 % are narrowed. Among 30 statements, chance gives less than a sixth once in 3,000 runs.
	if t.Logf("%d of %d statements were narrowed", narrowed, len(seeds)); narrowed < len(seeds)/6 {
		t.Error("want at least a sixth")
	}
}
