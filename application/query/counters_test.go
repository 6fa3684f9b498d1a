package query_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var shareTime = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// The shares of a request.
const (
	byTag   = "agg=share&where=status=500"
	byValue = "agg=share&where=value>1"
	ofCount = "agg=share_of_count&group_by=status"
	ofSum   = "agg=share_of_sum&group_by=status"
)

// sampled describes the samples of a series, of which the last is at shareTime.
type sampled struct {
	count int
	gap   func() time.Duration
	value func(i int) float64
}

func every(interval time.Duration) func() time.Duration {
	return func() time.Duration { return interval }
}

func rising(i int) float64 { return float64(1000 + 7*i) }

func flat(int) float64 { return 9.99 }

type shareStore struct {
	*pagedStore
	t *testing.T
}

func newShareStore(t *testing.T) shareStore {
	t.Helper()
	s := newPagedStore(t, poolBytes)
	s.Service = s.Decoding(payload.MetadataDecoder{})
	return shareStore{s, t}
}

var unquotedValue = regexp.MustCompile(`=(\w+)`)

func (s shareStore) write(key string, how sampled) {
	s.t.Helper()
	times, values := make([]int64, how.count), make([]float64, how.count)
	at := shareTime
	for i := how.count - 1; i >= 0; i-- {
		times[i], values[i] = at.UnixMicro(), how.value(i)
		at = at.Add(-how.gap())
	}
	s.append(s.t, unquotedValue.ReplaceAllString(key, `="$1"`), times, values)
}

func (s shareStore) declare(family string, kind prompb.MetricMetadata_MetricType, age time.Duration) {
	s.t.Helper()
	values, err := payload.AppendMetadata(nil, prompb.MetricMetadata{Type: kind})
	if err != nil {
		s.t.Fatal(err)
	}
	times := make([]int64, len(values))
	for i := range times {
		times[i] = shareTime.Add(-age).UnixMicro() + int64(i)
	}
	s.append(s.t, fmt.Sprintf("%s{%s=%q}", metric.MetadataName, metric.AboutTag, family), times, values)
}

// request returns one for the five minutes up to shareTime.
func (s shareStore) request(name, parameters string, tags ...metric.Matcher) inbound.AggregateRequest {
	s.t.Helper()
	req, err := params.AggregateOf(name, tags, parameters, params.OfAggregate...)
	if err != nil {
		s.t.Fatal(err)
	}
	req.Now = metric.Timestamp(shareTime.UnixMicro())
	req.Query = req.Query.Within(calendar.Between(req.Now-300e6+1, req.Now))
	req.UnknownTags = aggregate.IgnoreUnknownTags
	return req
}

// check expects an error whose message has the finding, or a result if that is empty.
func (s shareStore) check(req inbound.AggregateRequest, finding string) {
	s.t.Helper()
	result, err := s.Aggregate(s.t.Context(), req)
	defer result.Release()
	isRejected := err != nil && fault.From(err).Code() == aggregate.CodeShareOfCounter &&
		strings.Contains(err.Error(), finding)
	if (err != nil) != (finding != "") || isRejected != (finding != "") || len(result.Warnings) > 0 {
		s.t.Errorf("%v of %s: %v, %q; want the finding %q", req.Aggregations, req.Query.Metric(), err,
			result.Warnings, finding)
	}
}

func TestSharesWithoutAType(t *testing.T) {
	const grows = "grows like a counter"
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	irregular := func() time.Duration { return time.Second << r.IntN(8) }
	f := func(name string, how sampled, finding string) {
		t.Helper()
		s := newShareStore(t)
		s.write(name+"{status=200}", how)
		s.write(name+"{status=500}", how)
		for _, share := range []string{byTag, ofCount, ofSum} {
			req := s.request(name, share)
			s.check(req, finding)
			req.Purpose = aggregate.ForStoredRule
			s.check(req, "")
		}
		s.check(s.request(name, byValue), "")
		if s.read > 5000 {
			t.Errorf("the checks of %s have read %d samples", name, s.read)
		}
	}
	f("order_total", sampled{9, irregular, rising}, "")
	f("plan_total", sampled{100, every(time.Minute), flat}, "")
	f("backlog", sampled{100, irregular, rising}, "")
	f("order_total", sampled{10_000, irregular, func(int) float64 { return r.Float64() }}, "")
	f("level", sampled{100, every(time.Minute), func(i int) float64 { return float64(i % 5) }}, "")
	f("burst", sampled{100, every(0), rising}, "")

	for _, interval := range []time.Duration{time.Second, time.Minute, time.Hour, 24 * time.Hour} {
		f("nginx_requests", sampled{100, every(interval), rising}, grows)
	}
	f("nginx_requests", sampled{11, every(time.Minute), rising}, grows)
	f("requests_total", sampled{100, irregular, rising}, grows)
	monthly := newShareStore(t)
	monthly.write("kwh{status=200}", sampled{25, every(720 * time.Hour), rising})
	quarter := monthly.request("kwh", ofSum)
	quarter.Query = quarter.Query.Within(calendar.Between(quarter.Now-90*86400e6, quarter.Now))
	monthly.check(quarter, grows)
	f("restarted", sampled{100, every(10 * time.Second), func(i int) float64 { return float64(i % 98) }}, grows)
}

