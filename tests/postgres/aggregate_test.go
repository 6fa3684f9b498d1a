package postgres

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestAggregateArguments uses aggregate() as drivers do. Each host has a sample an hour.
func TestAggregateArguments(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.post(t, "/write", "odd,Host=a&b,host=it's,count=x value=2")
	conn := s.connect(t, node.Token)
	f := expecting(t, conn)
	const count = "SELECT count FROM aggregate('cpu', agg := 'count', "
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeSimpleProtocol} {
		f(count+"since := $1)", "72", mode, "2025-10-27")
		f(count+"since := $1)", "144", mode, "2025-10-26")
		f(count+"since => $1::timestamptz, until => $2::timestamptz)", "6", mode, first, first.Add(time.Hour))
		f(count+"until := $1::date)", "72", mode, first)
		f(count+`"tag.host" := $1::text[])`, "144", mode, []string{"web-1", "db-1"})
		f(count+"every := $1::interval) WHERE time > $2", "72\n72", mode, 24*time.Hour, first)
		f("SELECT host FROM aggregate($1, group_by := 'host', top := $2::int) WHERE max > $3",
			"db-1", mode, "cpu", 1, 2.5)
	}
	f(count+"since := now() - interval '1 day')", "0")
	f(count+"EVERY := interval '1 month', window_offset := interval '25 days')", "72\n144")
	f(count+"every := interval '1 year', window_offset := interval '9 months 26 days')", "144\n72")
	f("SELECT duration FROM aggregate('cpu', agg := 'duration', hold := interval '1.5 s', until := '2025')", "324")
	f("SELECT max FROM aggregate('cpu', every := '1y', fill := NULL, since := '2024', until := '2024')", "<nil>")
	f(count+"group_by := 'host', top := $1::float)", "72", 1.0)
	f("SELECT count / 5, round(max::numeric, 1) FROM aggregate('cpu')", "43,30.7")
	f(`SELECT * FROM aggregate('odd', agg := ARRAY['count', 'p99.9'], "tag.Host" := 'a&b', "tag.host" := $1)`,
		"1,2", "it's")
	f(`SELECT a."Host", tag_count, missing FROM aggregate('odd', group_by := 'Host,count,missing') a`, "a&b,x,<nil>")
	f("SELECT ("+count+"since := '2025-10-27')), ("+count+"since := '2025-10-26'))", "72,144")
	f("SELECT count(*) FROM aggregate('cpu', group_by := 'host') a JOIN cpu USING (host) WHERE value = a.max", "3")

	f("SET TIME ZONE 'Europe/Rome'", "")
	f(count+"every := '1d', since := '2025-10-26', until := '2025-10-26')", "75")
	f(count+"every := '1d', timezone := 'UTC')", "72\n72\n72")
	f(count+"until := timestamp '2025-10-25 02:30')", "3")
	f(count+"until := timestamptz '2025-10-25 02:30Z')", "9")
	f("SELECT min(time), min(window_end)::date::text FROM aggregate('cpu', every := '1d')",
		"2025-10-24T22:00:00Z,2025-10-26")

	for arguments, want := range map[string]string{
		"":                                     "takes a metric and then named arguments",
		"'cpu', 'max'":                         "takes a metric and then named arguments",
		"'cpu', agg := $1":                     "cannot be a parameter",
		"'cpu', agg := 'most'":                 "agg: ",
		"'cpu', step := '1h'":                  "unknown query parameter step",
		"'cpu', level := 'none'":               "unknown query parameter level",
		"'cpu', every := 300":                  "every: is",
		"'cpu', width := '1h'":                 "every for window",
		`'cpu', since := '-1h', "from" := '0'`: "more than once",
		`'cpu', "tag.host" := NULL`:            "is NULL",
		`'cpu', "tag.host" := '{}'::text[]`:    "empty list",
		"ARRAY['cpu', 'odd']":                  "for each metric",
		"'cpu', window := '1h'":                "every for window",
		"'cpu', tag.host := 'a'":               "in double quotes",
		"'cpus'":                               "has no series",
	} {
		_, err := query(t, conn, "SELECT * FROM aggregate("+arguments+")")
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("aggregate(%s): %v, want %q", arguments, err, want)
		}
	}
}

