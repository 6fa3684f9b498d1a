package scrape

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// panels are what dashboards show of an application. A letter behind a dollar stands for a metric of that kind.
var panels = []string{
	`sum by (namespace) (rate($C[5m]))`,
	`histogram_quantile(0.95, sum by (le) (rate($H[5m])))`,
	`topk(5, $G)`,
	`sum by (node) (rate($S[5m]))`,
	`max by (pod) ($B)`,
	`sum(rate($C[5m])) / count($L)`,
	`avg($G)`,
	`rate($C[5m]) * on (namespace, pod) group_left (node) $L`,
	`sum by (pod) (increase($C[1h]))`,
	`$B`,
}

var letters = map[string]Kind{"$C": Counter, "$H": Bucket, "$G": Gauge, "$S": Seconds, "$B": Bytes, "$L": Constant}

const panelSpan = time.Hour // that a panel shows

// Panels returns the requests of an application's dashboard with so many panels, as of now.
func (s Shape) Panels(app, count int, now time.Time) (paths []string) {
	used := map[Kind]int{}
	for i := range count {
		query := panels[i%len(panels)]
		for letter, kind := range letters {
			if strings.Contains(query, letter) {
				query = strings.ReplaceAll(query, letter, s.Metric(app*s.Metrics+s.nth(kind, used[kind])))
				used[kind]++
			}
		}
		paths = append(paths, "/api/v1/query_range?"+url.Values{
			"query": {query}, "step": {strconv.Itoa(int(scrapeInterval.Seconds()))}, "nocache": {"1"},
			"start": {strconv.FormatInt(now.Add(-panelSpan).Unix(), 10)}, "end": {strconv.FormatInt(now.Unix(), 10)},
		}.Encode())
	}
	return paths
}

// nth returns the index of an application's n-th metric of a kind, wrapping around after the last one.
func (s Shape) nth(kind Kind, n int) int {
	var places []int
	for m := range s.Metrics {
		if s.kind(m) == kind {
			places = append(places, m)
		}
	}
	return places[n%len(places)]
}

// Everything returns requests over all metrics, with a title for each.
func (s Shape) Everything(now time.Time) (titles, paths []string) {
	at := strconv.FormatInt(now.Unix(), 10)
	pod := fmt.Sprintf(`{pod="%s"}`, podName(s.Apps/2, 3))
	for _, query := range []string{`count by (__name__) ({__name__=~".+"})`, `count(` + pod + `)`} {
		titles = append(titles, query)
		paths = append(paths, "/api/v1/query?"+url.Values{"query": {query}, "time": {at}, "nocache": {"1"}}.Encode())
	}
	hour := url.Values{"start": {strconv.FormatInt(now.Add(-panelSpan).Unix(), 10)}, "end": {at}}.Encode()
	titles = append(titles, "series of a pod", "names of all metrics")
	paths = append(paths, "/api/v1/series?"+hour+"&"+url.Values{"match[]": {pod}}.Encode(),
		"/api/v1/label/__name__/values?"+hour)

	end := now.Add(-s.Span() / 2)
	past := url.Values{
		"start": {strconv.FormatInt(end.Add(-panelSpan).Unix(), 10)}, "end": {strconv.FormatInt(end.Unix(), 10)},
	}.Encode()
	return append(titles, "names in a past hour", "pods in a past hour", "pods of a metric in a past hour"),
		append(paths, "/api/v1/label/__name__/values?"+past, "/api/v1/label/pod/values?"+past,
			"/api/v1/label/pod/values?"+past+"&"+url.Values{"match[]": {s.Metric(0)}}.Encode())
}

// Days returns lists of requests by day over a shape's whole span, for each metric and for one series of each, with a
// title for each list.
func (s Shape) Days(now time.Time) (titles []string, paths [][]string) {
	const day = 24 * time.Hour
	titles, paths = []string{"one metric by day", "one series by day"}, make([][]string, 2)
	for metric := range s.Apps * s.Metrics {
		name := s.Metric(metric)
		for i, query := range []string{
			fmt.Sprintf(`avg(avg_over_time(%s[1d]))`, name),
			fmt.Sprintf(`max(max_over_time(%s{pod=%q}[1d]))`, name, podName(metric/s.Metrics, metric%podsAnApp)),
		} {
			paths[i] = append(paths[i], "/api/v1/query_range?"+url.Values{
				"query": {query}, "step": {strconv.Itoa(int(day.Seconds()))}, "nocache": {"1"},
				"start": {
					strconv.FormatInt(now.Add(day-s.Span()).Unix(), 10),
				}, "end": {strconv.FormatInt(now.Unix(), 10)},
			}.Encode())
		}
	}
	return titles, paths
}
