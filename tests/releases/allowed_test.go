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

// allowed lists all differences. Each breaks programs, so it is also in CHANGELOG.md, with a migration.
var allowed = []permitted{}

const (
	untypedNull    = "an untyped NULL is no INTEGER"
	ambiguousTilde = "~ now matches any part of a string, which would change the result without an anchor"
)

// allowedResults lists the differences in the results of TestStatements, which CHANGELOG.md names too.
var allowedResults = []permitted{
	{httpMark + "SELECT greatest(1, NULL) AS a", "body.columns[3]", untypedNull},
	{httpMark + "DESCRIBE SELECT NULL AS x", "body.rows", untypedNull},
	{postgresMark + "DESCRIBE SELECT NULL AS x", "body.rows", untypedNull},
	{httpMark + "SELECT concat('a', NULL) AS a", "body.columns", untypedNull},
	{postgresMark + "SELECT concat('a', NULL) AS a", "body.columns", untypedNull},
	{httpMark + "SELECT 1, 'a', 1.5, NULL", "body.columns[3]", untypedNull},
	{postgresMark + "SELECT 1, 'a', 1.5, NULL", "body.columns[3]", untypedNull},
	{httpMark + "SELECT list_zip([1], ['a']) AS z", "body.columns[1]", untypedNull},
	{httpMark + "SELECT INTERVAL 1 HOUR, INTERVAL '1' DAY", "body.columns[9]", untypedNull},
	{postgresMark + "SELECT INTERVAL 1 HOUR, INTERVAL '1' DAY", "body.columns[9]", untypedNull},
	{httpMark + "SELECT row(a,b), [a,b], []", "body.columns[2]", untypedNull},
	{httpMark + "SELECT count(*) AS n FROM cpu WHERE host ~ 'web-1'", "status was 200, is 400", ambiguousTilde},
	{httpMark + "SELECT count(*) AS n FROM cpu WHERE host !~ 'web'", "status was 200, is 400", ambiguousTilde},
	{httpMark + "SELECT s ~* 'a', s !~* 'a'", "status was 200, is 400", ambiguousTilde},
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
		strings.HasSuffix(request, "metric="+histogramMetric)
	if isHistogram { // They were counted as empty.
		return strings.HasPrefix(difference, `status was 200, is 422 {"error":{"code":"native_histograms"`)
	}
	return difference == `body.infos was ["PromQL info: metric \"visits_total\" is the sum of its stored deltas, which `+
		`falls when old ones expire; use rate or increase before you record or federate it"], is gone`
}