// TestAggregateTimesOverHTTP checks that UTC and local times, which are both a TIMESTAMP there, are told apart.
func TestAggregateTimesOverHTTP(t *testing.T) {
	t.Parallel()
	s := start(t)
	got := s.post(t, "/sql?format=csv", `
		SELECT time, time AT TIME ZONE 'Europe/Rome' AS a, window_end AT TIME ZONE 'Europe/Rome' AS b, count
		FROM aggregate('cpu', every := INTERVAL 1 DAY, timezone := 'Europe/Rome',
			until := TIMESTAMP '2025-10-25 02:30'::TIMESTAMPTZ)`)
	want := "time,a,b,count\n2025-10-24T22:00:00.000000Z,2025-10-25T00:00:00.000000,2025-10-26T00:00:00.000000,9\n"
	if got != want {
		t.Errorf("%s, want\n%s", got, want)
	}
	for rest, want := range map[string]string{
		"":                                  "count\n9\n",
		"::TEXT, timezone := 'Europe/Rome'": "count\n3\n",
		"::DATE, timezone := 'Europe/Rome'": "count\n66\n",
		", timezone := 'Europe/Rome'":       "could be a local time or UTC",
	} {
		sql := "SELECT count FROM aggregate('cpu', until := (DATE '2025-10-25' + INTERVAL 150 MINUTE)" + rest + ")"
		got, err := s.http.Do(t.Context(), http.MethodPost, "/sql?format=csv", sql, "Content-Type", "text/plain")
		if err != nil || !strings.Contains(got.Body, want) {
			t.Errorf("%s: %s (%v), want %s", sql, got.Body, err, want)
		}
	}
}

// randomRequest draws the parameters of GET /aggregate. Some requests are invalid or exceed a limit.
func randomRequest(random *rand.Rand) url.Values {
	request := url.Values{"metric": {"meter"}}
	draw := func(percent int, name string, values ...string) bool {
		if random.IntN(100) < percent {
			request.Add(name, values[random.IntN(len(values))])
		}
		return request.Has(name)
	}
	all := strings.Fields("avg min max sum count first last stddev p50 p99.9 increase delta rate")
	if draw(30, "hold", "20m", "2h") || random.IntN(10) == 0 {
		all = strings.Fields("time_avg integral duration max")
	}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	request.Set("agg", strings.Join(all[:1+random.IntN(4)], ","))
	draw(60, "from", "2025-10-24", "2025-10-26", "2025-10-25T07:13:00+02:00", "1761400000")
	draw(60, "to", "2025-10-26", "2025-10-27 03:30", "2025-10-28")
	draw(50, "timezone", "Europe/Rome", "Asia/Kolkata")
	if draw(70, "window", "1s", "15m", "1h", "8h", "1d", "1w", "1mo") {
		draw(50, "fill", "null", "0", "previous")
		draw(40, "window_offset", "6h", "-20m", "25d")
	}
	if draw(70, "group_by", "host", "secret", "secret,host") {
		draw(20, "top", "1", "2")
		draw(15, "bottom", "1")
		draw(20, "limit", "1", "5")
	}
	draw(20, "where", "value>50", "value<=3")
	draw(20, "tag.host", "web-1", "db-1", "none")
	draw(20, "tag.host", "web-2")
	draw(15, "not.secret", "x")
	draw(15, "match.host", ".+-1")
	return request
}

// statementsOf returns a request as a statement with literals, and as one with parameters.
func statementsOf(request url.Values) (literal, prepared string, values []any) {
	var literals, parameters []string
	names := strings.NewReplacer(`"from"`, "since", `"to"`, "until", `"window"`, "every")
	for _, name := range slices.Sorted(maps.Keys(request)) {
		argument := names.Replace(`"` + name + `" := `)
		for _, value := range request[name] {
			literals = append(literals, argument+"'"+value+"'")
			if name == "agg" || name == "group_by" {
				parameters = append(parameters, literals[len(literals)-1])
				continue
			}
			values = append(values, value)
			parameters = append(parameters, fmt.Sprint(argument, "$", len(values)))
		}
	}
	const call = "SELECT * FROM aggregate("
	return call + strings.Join(literals, ", ") + ")", call + strings.Join(parameters, ", ") + ")", values
}

