package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/ipc"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRandomSQL runs random statements twice: as they are, and with the metric below a LIMIT. That hides it from the
// pushdown and from the selection of samples, so DuckDB computes the second result from all samples.
func TestRandomSQL(t *testing.T) { //nolint:tparallel // one cluster at a time
	t.Parallel()
	seed := testseed.Get(t)
	t.Run("one node", func(t *testing.T) {
		p, err := node.Start(t.Context(), nodetest.Binary(), t.TempDir())
		must(t, err)
		defer p.Kill()
		c := p.NewClient(1)
		defer c.Close()
		compareSQL(t, seed, c)
	})
	t.Run("three nodes", func(t *testing.T) {
		f := form(t, 2)
		compareSQL(t, seed+1, f.Nodes[0].Client, f.Nodes[1].Client, f.Nodes[2].Client)
	})
	if *releaseFlag == "" {
		return
	}
	t.Run("workers of the last release", func(t *testing.T) {
		f := prepare(t, 3)
		for _, n := range f.Nodes {
			n.Binary = *releaseFlag
		}
		must(t, f.Start(t.Context()))
		awaitWhole(t, f)
		replace(t, f, f.Nodes[0], nodetest.Binary())
		compareSQL(t, seed+2, f.Nodes[0].Client)
	})
}

const unbounded = "(FROM m LIMIT 1000000000) AS m"

// compareSQL writes samples, and compares statements while these are in memory, in files, and in both.
func compareSQL(t *testing.T, seed uint64, clients ...*node.Client) {
	t.Helper()
	g := &sqlGenerator{Rand: rand.New(rand.NewPCG(seed, 0))}
	for _, storage := range []string{"memory", "files", "both"} {
		if storage == "files" {
			post(t, clients[0], "/cluster/flush", "")
		} else {
			post(t, clients[0], "/write?precision=us", g.samples())
		}
		statements, pushed, rows := testseed.Cases(t, 4), 0, 0
		for i := range statements {
			c := clients[i%len(clients)]
			text, pushable := g.statement()
			plain := strings.ReplaceAll(text, "$table", oneOf(g, "m", "public.m"))
			got, want := arrowRows(t, c, plain), arrowRows(t, c, strings.ReplaceAll(text, "$table", unbounded))
			if !slices.Equal(got, want) {
				t.Errorf("%s: %s\n%.2000q, want\n%.2000q", storage, plain, got, want)
			}
			rows += len(got) - 1
			if !pushable {
				continue
			}
			pushed++
			plan := post(t, c, "/sql", "EXPLAIN "+plain)
			if !strings.Contains(plan, `"pushdown"`) && !strings.Contains(plan, "too_many_windows") {
				t.Errorf("%s\n%.300s, want that the nodes compute it", plain, plan)
			}
		}
		t.Logf("%s: %d statements, %d of them fit for pushdown, %d rows", storage, statements, pushed, rows)
	}
}

// post returns the body of a successful response. It retries while the cluster elects leaders; repeated lines replace
// their samples.
func post(t *testing.T, c *node.Client, path, body string) string {
	t.Helper()
	var a node.Response
	err := fleet.Await(t.Context(), healMax, func(ctx context.Context) (err error) {
		a, err = c.Do(ctx, http.MethodPost, path, body, "Content-Type", "text/plain")
		if err == nil && a.Status == http.StatusServiceUnavailable {
			return errors.New(a.Body)
		}
		return err
	})
	if err != nil || a.Status/100 != 2 {
		t.Fatalf("%s %.1000s\n%d %s %v", path, body, a.Status, a.Body, err)
	}
	return a.Body
}

// arrowRows returns the names and types of a result's columns, and then its rows, sorted unless it has an order.
func arrowRows(t *testing.T, c *node.Client, text string) []string {
	t.Helper()
	r, err := ipc.NewReader(strings.NewReader(post(t, c, "/sql?format=arrow", text)))
	must(t, err)
	defer r.Release()
	rows := []string{r.Schema().String()}
	for r.Next() {
		for i := range int(r.RecordBatch().NumRows()) {
			var row []string
			for _, column := range r.RecordBatch().Columns() {
				row = append(row, column.ValueStr(i))
			}
			rows = append(rows, strings.Join(row, "|"))
		}
	}
	must(t, r.Err())
	if !strings.Contains(text, "ORDER BY ALL") {
		slices.Sort(rows[1:])
	}
	return rows
}

// sqlGenerator makes samples of the metric m, and statements about them, in which $table stands for it.
type sqlGenerator struct {
	*rand.Rand
	times    []time.Time // of the samples
	pushable bool        // the statement has nothing so far that needs the samples
}

