package scrape

import (
	"fmt"
	"time"

	"github.com/klauspost/compress/snappy"
)

const (
	// SeriesPerPod is the number of series that each of Pods exposes.
	SeriesPerPod = 100
	podApps      = 20 // each has its own metrics
	podsPerTeam  = 200
)

// podShape names the metrics of Pods and gives them their kinds.
var podShape = Shape{Apps: podApps, Metrics: SeriesPerPod, Interval: scrapeInterval, Kinds: kubernetes}

// Pods are the scrape targets of a large Kubernetes cluster. Unlike a Load they keep no labels per series, so there can
// be millions of series. They are not safe for concurrent use.
type Pods struct {
	seed         uint64
	first, count int
	begin        time.Time
	scrapes      int      // so far
	names        [][]byte // by metric: its encoded label
	values       []values
}

// NewPods returns count pods, numbered from first. Their last one of so many scrapes is over at end.
func NewPods(seed uint64, first, count, scrapes int, end time.Time) *Pods {
	begin := end.Truncate(time.Second).Add(-time.Duration(scrapes) * scrapeInterval)
	p := &Pods{seed: seed, first: first, count: count, begin: begin, values: make([]values, 0, count*SeriesPerPod)}
	for metric := range podApps * SeriesPerPod {
		p.names = append(p.names, appendLabel(nil, "__name__", podShape.Metric(metric)))
	}
	for pod := first; pod < first+count; pod++ {
		for m := range SeriesPerPod {
			p.values = append(p.values, p.newValues(pod, m))
		}
	}
	return p
}

func (p *Pods) newValues(pod, m int) values {
	return newValues(p.seed, uint64(pod*SeriesPerPod+m), podShape.kind(m), 1)
}

func replicaName(pod int) string { return fmt.Sprintf("app%02d-7lf68pw9nn-%06d", pod%podApps, pod) }

func namespaceName(pod int) string { return fmt.Sprintf("team-%04d-production", pod/podsPerTeam) }

func podLabels(pod int) (labels []byte) {
	for _, label := range [][2]string{
		{"cluster", "prod-eu-west-1a"},
		{"container", fmt.Sprintf("app%02d", pod%podApps)},
		{"instance", fmt.Sprintf("10.%d.%d.%d:9102", pod>>16, pod>>8&255, pod&255)},
		{"job", "kubernetes-pods"},
		{"namespace", namespaceName(pod)},
		{"node", fmt.Sprintf("ip-10-12-3-%d.eu-west-1.compute.internal", pod%251)},
		{"pod", replicaName(pod)},
	} {
		labels = appendLabel(labels, label[0], label[1])
	}
	return labels
}

// Scrapes returns a function that yields the requests of the next scrapes of all pods, and then one without samples.
func (p *Pods) Scrapes(scrapes int) func() Request {
	var plain []byte
	end, i := p.scrapes+scrapes, 0
	return func() (r Request) {
		if p.scrapes == end {
			return r
		}
		for plain = plain[:0]; i < p.count && r.Samples < requestSize; i++ {
			pod := p.first + i
			labels := podLabels(pod)
			at := p.begin.Add(time.Duration(p.scrapes)*scrapeInterval).UnixMilli() + 1 +
				int64(i)*(scrapeInterval.Milliseconds()-1)/int64(p.count)
			for m := range SeriesPerPod {
				plain = appendSeries(plain, p.names[pod%podApps*SeriesPerPod+m], labels, at,
					p.values[i*SeriesPerPod+m].next())
			}
			r.Samples += SeriesPerPod
		}
		// Each scrape begins one node further on, so that every node receives every series.
		r.Turn = p.scrapes + (i-1)*SeriesPerPod/requestSize
		if i == p.count {
			p.scrapes, i = p.scrapes+1, 0
		}
		r.Body = string(snappy.Encode(nil, plain))
		return r
	}
}

// Checks returns queries about all samples so far of a few metrics in a few namespaces.
func (p *Pods) Checks() (all []Check) {
	const queried = 7
	span := time.Duration(p.scrapes) * scrapeInterval
	for i := range queried {
		one, m := p.first+i*p.count/queried, i*SeriesPerPod/queried
		count, sum := map[string]float64{}, map[string]float64{}
		for pod := one % podApps; pod < p.first+p.count; pod += podApps {
			if pod < p.first || pod/podsPerTeam != one/podsPerTeam {
				continue
			}
			v, name := p.newValues(pod, m), replicaName(pod)
			for range p.scrapes {
				count[name]++
				sum[name] += v.next()
			}
		}
		selector := fmt.Sprintf("%s{namespace=%q}[%ds]",
			podShape.Metric(one%podApps*SeriesPerPod+m), namespaceName(one), int(span.Seconds()))
		all = append(all,
			Check{Query: "sum by (pod) (count_over_time(" + selector + "))", At: p.begin.Add(span), Want: count},
			Check{Query: "sum by (pod) (sum_over_time(" + selector + "))", At: p.begin.Add(span), Want: sum})
	}
	return all
}
