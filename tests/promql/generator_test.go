package promql

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// random makes samples and queries.
type random struct {
	*rand.Rand
	// anyOrder makes only queries whose results do not depend on the order of series, which differs between stores.
	anyOrder bool
}

var randomMetrics = []string{"level", "requests_total", "odd"}

// fill writes some hours of samples. Counters reset, series go stale and return, and "odd" has infinities and NaNs.
func (r random) fill(t *testing.T, to storage.AppenderV2) {
	t.Helper()
	for _, name := range randomMetrics {
		for i := range 12 {
			ls := labels.FromStrings("__name__", name, "host", fmt.Sprint("h", i), "dc", fmt.Sprint("d", i%3), "rack",
				strconv.Itoa(i%2))
			if i%5 == 0 {
				ls = labels.FromStrings("__name__", name, "host", fmt.Sprint("h", i))
			}
			if i == 7 && name != "requests_total" {
				ls = labels.NewBuilder(ls).Set("__type__", "gauge").Labels()
			}
			r.series(t, to, ls, name)
		}
	}
	for host := range 3 {
		r.buckets(t, to, fmt.Sprint("h", host))
		r.histograms(t, to, fmt.Sprint("h", host))
	}
	// equal to another but for its unit
	r.series(t, to, labels.FromStrings("__name__", "level", "host", "h0", "__unit__", "m"), "level")
	if err := to.Commit(); err != nil {
		t.Fatal(err)
	}
}

// histograms writes a native histogram with gaps and resets.
func (r random) histograms(t *testing.T, to storage.AppenderV2, host string) {
	t.Helper()
	var low, high int64
	for at := r.Int64N(hour / 2); at < 4*hour; at += 60_000 {
		switch r.IntN(60) {
		case 0:
			at += hour / 3
		case 1:
			low, high = 0, 0
		}
		low, high = low+1+r.Int64N(5), high+1+r.Int64N(5)
		h := &histogram.Histogram{
			Count: uint64(low + high), Sum: float64(low + 2*high),
			PositiveSpans: []histogram.Span{{Length: 2}}, PositiveBuckets: []int64{low, high - low},
		}
		series := labels.FromStrings("__name__", "sizes", "host", host)
		if _, err := to.Append(0, series, 0, at, 0, h, nil, storage.AppendV2Options{}); err != nil {
			t.Fatal(err)
		}
	}
}

