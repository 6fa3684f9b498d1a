package workload

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Request is one request and the check of its response.
type Request struct {
	Path  string
	Check func(body string) error
}

// Query has several variants, for other hosts, hours or fields, so that no system gains by caching one result. Ours and
// Theirs, for RaftMetrics and VictoriaMetrics, are equivalent variant by variant.
type Query struct {
	Name  string
	Title string
	// Narrow queries select few series. Their variants have random hosts and hours, and are so many that a run repeats
	// none. They therefore show the cost of a cold query.
	Narrow bool
	// Goal is the greatest wanted ratio of our time to theirs.
	Goal         float64
	Ours, Theirs []Request
}

const (
	variants = 8
	// narrowVariants is more than a run uses.
	narrowVariants = 1000
	fieldsAsked    = 4 // of queries over one field of all hosts
	fieldsAtOnce   = 5
	hostsAtOnce    = 8
	top            = 5
	bound          = 90
	percentileOne  = 95
	percentileTwo  = 99
	// windowEarly turns the peer's windows, which are open at the start and closed at the end, into ours.
	windowEarly = time.Millisecond
	// sketchError is what the peer's histograms, of 18 buckets a power of ten, may be off.
	sketchError = 0.14
)

// Queries returns the eight queries. The peer's bypass its result cache.
func (s Shape) Queries() []Query {
	random := rand.New(rand.NewPCG(s.Seed, narrowVariants))
	series := random.Perm(s.Hosts * len(Fields))
	one := func(v int) (field, host int) {
		n := series[v%len(series)]
		return n % len(Fields), n / len(Fields)
	}
	var truths [fieldsAsked]*truth
	for field := range truths {
		truths[field] = s.truth(field)
	}
	all := func(v int) (*truth, int) { return truths[v%fieldsAsked], v % fieldsAsked }
	return []Query{
		narrow("Q1", "latest value of one series", func(v int) (Request, Request) { return s.latest(one(v)) }),
		narrow("Q2", "avg, min, max, count of one series", func(v int) (Request, Request) { return s.whole(one(v)) }),
		wide("Q3", "one metric, all hosts, avg by 1 h", 0.25, func(v int) (Request, Request) {
			return s.hourly(all(v))
		}),
		wide("Q4", "the same by host", 0.25, func(v int) (Request, Request) { return s.hourlyByHost(all(v)) }),
		narrow("Q5", "max of 5 metrics, 8 hosts, by 1 min in 1 h", func(int) (Request, Request) {
			fields, hosts := random.Perm(len(Fields))[:fieldsAtOnce], random.Perm(s.Hosts)[:min(hostsAtOnce, s.Hosts)]
			return s.minutes(fields, hosts, random.IntN(max(1, s.Times/samplesAnHour)))
		}),
		wide("Q6", "top 5 hosts by max", 0.25, func(v int) (Request, Request) { return s.top(all(v)) }),
		wide("Q7", "p95 and p99 of one metric, exact (peer: approximate)", 0.75, func(v int) (Request, Request) {
			return s.percentiles(all(v))
		}),
		wide("Q8", "count of one metric's values over 90", 1, func(v int) (Request, Request) { return s.over(all(v)) }),
	}
}

func narrow(name, title string, build func(variant int) (ours, theirs Request)) Query {
	q := Query{Name: name, Title: title, Goal: 1, Narrow: true}
	q.add(narrowVariants, build)
	return q
}

func wide(name, title string, goal float64, build func(variant int) (ours, theirs Request)) Query {
	q := Query{Name: name, Title: title, Goal: goal}
	q.add(variants, build)
	return q
}

func (q *Query) add(count int, build func(variant int) (ours, theirs Request)) {
	for v := range count {
		ours, theirs := build(v)
		q.Ours, q.Theirs = append(q.Ours, ours), append(q.Theirs, theirs)
	}
}

// compare returns a check of a response that read parses.
func compare(want response, read func(string) (response, error)) func(string) error {
	return func(body string) error {
		got, err := read(body)
		if err != nil {
			return err
		}
		return want.check(got)
	}
}

// compareLater is like compare but computes the expected result on demand, since few of the many variants are used.
func compareLater(want func() response, read func(string) (response, error)) func(string) error {
	return func(body string) error { return compare(want(), read)(body) }
}

// aggregatePath returns the path of a RaftMetrics query, from name and value pairs.
func aggregatePath(pairs ...string) string {
	var b strings.Builder
	separator := "/aggregate?"
	for i := 0; i+1 < len(pairs); i += 2 {
		b.WriteString(separator + url.QueryEscape(pairs[i]) + "=" + url.QueryEscape(pairs[i+1]))
		separator = "&"
	}
	return b.String()
}