// aggregated is a response of GET /aggregate, or one of its groups or windows.
type aggregated struct {
	Groups, Windows    []aggregated
	Tags, Aggregations map[string]any
	Start, End         time.Time
	Partial, Truncated bool
	Warnings           []string
}

// rows returns the rows that aggregate() must have.
func (a aggregated) rows() (rows []map[string]any) {
	for _, group := range append(a.Groups, a) {
		for _, window := range append(group.Windows, group) {
			row := maps.Clone(window.Aggregations)
			if row == nil {
				continue
			}
			for key, value := range group.Tags {
				if value == "" {
					value = nil
				}
				row[key] = value
			}
			if !window.Start.IsZero() {
				row["time"], row["window_end"], row["partial"] = window.Start, window.End, window.Partial
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// textOf returns rows with all their digits, and with times as /sql writes them.
func textOf(rows []map[string]any) string {
	for _, row := range rows {
		for name, value := range row {
			if at, is := value.(time.Time); is {
				row[name] = at.UTC().Format("2006-01-02T15:04:05.000000Z")
			}
		}
	}
	return fmt.Sprint(rows)
}

func TestAggregateTableEqualsTheAPI(t *testing.T) {
	t.Parallel()
	requests := testseed.Cases(t, 30) // for each token
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	s := start(t)
	s.write(t, 300, func(i int) string {
		return fmt.Sprintf("meter,host=%s value=%v %d", []string{"web-1", "web-2", "db-1,secret=x"}[i%3],
			float64(random.IntN(800))/8, first.Add(time.Duration(random.IntN(72*3600))*time.Second).UnixNano())
	})
	for _, token := range []string{node.Token, restrictedToken} {
		conn, withRows := s.connect(t, token), 0
		for range requests {
			rows := s.compareAggregate(t, conn, randomRequest(random))
			if token == restrictedToken && strings.Contains(textOf(rows), "db-1") {
				t.Fatalf("the restricted token reads %v", rows)
			}
			withRows += min(1, len(rows))
		}
		t.Logf("%d of %d requests have rows", withRows, requests)
		if withRows < requests/4 {
			t.Error("that is too few")
		}
	}
}

// compareAggregate sends a request to /aggregate, /sql and conn with the token of conn, and returns its rows.
func (s server) compareAggregate(t *testing.T, conn *pgx.Conn, request url.Values) []map[string]any {
	t.Helper()
	header := []string{"Authorization", "Bearer " + conn.Config().Password, "Content-Type", "text/plain"}
	literal, prepared, values := statementsOf(request)
	api, err := s.http.Do(t.Context(), http.MethodGet, "/aggregate?"+request.Encode(), "", header...)
	must(t, err)
	table, err := s.http.Do(t.Context(), http.MethodPost, "/sql", literal, header...)
	must(t, err)
	rows, _ := conn.Query(t.Context(), prepared, values...) // rows has the error
	overPort, err := pgx.CollectRows(rows, pgx.RowToMap)
	if table.Status != api.Status || (err == nil) != (api.Status == http.StatusOK) {
		t.Fatalf("%s: %d %.300s and %v, want %d %.300s", literal, table.Status, table.Body, err, api.Status, api.Body)
	}
	if api.Status != http.StatusOK {
		return nil
	}
	var want aggregated
	var overHTTP []map[string]any
	must(t, json.Unmarshal([]byte(api.Body), &want))
	must(t, json.Unmarshal([]byte(table.Body), &overHTTP))
	for name, got := range map[string]string{"HTTP": textOf(overHTTP), "the port": textOf(overPort)} {
		if got != textOf(want.rows()) {
			t.Fatalf("%s over %s:\n%.1000s, want\n%.1000s", literal, name, got, textOf(want.rows()))
		}
	}
	if want.Truncated {
		want.Warnings = append(want.Warnings, "aggregate() of meter is truncated by its limit of 1")
	}
	if got := table.Header.Values("X-RaftMetrics-Warning"); !slices.Equal(got, want.Warnings) {
		t.Fatalf("%s warns %q, want %q", literal, got, want.Warnings)
	}
	return overHTTP
}
