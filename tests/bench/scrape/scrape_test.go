package scrape

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
)

// sample is one that a request has.
type sample struct {
	pod string
	at  int64
	v   float64
}

// received reads a load's requests and returns its samples by metric.
func received(t *testing.T, l *Load) map[string][]sample {
	t.Helper()
	got := map[string][]sample{}
	for r := l.Next(); r.Samples > 0; r = l.Next() {
		plain, err := snappy.Decode(nil, []byte(r.Body))
		if err != nil {
			t.Fatal(err)
		}
		var request prompb.WriteRequest
		if err := request.Unmarshal(plain); err != nil {
			t.Fatal(err)
		}
		if len(request.Timeseries) != r.Samples || r.Samples > requestSize {
			t.Fatalf("%d series in a request of %d samples", len(request.Timeseries), r.Samples)
		}
		for _, s := range request.Timeseries {
			labels := map[string]string{}
			for _, label := range s.Labels {
				labels[label.Name] = label.Value
			}
			if len(labels) < 7 || !slices.IsSortedFunc(s.Labels, func(a, b prompb.Label) int {
				return slices.Compare([]byte(a.Name), []byte(b.Name))
			}) {
				t.Fatalf("labels %v, want 7 or more, sorted", s.Labels)
			}
			got[labels["__name__"]] = append(got[labels["__name__"]],
				sample{labels["pod"], s.Samples[0].Timestamp, s.Samples[0].Value})
		}
	}
	return got
}

func TestChecksAgreeWithWhatIsSent(t *testing.T) {
	for _, shape := range Shapes {
		t.Run(shape.Name, func(t *testing.T) {
			shape.Apps, shape.Metrics, shape.Times = 1, 20, min(shape.Times, 60)
			now := time.Unix(1_800_000_000, 0)
			l := shape.New(1, now)
			got := received(t, l)
			if len(got) != shape.Metrics {
				t.Fatalf("%d metrics, want %d", len(got), shape.Metrics)
			}
			times := map[int64]bool{}
			for _, samples := range got {
				for _, s := range samples {
					times[s.at%shape.Interval.Milliseconds()] = true
					if s.at <= l.Begin.UnixMilli() || s.at > now.UnixMilli() {
						t.Fatalf("a sample at %d is not between begin and end", s.at)
					}
				}
			}
			if len(times) < podsAnApp {
				t.Errorf("scrapes at %d milliseconds, want one for each pod", len(times))
			}
			for i, metric := range []int{0, 5, 7, 9, 18} {
				count, sum, last := l.truth(metric)
				gotCount, gotSum := map[string]float64{}, map[string]float64{}
				for _, s := range got[shape.Metric(metric)] {
					gotCount[s.pod]++
					gotSum[s.pod] += s.v
				}
				if !maps.Equal(count, gotCount) || len(sum) != len(gotSum) || len(last) != podsAnApp {
					t.Errorf("metric %d: counts %v, want %v", i, gotCount, count)
				}
				for pod, want := range sum {
					if got := gotSum[pod]; !near(got, want) {
						t.Errorf("the sum of %s is %v, want %v", pod, got, want)
					}
				}
			}
		})
	}
}