// instant returns a query for the peer at the last sample. $all in the expression stands for a range that holds all
// samples, allowing for the peer's ranges being open at the start.
func (s Shape) instant(expression string) string {
	span := fmt.Sprintf("%ds", s.Times*int(Interval.Seconds()))
	return fmt.Sprintf("/api/v1/query?query=%s&time=%d&nocache=1",
		url.QueryEscape(strings.ReplaceAll(expression, "$all", span)), s.End().Unix())
}

// ranged returns a query for the peer by windows from first on, the last of which holds the sample at last.
func ranged(expression string, first, last time.Time, step time.Duration) string {
	end := last.Truncate(step).Add(step)
	return fmt.Sprintf("/api/v1/query_range?query=%s&start=%.3f&end=%.3f&step=%d&nocache=1",
		url.QueryEscape(expression),
		seconds(first.Add(step-windowEarly)), seconds(end.Add(-windowEarly)), int(step.Seconds()))
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1e3 }

func (s Shape) latest(field, host int) (ours, theirs Request) {
	want := func(start int64) func() response {
		return func() response {
			values := s.values(host, field)
			return response{{start: start, name: "last"}: number(values[len(values)-1])}
		}
	}
	ours = Request{
		fmt.Sprintf("/metrics/%s?tag.host=%s", MetricName(field), HostName(host)),
		compareLater(want(s.End().Unix()), readLatest),
	}
	theirs = Request{
		s.instant(fmt.Sprintf(`%s{host=%q}`, MetricName(field), HostName(host))),
		compareLater(want(0), conversion{name: "last"}.read),
	}
	return ours, theirs
}

func (s Shape) whole(field, host int) (ours, theirs Request) {
	want := func() response {
		d := digestOf(s.values(host, field))
		return response{
			{name: "avg"}: d.average(), {name: "min"}: number(d.least), {name: "max"}: number(d.greatest),
			{name: "count"}: float64(d.count),
		}
	}
	ours = Request{
		aggregatePath("metric", MetricName(field), "tag.host", HostName(host)), compareLater(want, readAggregate),
	}
	theirs = Request{
		s.instant(
			fmt.Sprintf(
				`aggr_over_time(("avg_over_time","min_over_time","max_over_time","count_over_time"),%s{host=%q}[$all])`,
				MetricName(field), HostName(host),
			),
		),
		compareLater(want, conversion{names: "rollup"}.read),
	}
	return ours, theirs
}

// hourly queries the peer for the average of the hosts' averages, the cheapest form. That is the average of all
// samples, because every host has equally many in every hour.
func (s Shape) hourly(t *truth, field int) (ours, theirs Request) {
	want := response{}
	for i := range t.hours[0] {
		want[cell{start: Begin.Add(time.Duration(i) * time.Hour).Unix(), name: "avg"}] = t.hour(i).average()
	}
	ours = Request{
		aggregatePath("metric", MetricName(field), "window", "1h", "agg", "avg"), compare(want, readAggregate),
	}
	theirs = Request{
		ranged(fmt.Sprintf(`avg(avg_over_time(%s[1h]))`, MetricName(field)), Begin, s.End(), time.Hour),
		compare(want, conversion{name: "avg", step: time.Hour}.read),
	}
	return ours, theirs
}

func (s Shape) hourlyByHost(t *truth, field int) (ours, theirs Request) {
	want := response{}
	for host, hours := range t.hours {
		for i, d := range hours {
			want[cell{HostName(host), Begin.Add(time.Duration(i) * time.Hour).Unix(), "avg"}] = d.average()
		}
	}
	ours = Request{aggregatePath("metric", MetricName(field), "window", "1h", "agg", "avg", "group_by",
		"host"), compare(want, readAggregate)}
	theirs = Request{
		ranged(fmt.Sprintf(`avg(avg_over_time(%s[1h])) by (host)`, MetricName(field)), Begin, s.End(), time.Hour),
		compare(want, conversion{group: "host", name: "avg", step: time.Hour}.read),
	}
	return ours, theirs
}