// buckets writes a classic histogram with gaps.
func (r random) buckets(t *testing.T, to storage.AppenderV2, host string) {
	t.Helper()
	bounds := []string{"0.1", "0.25", "1", "10", "+Inf"}
	counts := make([]float64, len(bounds))
	for at := r.Int64N(hour / 2); at < 4*hour; at += 30_000 {
		if r.IntN(100) == 0 {
			at += hour / 3
		}
		added := 0.0
		for i, le := range bounds {
			added += float64(r.IntN(5))
			counts[i] += added
			if _, err := to.Append(0, labels.FromStrings("__name__", "waits_bucket", "host", host, "le", le), 0, at,
				counts[i], nil, nil, storage.AppendV2Options{}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func (r random) series(t *testing.T, to storage.AppenderV2, ls labels.Labels, name string) {
	t.Helper()
	interval := []int64{5000, 15_000, 60_000, 7001}[r.IntN(4)]
	value := 0.0
	for at := r.Int64N(hour / 2); at < 4*hour; at += interval {
		switch {
		case name == "requests_total" && r.IntN(60) > 0:
			value += float64(r.IntN(1000)) / 8
		case name == "requests_total":
			value = float64(r.IntN(3))
		default:
			value = math.Round(r.NormFloat64()*1000) / 100
		}
		v := value
		switch r.IntN(200) {
		case 0:
			v = metric.StaleMarker
		case 1:
			at += r.Int64N(hour / 3)
		case 2:
			at += r.Int64N(interval)
		case 3:
			if name == "odd" {
				v = []float64{math.NaN(), math.Inf(1), math.Inf(-1)}[r.IntN(3)]
			}
		}
		if _, err := to.Append(0, ls, 0, at, v, nil, nil, storage.AppendV2Options{}); err != nil {
			t.Fatal(err)
		}
	}
}

func (r random) one(of ...string) string { return of[r.IntN(len(of))] }

func (r random) query() adapter.Query {
	text := r.aggregation()
	switch r.IntN(18) {
	case 0:
		text += " " + r.one("+", "/", "* on (dc) group_left", "and", "or", "> bool") + " " + r.aggregation()
	case 1:
		text = "min(topk(2, " + text + "))" // Which of equal counts topk keeps depends on the order of series.
	case 2:
		text = "-(" + text + ") * 100"
	case 3:
		text = r.one("absent", "abs", "timestamp", "scalar", "sum", "count") + "(" + text + ")"
	case 5, 6:
		text = r.arithmetic(2)
	case 7:
		text = r.top()
	case 8:
		text = r.quantile()
	case 4, 9:
		text = r.subquery(text)
	case 10:
		text = r.others()
	case 11, 12:
		text = r.relabeled(r.one(text, text, r.arithmetic(1), r.top()))
	case 13, 14:
		text = r.regrouped()
	}
	q := adapter.Query{
		Text: text, Start: time.UnixMilli(r.Int64N(4 * hour)), Lookback: time.Duration(r.IntN(3)) * 4 * time.Minute,
	}
	q.End = q.Start
	if r.IntN(4) > 0 {
		q.Step = time.Duration(1+r.IntN(20*60)) * time.Second
		if r.IntN(10) == 0 {
			q.Step += 6 * time.Hour // from here on rollups are read
		}
		q.End = q.Start.Add(time.Duration(r.IntN(200))*q.Step + time.Duration(r.IntN(2))*time.Second/2)
	}
	// A subquery is evaluated at each of its own steps, also in the weeks after the last sample.
	if span := 13 * time.Hour; subqueryRange.MatchString(text) && q.End.Sub(q.Start) > span {
		q.End = q.Start.Add(span)
	}
	return q
}

var subqueryRange = regexp.MustCompile(`\[\w+:\w*\]`)

// relabeled returns an expression with other labels, also from and to the name that a function may have dropped.
func (r random) relabeled(of string) string {
	to, from := r.one("node", "node", "host", "__name__"), r.one("host", "dc", "__name__", "__type__")
	return r.one(
		fmt.Sprintf(`label_replace(%s, %q, "x$1", %q, "(.*)")`, of, to, from),
		fmt.Sprintf(`label_join(%s, %q, "_", %q, "host")`, of, to, from),
	)
}

// regrouped returns an aggregation of what is no selector or range function.
func (r random) regrouped() string {
	op, of := r.one("min", "max", "count"), r.one(r.arithmetic(2), r.aggregation(), r.quantile())
	if r.IntN(2) == 0 { // These have no negative values, whose sum could cancel out and show its rounding.
		op = r.one("sum", "avg")
		of = r.one("8 * rate(requests_total[5m])", "max by (host, dc, __name__) (requests_total)", "1 / requests_total",
			"topk(99, requests_total)", "count by (dc, rack, __type__) (level)", "requests_total / requests_total",
			"requests_total * on (dc) group_left () topk by (dc) (1, count by (dc) (level))")
	}
	return fmt.Sprintf("%s %s (%s)", op, r.grouping(), of)
}

func (r random) grouping() string {
	return r.one("", "by (dc)", "by (host)", "by (rack, dc)", "without (host)", "without (dc, rack)", "by ()",
		"without ()", "by (nothing)", "by (__name__, dc)", "by (__type__, __unit__)", "by (dc, dc)")
}

// unordered returns a topk or bottomk, or what does not depend on which of equal values it keeps.
func (r random) unordered(top string) string {
	if r.anyOrder {
		return r.one("count", "min", "max") + "(" + top + ")"
	}
	return top
}

// subquery returns a function of a subquery of an expression, or of several in each other.
func (r random) subquery(of string) string {
	f := r.one("max_over_time", "min_over_time", "count_over_time", "last_over_time", "absent_over_time",
		"present_over_time")
	after := r.one("", "", "", " offset 7m", " offset -90s", " @ 7200", " @ start()")
	text := fmt.Sprintf("%s((%s)[%s]%s)", f, of, r.one("10m:1m", "1h:7m", "3m:", "20s:5m", "61m:45s"), after)
	if r.IntN(5) == 0 {
		return fmt.Sprintf("max_over_time(%s[30m:10m])", text)
	}
	return text
}

// others returns a query of native histograms, or of several metrics.
func (r random) others() string {
	several := r.one(`{__name__=~".+"}`, `{host="h2"}`, `{__name__=~"level|requests_total"}`,
		`{dc="d1",__name__!="odd"}`, `{dc="none"}`)
	if r.IntN(3) == 0 {
		several = "last_over_time(" + several + "[20m])"
	}
	return r.one(
		"sizes", "sum(rate(sizes[5m]))", "histogram_quantile(0.9, increase(sizes[1h]))",
		"timestamp(sizes)", "resets(sizes[7m])",
		"rate(sizes[10m:1m])", "rate(level[10m:1m])", "timestamp(level)", "level > 0",
		`count_values("v", round(level, 10))`,
		"count by (__name__) ("+several+")", "max by (__name__, dc) ("+several+")", "count("+several+")",
		"min without (host) ("+several+")",
	)
}

// arithmetic returns operators, so many deep at most. Sums may differ in their last bits, which a difference would
// show: so there are none.
func (r random) arithmetic(depth int) string {
	side := func() string {
		if depth > 1 && r.IntN(4) == 0 {
			return "(" + r.arithmetic(depth-1) + ")"
		}
		of := r.one(randomMetrics...) + r.one("", "", `{dc="d1"}`, `{host="h3"}`, `{host=~"h[1-3]"}`)
		return fmt.Sprintf(r.one("%s", "%s", "%s offset 7m", "count_over_time(%s[5m])", "max by (dc) (%s)",
			"min without (rack) (%s)", "count(%s)", "abs(%s)"), of)
	}
	op := r.one("+", "-", "*", "/", "%", "^", "atan2")
	if r.IntN(4) == 0 {
		op = r.one("==", "!=", ">", ">=", "<", "<=") + r.one(" bool", " bool", "")
	}
	switch r.IntN(6) {
	case 0:
		return side() + " " + op + " " + r.one("0", "2.5", "NaN", "time()")
	case 1:
		return r.one("0", "2.5") + " " + op + " " + side()
	}
	matching := r.one("", "", "on (host)", "on (host, __name__)", "on ()", "ignoring (rack)", "ignoring (rack, dc)",
		"on (dc) group_left", "on () group_right (dc)",
		"on (host) group_left (rack, none)", "ignoring (host, rack) group_right (rack)",
		"on (host) group_left (__name__)")
	if strings.HasSuffix(matching, "group_left") {
		matching += " ()"
	}
	return side() + " " + op + " " + matching + " " + side()
}

// top returns a topk or bottomk, also of equal values and NaNs.
func (r random) top() string {
	of := r.one("level", "odd", "requests_total", "count_over_time(level[1m])", "max by (host, dc) (level)")
	around := r.one("%s", "%s", "%s * 2", "count(%s)")
	if r.IntN(3) == 0 { // The engine has these series in any order, so it keeps any of equal ones.
		of, around = r.one("level % 2 * 0", "(level % 3) ^ 0.5", "topk(9, level)"), r.one("count(%s)", "min(%s)")
	}
	// The function makes two series of level equal, and the engine merges those in a map, which shuffles all series.
	if strings.HasPrefix(of, "count_over_time") && strings.HasPrefix(around, "%s") {
		around = "min(" + around + ")"
	}
	grouping := r.one("", "", "by (dc)", "by (rack, dc)", "without (host)", "by (__name__)", "without ()")
	text := fmt.Sprintf("%s %s (%s, %s)", r.one("topk", "bottomk"), grouping,
		r.one("1", "2", "3", "5", "2.5", "0", "100", "NaN", "(4)", "time() % 3"), of)
	return fmt.Sprintf(around, r.unordered(text))
}

// quantile returns a histogram_quantile, also of buckets that are missing, fall or have no bounds.
func (r random) quantile() string {
	of := r.one("waits_bucket", "rate(waits_bucket[5m])", "max by (le) (waits_bucket)",
		"max by (le, host) (increase(waits_bucket[9m]))", "level", "1 / waits_bucket",
		`waits_bucket{le!="+Inf"}`, `waits_bucket{host="h1"} * 0`, "topk(99, waits_bucket)")
	return fmt.Sprintf(r.one("histogram_quantile(%s, %s)", "histogram_quantile(%s, %s) * 1000"),
		r.one("0", "0.5", "0.9", "0.99", "1", "2", "NaN"), of)
}

// aggregation returns a random one, or only what it would be of.
func (r random) aggregation() string {
	selector := r.one(randomMetrics...) + r.one("", "", `{dc="d1"}`, `{host=~"h[1-4]"}`, `{rack!=""}`, `{rack=""}`,
		`{dc="none"}`)
	after := r.one("", "", "", "", "", "", " offset 7m", " offset -3m", " @ 7200", " @ end()")
	of := selector + after
	if r.IntN(4) > 0 {
		call := r.one(
			"rate(%s)", "increase(%s)", "delta(%s)", "irate(%s)", "idelta(%s)", "changes(%s)", "resets(%s)",
			"deriv(%s)",
			"sum_over_time(%s)", "avg_over_time(%s)", "min_over_time(%s)", "max_over_time(%s)", "count_over_time(%s)",
			"last_over_time(%s)", "present_over_time(%s)", "stddev_over_time(%s)", "stdvar_over_time(%s)",
			"predict_linear(%s, 600)",
			"quantile_over_time("+r.one("0", "0.5", "0.95", "1", "1.5")+", %s)",
		)
		of = fmt.Sprintf(call, selector+"["+r.one("20s", "1m", "5m", "1h", "100m", "3m1s500ms", "6h")+"]"+after)
	}
	if r.IntN(6) == 0 {
		return of
	}
	op := r.one("sum", "avg", "min", "max", "count", "stddev")
	return strings.TrimSpace(fmt.Sprintf("%s %s (%s)", op, r.grouping(), of))
}
