package releases

import (
	"slices"
	"strings"
)

// permitted is a difference between a release and today's program, with the reason why it is right.
type permitted struct {
	release string
	request string // how it begins
	place   string // how it begins; the difference may follow after a space
	reason  string
}

func (d permitted) covers(release, request, place string) bool {
	return d.release == release && strings.HasPrefix(request, d.request) && strings.HasPrefix(place, d.place)
}

// listsDeltas is the difference in the list of metrics that d_total makes, and no other.
const listsDeltas = `body.metrics was ` +
	`["cpu_cores","cpu_up","cpu_usage","cpu_user","memory usage/%","orders","queue_length","remote_written","zipped"]` +
	`, is ["cpu_cores","cpu_up","cpu_usage","cpu_user","d_total","memory usage/%","orders","queue_length",` +
	`"remote_written","zipped"]`

// allowed lists all differences. Each breaks programs, so it is also in CHANGELOG.md, with a migration.
var allowed = slices.Concat(ratesOfWholeWindows(), textsOfPlans(), farFuture(), heldValuesUpToNow(), []permitted{
	{
		"301cb36",
		"GET /aggregate?metric=cpu_usage&agg=p95&approx=1",
		"body.approximate.relative_error",
		"quantiles are exact now",
	},
	{"301cb36", "GET /metrics/unit_of_lines", "body.timestamp", "seconds without precision= were taken for " +
		"nanoseconds, which is a time in 1970"},
	{"301cb36", "$ --help", "body.", "the program has commands now; the options of the server are in serve --help"},
	{"03c388b", "POST /api/v1/otlp/v1/metrics", "body.partialSuccess", "deltas are stored, not rejected"},
	{"03c388b", "$ ls", listsDeltas, "so their metric is listed"},
	{"078e8c6", "POST /api/v1/otlp/v1/metrics", "body.partialSuccess", "deltas are stored, not rejected"},
	{"078e8c6", "$ ls", listsDeltas, "so their metric is listed"},
	{"b49fa00", "postgres> SELECT time::date AS day, time::text", "body.rows[0][1]", "a timestamptz has its offset"},
})

// allowedResults lists the differences in the results of TestStatements, which CHANGELOG.md names too.
var allowedResults = func() (list []permitted) {
	for _, d := range []struct{ statement, overHTTP, onThePort, reason string }{
		{"SELECT local_time('2027-01-01 05:30'", "body.rows", "body.rows", "Manitoba and Cuba have kept summer time"},
		{"SELECT stddev(value) AS a, var_pop", "body.rows", "body.rows[0][2]", "the last digits of corr"},
		{"SELECT stddev(value) AS a, var_pop", "body.rows", "body.rows[0][3]", "and of regr_slope"},
		{"SELECT approx_count_distinct(value)", "body.rows", "body.rows[0][0]", "it is an approximation"},
		{"SUMMARIZE cpu", "body.rows[1]", "body.rows[1][4]", "so is approx_unique"},
		{"SUMMARIZE cpu", "body.rows[2]", "body.rows[2][4]", "so is approx_unique"},
	} {
		list = append(list, permitted{"de795123", httpMark + d.statement, d.overHTTP, d.reason},
			permitted{"de795123", postgresMark + d.statement, d.onThePort, d.reason})
	}
	const (
		double = "DECIMAL without digits is a DOUBLE"
		ties   = "the warning of ties was noise"
	)
	for _, release := range []string{"de795123", "695281ac"} {
		for _, d := range []struct{ request, place, reason string }{
			{httpMark + "SELECT INTERVAL '1.5' HOUR", "status was 200, is 400", "it was one hour"},
			{postgresMark + "SELECT INTERVAL '1.5' HOUR", "status was 200, is 400", "it was one hour"},
			{httpMark + "SELECT abs((3 + 4) / 2)", "body.columns[2]", double},
			{httpMark + "SELECT abs((3 + 4) / 2)", "body.rows[0]", double},
			{httpMark + "SELECT a::real, a::float8, a::decimal,", "body.columns[2]", double},
			{httpMark + "SELECT a::real, a::float8, a::decimal,", "body.rows[0]", double},
			{httpMark + "SELECT host, arg_max(value, time) AS a, last(", "body.warnings", ties},
			{httpMark + "SELECT quantile_cont(value, 0.95), median(value), arg_max(", "body.warnings", ties},
			{httpMark + "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY value), last(", "body.warnings", ties},
		} {
			list = append(list, permitted{release, d.request, d.place, d.reason})
		}
	}
	return list
}()