func TestSharesWithAType(t *testing.T) {
	f := func(name, family string, kind prompb.MetricMetadata_MetricType, value func(int) float64, finding string) {
		t.Helper()
		s := newShareStore(t)
		s.write(name+"{status=200}", sampled{40, every(time.Minute), value})
		s.declare(family, prompb.MetricMetadata_INFO, 2*time.Hour)
		s.declare(family, kind, time.Hour)
		for _, share := range []string{byTag, ofCount, ofSum} {
			req := s.request(name, share)
			s.check(req, finding)
			req.Purpose = aggregate.ForStoredRule
			s.check(req, finding)
		}
		s.check(s.request(name, byValue), "")
		expired := s.request(name, byTag)
		expired.Purpose, expired.Now = aggregate.ForStoredRule, expired.Now+24*3600e6
		s.check(expired, "")
	}
	const counter = "is a counter"
	f("calls", "calls", prompb.MetricMetadata_COUNTER, flat, counter)
	f("calls_total", "calls", prompb.MetricMetadata_COUNTER, flat, counter)
	f("took_bucket", "took", prompb.MetricMetadata_HISTOGRAM, flat, counter)
	f("took_count", "took", prompb.MetricMetadata_SUMMARY, flat, counter)
	f("took", "took", prompb.MetricMetadata_SUMMARY, rising, "")
	f("disk_used", "disk_used", prompb.MetricMetadata_GAUGE, rising, "")
	f("order_total", "order", prompb.MetricMetadata_HISTOGRAM, flat, "")
	f("order_total", "order", prompb.MetricMetadata_GAUGE, flat, "")
	f("plan_total", "plan_total", prompb.MetricMetadata_UNKNOWN, flat, "")
}

func TestSharesOfDeltas(t *testing.T) {
	s, once := newShareStore(t), sampled{1, every(0), flat}
	s.declare("calls", prompb.MetricMetadata_COUNTER, 0)
	for i := range 300 { // More series than one listing has.
		s.write(fmt.Sprintf("calls{__temporality__=delta,status=%d}", i), once)
		s.write(fmt.Sprintf("mixed{A=%d}", i), once)
	}
	s.write("mixed{__temporality__=delta,status=500}", once)
	s.check(s.request("calls", byTag), "has deltas")
	s.check(s.request("calls", ofCount), "has deltas")
	s.check(s.request("calls", byValue), "")
	s.check(s.request("calls", ofSum), "")
	s.check(s.request("mixed", byTag), "has deltas")
	s.check(s.request("mixed", byTag, metric.Matcher{Key: "A", Op: metric.MatchPattern, Values: []string{".+"}}), "")
	s.write("calls{status=500}", once)
	s.check(s.request("calls", ofSum), "is a counter")
}

func TestSavingChecksIdleSeries(t *testing.T) {
	s := newShareStore(t)
	s.write("calls{status=200}", sampled{40, every(time.Hour), rising})
	req := s.request("calls", byTag)
	req.Query = req.Query.Within(calendar.Between(req.Now+1, req.Now+300e6))
	s.check(req, "")
	req.Purpose = aggregate.ForSavingRule
	s.check(req, "grows like a counter")
}

func TestOnlyEventsAreRemembered(t *testing.T) {
	f := func(how sampled, isRemembered bool) {
		t.Helper()
		s := newShareStore(t)
		s.write("calls{status=200}", how)
		req := s.request("calls", byTag)
		s.check(req, "")
		s.write("calls{__temporality__=delta}", how)
		if isRemembered {
			s.check(req, "")
			saved, other := req, s.request("calls", byTag, metric.Matcher{
				Key: "status", Op: metric.MatchNoneOf, Values: []string{"404"},
			})
			saved.Purpose = aggregate.ForSavingRule
			s.check(saved, "has deltas")
			s.check(other, "has deltas")
			req.Now += 300e6
		}
		s.check(req, "has deltas")
	}
	f(sampled{40, every(time.Second), func(i int) float64 { return float64(i % 2) }}, true)
	f(sampled{40, every(0), flat}, true)
	f(sampled{40, every(time.Second), flat}, false) // an idle counter
	f(sampled{10, every(time.Second), rising}, false)
}