// samples returns lines of six days in which a month ends and Europe's clocks change, dense enough for rollups. Values
// are quarters, so that sums are exact in any order, and depend only on the time, so that ties do not matter.
func (g *sqlGenerator) samples() string {
	var lines strings.Builder
	begin := time.Date(2024, 10, 26, 20, 0, 0, 0, time.UTC)
	for _, tags := range []string{
		"", ",host=a,zone=x", ",host=b,zone=x", ",host=B,zone=y", ",host=c",
		",zone=y,value=v",
	} {
		at := begin.Add(time.Duration(g.IntN(100)) * time.Minute)
		for range 2000 {
			at = at.Add(oneOf(g, 0, time.Microsecond, 15*time.Second, time.Minute, time.Minute,
				83_456*time.Millisecond))
			switch g.IntN(200) {
			case 0:
				at = at.Add(11 * time.Hour)
			case 1, 2, 3:
				at = at.Truncate(time.Hour).Add(time.Hour - oneOf(g, 0, time.Microsecond))
			}
			g.times = append(g.times, at)
			value := float64(rand.NewPCG(uint64(at.UnixMicro()), 0).Uint64()%400)/4 - 20
			fmt.Fprintf(&lines, "m%s value=%v %d\n", tags, value, at.UnixMicro())
		}
	}
	return lines.String()
}

func oneOf[T any](g *sqlGenerator, all ...T) T { return all[g.IntN(len(all))] }

// rarely mostly returns usual, and otherwise one of others, which need the samples.
func (g *sqlGenerator) rarely(usual string, others ...string) string {
	if g.IntN(25) > 0 {
		return usual
	}
	g.pushable = false
	return oneOf(g, others...)
}

// several returns from least to most results of one.
func (g *sqlGenerator) several(least, most int, one func() string) (all []string) {
	for range least + g.IntN(most-least+1) {
		if next := one(); !slices.Contains(all, next) {
			all = append(all, next)
		}
	}
	return all
}

// statement returns a statement, and whether the nodes must be able to compute a part of it.
func (g *sqlGenerator) statement() (text string, pushable bool) {
	g.pushable = true
	byHost := func() string {
		return "(SELECT host, " + g.aggregate() + " AS v FROM $table" + g.where() + " GROUP BY host)"
	}
	switch g.IntN(16) {
	case 0:
		text = "SELECT host, a.v AS a, b.v AS b FROM " + byHost() + " a FULL JOIN " + byHost() + " b USING (host)"
	case 1:
		text = "WITH w AS (" + g.grouped() + ") FROM w UNION ALL BY NAME FROM " + byHost() + " t(other_host, other)"
	case 2:
		text = "SELECT count(*) FROM $table WHERE value > (SELECT avg(value) FROM $table" + g.where() + ")"
	case 3:
		text = "SELECT DISTINCT " + strings.Join(g.several(1, 3, g.key), ", ") + " FROM $table" + g.where()
	case 4:
		text = "FROM (" + g.grouped() + ")"
	case 5, 6, 7, 8:
		return g.newest(), false
	default:
		text = g.grouped() + oneOf(g, "", "", " ORDER BY ALL", " ORDER BY ALL DESC LIMIT 5")
	}
	return text, g.pushable
}

// newest returns a statement that needs only the newest samples, or those near a few others.
func (g *sqlGenerator) newest() string {
	from, keys := " FROM $table"+g.where(), oneOf(g, "host", "zone", "host, zone")
	return oneOf(g,
		"SELECT time, value"+from+" ORDER BY time DESC LIMIT "+oneOf(g, "1", "10", "6000"),
		"SELECT DISTINCT ON ("+keys+") "+keys+", time, value"+from+" ORDER BY "+keys+", time DESC",
		from+" QUALIFY rank() OVER (PARTITION BY "+keys+" ORDER BY time DESC) <= 3",
		"SELECT "+keys+", max(time), arg_max(value, time)"+from+" GROUP BY ALL",
		"FROM $table WHERE (host, time) IN (SELECT host, max(time)"+from+" GROUP BY 1)",
		"FROM $table WHERE time > (SELECT "+oneOf(g, "min", "max")+"(time) - INTERVAL 1 HOUR"+from+")",
		"SELECT a.time, m.time AS before FROM ("+from+") a ASOF JOIN $table ON a.zone = m.zone AND a.time > m.time",
	)
}

func (g *sqlGenerator) grouped() string {
	keys := g.several(0, 3, g.key)
	items := append(slices.Clone(keys), g.several(1, 4, g.aggregate)...)
	list, grouping := strings.Join(keys, ", "), ""
	if len(keys) > 0 {
		grouping = " GROUP BY " + oneOf(g, "ALL", list, list, "ROLLUP ("+list+")", "CUBE ("+list+")")
	}
	if grouping != " GROUP BY ALL" && g.IntN(5) == 0 {
		items = append(items, oneOf(g, "rank() OVER (ORDER BY max(value))", "sum(count(*)) OVER ()"))
	}
	having := oneOf(g, "", "", "", " HAVING count(*) > 20", " HAVING avg(value) < 30", " HAVING max(time) >= "+g.time())
	return "SELECT " + strings.Join(items, ", ") + " FROM $table" + g.where() + grouping + having
}