// heldValuesUpToNow returns the releases in which a time-weighted range without an end stopped at its last sample.
func heldValuesUpToNow() (list []permitted) {
	for release := range strings.FieldsSeq("a1cfe700 e503ac19 de795123 695281ac") {
		for _, place := range []string{"body.held_share", "body.windows was"} {
			list = append(list, permitted{
				release, "GET /aggregate?metric=cpu_usage&agg=time_avg,integral,duration&window=1h&hold=15m", place,
				"without to, the range ends now",
			})
		}
	}
	return list
}

// textsOfPlans returns the releases whose EXPLAIN had DuckDB's earlier layout.
func textsOfPlans() (list []permitted) {
	for release := range strings.FieldsSeq("5060d31 b49fa00 135d3516 cb5d82e3 34d7c841 a1cfe700 e503ac19 de795123") {
		list = append(list, permitted{
			release,
			"POST /sql\nEXPLAIN SELECT max(value)",
			"body[1].explain_value",
			"the text of a plan is for people",
		})
	}
	return list
}

// farFuture returns the releases that stored a sample of the year 2199 by default.
func farFuture() (list []permitted) {
	const releases = "301cb36 078e8c6 5060d31 b49fa00 135d3516 cb5d82e3 34d7c841 a1cfe700 e503ac19 de795123 695281ac"
	for release := range strings.FieldsSeq(releases) {
		list = append(list,
			permitted{release, "POST /metrics\n" + `{"metric_name":"forecast"`, "", "FUTURE_MAX is five years"},
			permitted{release, "GET /metrics/forecast", "", "so that sample is missing"})
	}
	return list
}

// ratesOfWholeWindows returns the corrected rate of the releases that divided by a window's whole width.
func ratesOfWholeWindows() (list []permitted) {
	for release := range strings.FieldsSeq("301cb36 03c388b 078e8c6 5060d31 b49fa00 135d3516 cb5d82e3 34d7c841") {
		list = append(list, permitted{
			release, "GET /aggregate?metric=cpu_usage&agg=increase,rate,delta&window=1h",
			"body.windows[0].aggregations.rate was 0.012555555555555556, is 0.025111111111111112",
			"the samples begin in the middle of the window",
		})
	}
	return list
}

// corrected lists the wrong results that a release returned for its stored data, with the right ones, by release
// and request.
var corrected = map[string][]string{
	// 5060d31 read deltas as totals. Their increase is their sum.
	"5060d31 GET /aggregate?window=1s&group_by=host&agg=count,sum,min,max,first,last,increase&metric=visits_total": {
		"body.groups[0].windows[0].aggregations.increase was 0, is 3",
		"body.groups[0].windows[1].aggregations.increase was 1, is 4",
		"body.groups[0].windows[3].aggregations.increase was 1, is 4",
		"body.groups[0].windows[5].aggregations.increase was 1, is 4",
	},
}

// isCorrectedInAll reports whether a difference in the responses for stored data is right, whatever the release.
func isCorrectedInAll(request, difference string) bool {
	isHistogram := strings.HasPrefix(request, "GET /aggregate?") &&
		strings.HasSuffix(request, "metric=duration_seconds")
	if isHistogram { // They were counted as empty.
		return strings.HasPrefix(difference, `status was 200, is 422 {"error":{"code":"native_histograms"`)
	}
	return difference == `body.infos was ["PromQL info: metric \"visits_total\" is the sum of its stored deltas, which `+
		`falls when old ones expire; use rate or increase before you record or federate it"], is gone`
}