func TestFailedCheckLeavesAWarning(t *testing.T) {
	r := newRig(t)
	r.store.EXPECT().Partials(gomock.Any(), gomock.Any(), gomock.Any()).Return(tableOf(1, 2), nil)
	gomock.InOrder(
		r.replicas.EXPECT().Fence(gomock.Any(), gomock.Any()).Return(nil).Call,
		r.replicas.EXPECT().
			Fence(gomock.Any(), gomock.Any()).
			Return(fault.New(fault.Unavailable, "no_leader", "")).
			Call,
	)
	result, err := r.Aggregate(
		t.Context(),
		inbound.AggregateRequest{Requirement: linearizable, Request: aggregate.Request{
			Query: r.query, Aggregations: []aggregate.Aggregation{aggregate.ShareOfSum}, RejectsCounters: true,
		}},
	)
	defer result.Release()
	if err != nil || len(result.Warnings) != 1 || only(t, result)[0].Number != 1 {
		t.Errorf("%v with the warnings %q, want the share and a warning", err, result.Warnings)
	}
}

// TestBusySeriesAreFoundAmongIdleOnes has fleets in which only one series of each host grows, whatever its place in the
// order of the keys.
func TestBusySeriesAreFoundAmongIdleOnes(t *testing.T) {
	idle := sampled{30, every(time.Minute), func(int) float64 { return 3 }}
	for _, hostTag := range []string{"host", "worker"} { // before and after status
		for _, hosts := range []int{1, 9, 10, 20, 120} {
			s := newShareStore(t)
			for host := range hosts {
				for status, how := range map[string]sampled{
					"500": idle, "502": idle, "ok": {30, every(time.Minute), rising},
				} {
					tags := []string{"status=" + status, fmt.Sprint(hostTag, "=", host)}
					slices.Sort(tags)
					s.write("calls{"+strings.Join(tags, ",")+"}", how)
				}
			}
			s.check(s.request("calls", "agg=share&where=status=~5.."), "grows like a counter")
		}
	}
}

// TestManySeriesOfFewEventsAreNoCounter has customers with up to three orders, one on each day.
func TestManySeriesOfFewEventsAreNoCounter(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for orders := 1; orders <= 3; orders++ {
		s := newShareStore(t)
		for customer := range 100 {
			s.write(fmt.Sprintf("order_total{customer=%d,status=500}", customer),
				sampled{orders, every(24 * time.Hour), func(int) float64 { return r.Float64() }})
		}
		s.check(s.request("order_total", byTag), "")
	}
}

func TestErrorHasTheQuotient(t *testing.T) {
	s := newShareStore(t)
	for _, name := range []string{"a", "a:b", "a.b", "on"} { // The samples begin on 21 January.
		s.write(name+"{env=x,status=500}", sampled{40, every(24 * time.Hour), rising})
	}
	f := func(name, parameters, want string, tags ...metric.Matcher) {
		t.Helper()
		req, err := params.AggregateOf(name, tags, parameters, params.OfAggregate...)
		if err != nil {
			t.Fatal(err)
		}
		req.Now, req.UnknownTags = metric.Timestamp(shareTime.UnixMicro()), aggregate.IgnoreUnknownTags
		_, err = s.Aggregate(t.Context(), req)
		if e := fault.From(err); e == nil || !strings.HasSuffix(e.Message(), want) {
			t.Errorf("%s: %v, want it to end with %s", parameters, err, want)
		}
	}
	quotient := func(call, part string) string {
		return fmt.Sprintf("query=(%[1]s, %[2]s) or 0 * %[1]s)) / (%[1]s) > 0)", call, part)
	}
	const now = "/api/v1/query with time=2026-03-01T12:00:00Z, "
	f("a:b", byTag, now+quotient(`aggregate(a:b[100y], "increase"`, `"where=status=500"`))
	f("a.b", byTag+"&where=status=502&where=x!~a\\.b&where=value>0&window=1w",
		"/api/v1/query_range with start=2026-01-25T23:59:59.999Z, end=2026-03-01T23:59:59.999Z, step=7d, "+
			quotient(`aggregate({__name__="a.b"}[7d], "increase"`,
				`"where=status=500", "where=status=502", "where=x!~a\\.b", "where=value>0"`))
	f("on", byTag+"&from=2026-02-01&to=2026-02-02",
		"time=2026-02-02T23:59:59.999Z, "+quotient(`aggregate({__name__="on"}[2d], "increase"`, `"where=status=500"`))
	f("a", byTag+"&group_by=b,c&window=90s&from=2026-03-01",
		"time=2026-03-01T12:01:29.999Z, "+
			quotient(`aggregate(a{env=~"x|y"}[90s], "increase", "group_by=b,c"`, `"where=status=500"`),
		metric.Matcher{Key: "env", Op: metric.MatchAnyOf, Values: []string{"x", "y"}})
	const call = `aggregate(a[12h], "increase", "group_by=status", "where=env!=test")`
	f("a", ofSum+"&where=env!=test&from=2026-03-01", now+"query="+call+" / on () group_left () (sum("+call+") > 0)")
	f(
		"a",
		byTag+"&window=1mo",
		`divide the first by the second, or if it is no counter, write "count" there for "increase"`,
	)
}