func (g *sqlGenerator) key() string {
	at := oneOf(g, "time", "time", "m.time", "local_time(time, '"+oneOf(g, "Europe/Rome", "Asia/Kathmandu")+"')")
	return g.rarely(oneOf(g,
		"host", "zone", "tag_value", "upper(m.host)", "coalesce(zone, host)", "CASE WHEN host < 'b' THEN 1 END",
		"date_trunc('"+oneOf(g, "minute", "hour", "day", "week", "month", "year")+"', "+at+")",
		"time_bucket(INTERVAL '"+oneOf(g, "90 s", "7 minutes", "1 hour", "5 hours", "3 days", "2 months")+"', "+at+")",
		at+"::DATE", oneOf(g, "hour", "isodow", "dayname")+"("+at+")", "extract(day FROM "+at+")",
		"strftime("+at+", '%m-%d %H')",
		"floor(extract(epoch FROM "+at+") / "+oneOf(g, "300", "420", "3600", "604800")+")",
	), "value > 30", "epoch(time)::BIGINT // 5000", "time_bucket(INTERVAL 1 HOUR, time, INTERVAL 7 MINUTE)")
}

func (g *sqlGenerator) aggregate() string {
	call := g.rarely(oneOf(g,
		"count(*)", "count(value)", "count(1)", "sum(value)", "avg(value)", "mean(m.value)", "min(value)", "max(value)",
		"min(time)", "max(time)", "arg_max(value, time)", "min_by(value, time)", "last(value ORDER BY time)",
		"first(value ORDER BY time DESC)", "count(DISTINCT host)", "max(zone)", "count(DISTINCT time::DATE)",
	), "median(value)", "sum(value * 2)", "count(host)", "count(DISTINCT value)", "max(-value)")
	if g.IntN(5) == 0 {
		return call + " FILTER (" + g.rarely(oneOf(g, g.tagCondition(), "hour(time) < 6"), "value > 50") + ")"
	}
	return oneOf(g, call, call, call, call, call, "(max(value) - min(value)) / 1e3", "avg(value)::FLOAT")
}

func (g *sqlGenerator) where() string {
	conditions := append(g.several(0, 2, g.timeCondition), g.several(0, 1, g.tagCondition)...)
	if g.IntN(4) == 0 {
		conditions = append(conditions, g.rarely(
			"value "+oneOf(g, ">", ">=", "<", "<=", "=", "<>")+" "+oneOf(g, "0", "-3.25", "5e1", "'12.5'", "10 / 4",
				"1000"),
			"value BETWEEN 0 AND 10", "(value > 70 OR host = 'a')", "value > 0 AND value < 9",
		))
	}
	if len(conditions) == 0 {
		return ""
	}
	return " WHERE " + strings.Join(conditions, " AND ")
}

func (g *sqlGenerator) tagCondition() string {
	return oneOf(g, "host = 'a'", "'b' = m.host", "host IN ('a', 'B', '')", "host <> 'a'", "zone IS NULL",
		"host ILIKE 'b'", "host LIKE 'b%'",
		"(host = 'c' OR zone = 'y')", "host NOT IN ('c')", "host = 'none'", "host = 'b' COLLATE NOCASE")
}

func (g *sqlGenerator) timeCondition() string {
	comparison := oneOf(g, " > ", " >= ", " < ", " <= ")
	return g.rarely(oneOf(g,
		"time"+comparison+g.time(), "time"+comparison+g.time(), g.time()+comparison+"m.time",
		"time"+oneOf(g, " = ", " > ")+g.time(),
		"time BETWEEN "+g.time()+" AND DATE '2024-11-01'", "date_trunc('hour', time)"+comparison+g.time(),
		"time < now() - INTERVAL 1 DAY",
	), "time <> "+g.time(), "time + INTERVAL 1 HOUR"+comparison+g.time())
}

// time returns a literal that is at or near the time of a sample.
func (g *sqlGenerator) time() string {
	const form = "2006-01-02 15:04:05.999999999"
	at := oneOf(g, g.times...)
	zoned := at.In(time.FixedZone("", oneOf(g, 7200, -12600))).Format(time.RFC3339Nano)
	return oneOf(g, "'"+at.Format(form)+"'", "'"+zoned+"'", "TIMESTAMPTZ '"+zoned+"'",
		"DATE '"+at.Format(time.DateOnly)+"'",
		"TIMESTAMP '"+at.Truncate(time.Hour).Format(form)+"' - INTERVAL 1 HOUR",
		"'"+at.Add(oneOf[time.Duration](g, -600, -1, 1, 600)).Format(form)+"'::TIMESTAMP_NS")
}
