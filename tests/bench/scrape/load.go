package scrape

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/klauspost/compress/snappy"
	"google.golang.org/protobuf/encoding/protowire"
)

// Load is the samples of a shape. It is not safe for concurrent use.
type Load struct {
	Shape Shape
	Seed  uint64
	Begin time.Time // no sample is older

	targets []target // by the time of their scrapes
	scrape  int      // the position of the next sample
	target  int
	series  int
	plain   []byte
}

// target is a pod whose series are read together.
type target struct {
	number uint64
	offset time.Duration // of its scrapes in the interval
	series []series
}

type series struct {
	labels []byte // as a remote write has them
	metric int
	pod    string
	number int
	values values
}

// Request is the body of a remote write.
type Request struct {
	Body    string
	Samples int
	Turn    int           // modulo the number of nodes, the node that receives it
	Due     time.Duration // since Begin: when Prometheus would have all its samples
}

// buckets are the upper bounds of a histogram's.
var buckets = [...]string{"0.005", "0.05", "0.5", "5", "50", "+Inf"}

// New returns the load of a shape. It has the same values each time, and ends now.
func (s Shape) New(seed uint64, now time.Time) *Load {
	l := &Load{Shape: s, Seed: seed, Begin: now.Truncate(time.Second).Add(-s.Span())}
	number := 0
	for app := range s.Apps {
		for pod := range podsAnApp {
			t := target{number: uint64(len(l.targets))}
			random := rand.NewPCG(seed, t.number)
			t.offset = s.Jitter +
				time.Millisecond*time.Duration(1+random.Uint64()%uint64((s.Interval-2*s.Jitter)/time.Millisecond-1))
			for m := range s.Metrics {
				metric := app*s.Metrics + m
				for _, le := range s.bounds(metric) {
					number++
					t.series = append(t.series, l.newSeries(metric, pod, number, le))
				}
			}
			l.targets = append(l.targets, t)
		}
	}
	slices.SortFunc(l.targets, func(a, b target) int { return cmp.Compare(a.offset, b.offset) })
	return l
}

func (s Shape) kind(metric int) Kind { return s.Kinds[metric%len(s.Kinds)] }

// bounds returns the values of the label le as indexes from 1, or only 0 for a metric without it.
func (s Shape) bounds(metric int) []int {
	if s.kind(metric) != Bucket {
		return []int{0}
	}
	return []int{1, 2, 3, 4, 5, 6}
}

// Metric returns a metric's name.
func (s Shape) Metric(metric int) string {
	suffix := [...]string{
		Counter: "_requests_total", Seconds: "_cpu_seconds_total", Gauge: "_load", Bytes: "_memory_bytes",
		Constant: "_limit", Bucket: "_duration_seconds_bucket", Precise: "_temperature", Big: "_transmit_bytes_total",
	}
	return fmt.Sprintf("app%02d_part%02d%s", metric/s.Metrics, metric%s.Metrics, suffix[s.kind(metric)])
}

func podName(app, pod int) string { return fmt.Sprintf("app%02d-%d", app, pod) }

func (l *Load) newSeries(metric, pod, number, le int) series {
	app := metric / l.Shape.Metrics
	s := series{metric: metric, pod: podName(app, pod), number: number}
	add := func(name, value string) { s.labels = appendLabel(s.labels, name, value) }
	add("__name__", l.Shape.Metric(metric))
	add("container", fmt.Sprintf("app%02d", app))
	add("instance", fmt.Sprintf("10.1.%d.%d:8080", app, pod))
	add("job", fmt.Sprintf("app%02d", app))
	if le > 0 {
		add("le", buckets[le-1])
	}
	add("namespace", fmt.Sprintf("team-%d", app%8))
	add("node", fmt.Sprintf("node-%d", (app+7*pod)%12))
	add("pod", s.pod)
	// All buckets of a histogram have the same seed.
	s.values = newValues(l.Seed, uint64(metric*podsAnApp+pod), l.Shape.kind(metric), int64(le))
	return s
}

// has reports whether a series is in a scrape.
func (l *Load) has(s *series, scrape int) bool {
	return l.Shape.Every == 0 || (scrape+s.number)%l.Shape.Every == 0
}

// at returns when a target is scraped.
func (l *Load) at(t *target, scrape int) time.Duration {
	at := l.Shape.Interval*time.Duration(scrape) + t.offset
	if most := l.Shape.Jitter.Milliseconds(); most > 0 {
		random := rand.NewPCG(l.Seed^t.number, uint64(scrape))
		at += time.Duration(int64(random.Uint64()%uint64(2*most+1))-most) * time.Millisecond
	}
	return at
}

// Next returns the next request, or one without samples at the end.
func (l *Load) Next() (r Request) {
	l.plain = l.plain[:0]
	for ; l.scrape < l.Shape.Times; l.scrape++ {
		for ; l.target < len(l.targets); l.target++ {
			t := &l.targets[l.target]
			at := l.at(t, l.scrape)
			for ; l.series < len(t.series); l.series++ {
				if r.Samples == requestSize {
					r.Body = string(snappy.Encode(nil, l.plain))
					return r
				}
				if s := &t.series[l.series]; l.has(s, l.scrape) {
					l.plain = appendSeries(l.plain, nil, s.labels, l.Begin.Add(at).UnixMilli(), s.values.next())
					r.Samples, r.Due = r.Samples+1, at
				}
			}
			l.series = 0
		}
		l.target = 0
	}
	r.Body = string(snappy.Encode(nil, l.plain))
	return r
}

// appendLabel appends a label field of a TimeSeries message.
func appendLabel(b []byte, name, value string) []byte {
	label := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), name)
	label = protowire.AppendString(protowire.AppendTag(label, 2, protowire.BytesType), value)
	return protowire.AppendBytes(protowire.AppendTag(b, 1, protowire.BytesType), label)
}

// appendSeries appends a TimeSeries message with one sample. Its labels are head followed by tail.
func appendSeries(b, head, tail []byte, at int64, value float64) []byte {
	const sampleBytes = 1 + 8 + 1 + 6 // timestamps have 41 bits from 2004 to 2039
	b = protowire.AppendTag(b, 1, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(len(head)+len(tail)+2+sampleBytes))
	b = append(append(b, head...), tail...)
	b = protowire.AppendVarint(protowire.AppendTag(b, 2, protowire.BytesType), sampleBytes)
	b = protowire.AppendFixed64(protowire.AppendTag(b, 1, protowire.Fixed64Type), math.Float64bits(value))
	return protowire.AppendVarint(protowire.AppendTag(b, 2, protowire.VarintType), uint64(at))
}
