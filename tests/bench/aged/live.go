package aged

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
)

// LivePods is the number of containers of NewPods that run at a time, at scale 1.
const LivePods = 500

// Live is a history whose newest series continue for a day after its end. It is not safe for concurrent use.
type Live struct {
	series    []*series
	sent, end time.Time
	next      int // the series with which the next request begins
}

// NewPods returns 30 days of containers with cAdvisor's labels, which are replaced daily. They have a sample each
// minute; scale multiplies both their number and that interval.
func NewPods(seed uint64, end time.Time, scale float64) *Live {
	const days, name = 30, "container_cpu_usage_seconds_total"
	d := newData(seed, end.Add(day), (days+1)*day)
	interval := time.Duration(scale * float64(time.Minute))
	hex := func() string { return fmt.Sprintf("%016x%016x", d.random.Uint64(), d.random.Uint64()) }
	for age := range days {
		to := end.Add(-time.Duration(age) * day)
		from := to.Add(-day)
		if age == 0 {
			to = d.end
		}
		for i := range max(1, int(LivePods*scale)) {
			id, host := hex()+hex(), "node-"+strconv.Itoa(i%20)
			d.add(name, series{growth: 1000, unit: 1e3}, from.Add(stagger(i)), to, interval,
				"container", "app", "image", "registry.example/shop/app:1.2.3", "instance", host+":10250",
				"id", "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod"+hex()+
					".slice/cri-containerd-"+id+".scope",
				"job", "kubelet", "metrics_path", "/metrics/cadvisor", "name", id, "node", host,
				"namespace", "team-"+strconv.Itoa(i%4), "pod", fmt.Sprintf("app-%d-%d", age, i))
		}
	}
	return &Live{series: d.series[name], sent: d.begin, end: end}
}

// NewHosts returns a year and two days of two metrics, with a sample each minute of 32 hosts times scale.
func NewHosts(seed uint64, end time.Time, scale float64) *Live {
	d := newData(seed, end.Add(day), Span+3*day)
	l := &Live{sent: d.begin, end: end}
	for _, name := range []string{"disk_used_gigabytes", "requests_total"} {
		for i := range max(1, int(32*scale)) {
			d.add(name, series{growth: 100, unit: 100}, d.begin.Add(stagger(i)), d.end, time.Minute,
				"host", "host-"+strconv.Itoa(i), "zone", "zone-"+strconv.Itoa(i%4))
		}
		l.series = append(l.series, d.series[name]...)
	}
	return l
}

// stagger spreads the scrapes of targets over a minute.
func stagger(target int) time.Duration { return time.Duration(target*7%60) * time.Second }

// Extend continues the series beyond the end of the load.
func (l *Live) Extend(by time.Duration) { l.end = l.end.Add(by) }

// End returns the time up to which the load has all samples.
func (l *Live) End() time.Time { return l.end }

// Next returns the next remote write, day by day, or one without samples at the end.
func (l *Live) Next() (r scrape.Request) {
	var b batch
	for l.sent.Before(l.end) && r.Samples < requestSamples {
		until := l.sent.Add(min(day, l.end.Sub(l.sent)))
		s := l.series[l.next]
		if lo, hi := s.from(l.sent.UnixMilli()+1), s.from(until.UnixMilli()+1); lo < hi {
			b.addSamples(s, lo, hi)
			r.Samples += hi - lo
		}
		l.next++
		if l.next == len(l.series) {
			l.sent, l.next = until, 0
		}
	}
	_ = b.send(func(_ string, body []byte) error { // Samples and strings always encode.
		r.Body = string(body)
		return nil
	})
	return r
}

// Source returns the series for Prometheus' engine.
func (l *Live) Source() storage.Queryable {
	return &storage.MockQueryable{MockQuerier: &storage.MockQuerier{
		SelectMockFunction: func(_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
			selected := slices.DeleteFunc(slices.Clone(l.series), func(s *series) bool {
				return !labels.Selector(matchers).Matches(s.labels)
			})
			return &seriesSet{SeriesSet: storage.EmptySeriesSet(), all: selected}
		},
	}}
}