// minutes queries a whole hour, or as much of the first as exists.
func (s Shape) minutes(fields, hosts []int, hour int) (ours, theirs Request) {
	first := hour * samplesAnHour
	after := min(first+samplesAnHour, s.Times)
	from, to := at(first), at(after-1)
	pairs, metrics, names := []string{}, []string{}, []string{}
	for _, field := range fields {
		metrics = append(metrics, MetricName(field))
		pairs = append(pairs, "metric", MetricName(field))
	}
	for _, host := range hosts {
		names = append(names, HostName(host))
		pairs = append(pairs, "tag.host", HostName(host))
	}
	want := func() response {
		all := response{}
		for _, field := range fields {
			for _, host := range hosts {
				for k, v := range s.values(host, field)[first:after] {
					place := cell{MetricName(field), at(first + k).Truncate(time.Minute).Unix(), "max"}
					all[place] = math.Max(all[place], number(v))
				}
			}
		}
		return all
	}
	pairs = append(pairs, "window", "1m", "agg", "max", "from", from.Format(time.RFC3339), "to",
		to.Format(time.RFC3339))
	expression := fmt.Sprintf(`max(max_over_time({__name__=~%q,host=~%q}[1m])) by (__name__)`,
		strings.Join(metrics, "|"), strings.Join(names, "|"))
	return Request{aggregatePath(pairs...), compareLater(want, readAggregate)},
		Request{ranged(expression, from, to, time.Minute), compareLater(want,
			conversion{group: "__name__", name: "max", step: time.Minute}.read)}
}

// top checks by the values, for hosts may have the same.
func (s Shape) top(t *truth, field int) (ours, theirs Request) {
	check := func(read func(string) (response, error)) func(string) error {
		return func(body string) error {
			got, err := read(body)
			if err != nil {
				return err
			}
			return t.checkTop(got)
		}
	}
	ours = Request{aggregatePath("metric", MetricName(field), "group_by", "host", "agg", "max", "top",
		strconv.Itoa(top)), check(readAggregate)}
	theirs = Request{
		s.instant(fmt.Sprintf(`topk(%d,max_over_time(%s[$all]))`, top, MetricName(field))),
		check(conversion{group: "host", name: "max"}.read),
	}
	return ours, theirs
}

// checkTop checks the number of hosts, the value of each, and that no other host has a greater one.
func (t *truth) checkTop(got response) error {
	want := t.greatest(top)
	if len(got) != len(want) {
		return fmt.Errorf("%d hosts in the result, want %d", len(got), len(want))
	}
	for host, d := range t.hosts {
		v, is := got[cell{group: HostName(host), name: "max"}]
		if is && v != number(d.greatest) {
			return fmt.Errorf("the maximum of %s is %v, want %v", HostName(host), v, number(d.greatest))
		}
		if is {
			delete(got, cell{group: HostName(host), name: "max"})
		} else if number(d.greatest) > want[len(want)-1] {
			return fmt.Errorf("%s with the maximum %v is missing", HostName(host), number(d.greatest))
		}
	}
	if len(got) > 0 {
		return fmt.Errorf("%v is not among the hosts", got)
	}
	return nil
}

func (s Shape) percentiles(t *truth, field int) (ours, theirs Request) {
	one, two := fmt.Sprintf("p%d", percentileOne), fmt.Sprintf("p%d", percentileTwo)
	want := response{{name: one}: t.percentile(percentileOne), {name: two}: t.percentile(percentileTwo)}
	ours = Request{aggregatePath("metric", MetricName(field), "agg", one+","+two), compare(want, readAggregate)}
	expression := fmt.Sprintf(`histogram_quantiles("phi",0.%d,0.%d,sum(histogram_over_time(%s[$all])) by (vmrange))`,
		percentileOne, percentileTwo, MetricName(field))
	theirs = Request{s.instant(expression), func(body string) error {
		got, err := conversion{names: "phi"}.read(body)
		if err != nil {
			return err
		}
		for phi, name := range map[string]string{
			fmt.Sprintf("0.%d", percentileOne): one, fmt.Sprintf("0.%d", percentileTwo): two,
		} {
			g, is := got[cell{name: phi}]
			if w := want[cell{name: name}]; !is || math.Abs(g-w) > sketchError*w {
				return fmt.Errorf("%s is %v, want about %v", name, g, w)
			}
		}
		return nil
	}}
	return ours, theirs
}

func (s Shape) over(t *truth, field int) (ours, theirs Request) {
	want := response{{name: "count"}: float64(t.above(bound * 100))}
	ours = Request{aggregatePath("metric", MetricName(field), "where", fmt.Sprintf("value>%d", bound), "agg",
		"count"), compare(want, readAggregate)}
	theirs = Request{
		s.instant(fmt.Sprintf(`sum(count_gt_over_time(%s[$all],%d))`, MetricName(field), bound)),
		compare(want, conversion{name: "count"}.read),
	}
	return ours, theirs
}
