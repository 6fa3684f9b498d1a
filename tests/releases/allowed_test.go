package releases

import (
	"strings"
)

// permitted is a difference between the last release and today's program, with the reason why it is right.
type permitted struct {
	request string // how it begins
	place   string // how it begins; the difference may follow after a space
	reason  string
}

func (d permitted) covers(request, place string) bool {
	return strings.HasPrefix(request, d.request) && strings.HasPrefix(place, d.place)
}

const heldValues = "GET /aggregate?metric=cpu_usage&agg=time_avg,integral,duration&window=1h&hold=15m"

// allowed lists all differences. Each breaks programs, so it is also in CHANGELOG.md, with a migration.
var allowed = []permitted{
	{"POST /metrics\n" + `{"metric_name":"forecast"`, "", "FUTURE_MAX is five years"},
	{"GET /metrics/forecast", "", "so that sample is missing"},
	{heldValues, "body.held_share", "without to, the range ends now"},
	{heldValues, "body.windows was", "without to, the range ends now"},
	{"GET /aggregate?metric=cpu_usage&agg=p95&approx=", "status was 200, is 400", "the parameter had no effect"},
}

const (
	bareDecimal = "DECIMAL without digits is a DOUBLE"
	noisyTies   = "the warning of ties was noise"
	rowArray    = "a row is an array, since the members of an object had no names"
	timeFormat  = "all times have the format of the API"
	equalNames  = "two generated names are equal, which Arrow does not allow"
	asDuckDB    = "fmod, concat_ws, date_part and the column of range() follow DuckDB"
)

// allowedResults lists the differences in the results of TestStatements, which CHANGELOG.md names too.
var allowedResults = []permitted{
	{httpMark + "SELECT INTERVAL '1.5' HOUR", "status was 200, is 400", "it was one hour"},
	{postgresMark + "SELECT INTERVAL '1.5' HOUR", "status was 200, is 400", "it was one hour"},
	{httpMark + "SELECT abs((3 + 4) / 2)", "body.columns[2]", bareDecimal},
	{httpMark + "SELECT abs((3 + 4) / 2)", "body.rows[0]", bareDecimal},
	{httpMark + "SELECT a::real, a::float8, a::decimal,", "body.columns[2]", bareDecimal},
	{httpMark + "SELECT a::real, a::float8, a::decimal,", "body.rows[0]", bareDecimal},
	{httpMark + "SELECT host, arg_max(value, time) AS a, last(", "body.warnings", noisyTies},
	{httpMark + "SELECT quantile_cont(value, 0.95), median(value), arg_max(", "body.warnings", noisyTies},
	{httpMark + "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY value), last(", "body.warnings", noisyTies},
	{httpMark + "DESCRIBE SELECT NULL AS x, [] AS y", "body.rows[3]", rowArray},
	{postgresMark + "DESCRIBE SELECT NULL AS x, [] AS y", "body.rows[3]", rowArray},
	{httpMark + "SELECT (1, 'a') AS r", "body.rows[0]", rowArray},
	{postgresMark + "SELECT (1, 'a') AS r", "body.rows[0]", rowArray},
	{httpMark + "SELECT list_zip([1], ['a'])", "body.rows[0]", rowArray},
	{postgresMark + "SELECT list_zip([1], ['a'])", "body.rows[0]", rowArray},
	{httpMark + "SELECT (s).upper(), s.upper()", "body.rows[0]", rowArray},
	{postgresMark + "SELECT (s).upper(), s.upper()", "body.rows[0]", rowArray},
	{httpMark + "SELECT row(a,b), [a,b]", "body.rows[0]", rowArray},
	{postgresMark + "SELECT row(a,b), [a,b]", "body.rows[0]", rowArray},
	{httpMark + "SELECT '2025-10-26T00:00:00+02:00'::TIMESTAMP_NS", "body.rows[0]", timeFormat},
	{httpMark + "SELECT {'t': min(time)} AS s", "body.rows[0]", timeFormat},
	{httpMark + "SELECT min(time)::TIMESTAMP_S AS s", "body.rows[0]", timeFormat},
	{httpMark + "SELECT histogram(date_trunc(", "body.rows[0]", timeFormat},
	{httpMark + "SELECT epoch_ms(t) AS a", "body.rows", timeFormat},
	{httpMark + "SELECT time::time with time zone", "status was 200, is 400", equalNames},
	{httpMark + "SELECT s !~~ 'a', s ~ 'a'", "status was 200, is 400", equalNames},
	{httpMark + "SELECT a::varchar, a::varchar(9)", "status was 200, is 400", equalNames},
	{httpMark + "SELECT s NOT SIMILAR TO 'a'", "status was 200, is 400", equalNames},
	{httpMark + "SELECT *, r AS whole FROM range(1) r", "body.", asDuckDB},
	{postgresMark + "SELECT *, r AS whole FROM range(1) r", "body.", asDuckDB},
	{httpMark + "SELECT round_even(45.55::DOUBLE", "body.rows[0]", asDuckDB},
	{postgresMark + "SELECT round_even(45.55::DOUBLE", "body.rows[0]", asDuckDB},
	{httpMark + "SELECT epoch_ms('infinity'::TIMESTAMP)", "body.", asDuckDB},
	{postgresMark + "SELECT epoch_ms('infinity'::TIMESTAMP)", "body.", asDuckDB},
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
