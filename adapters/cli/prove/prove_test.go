package prove

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// store acknowledges everything, but drops the number lose and duplicates the number double.
type store struct {
	t            *testing.T
	lose, double int // numbers in each series; 0: none
	reject       bool

	mu     sync.Mutex
	failed map[string]bool  // batches that were rejected once
	series map[string][]int // numbers, by metric and series
}

func (s *store) add(series string, number int) {
	if number == s.lose {
		return
	}
	s.series[series] = append(s.series[series], number)
	if number == s.double {
		s.series[series] = append(s.series[series], number)
	}
}

// ServeHTTP implements http.Handler. Each third batch fails before it is stored.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		s.t.Error(err)
	}
	if r.Method == http.MethodPost && r.URL.Path != "/api/v1/admin/tsdb/delete_series" {
		if s.reject {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if name := string(body); !s.failed[name] {
			s.failed[name] = true
			if len(s.failed)%3 == 0 {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
		}
	}
	respond := func(format string, values ...any) { _, _ = fmt.Fprintf(w, format, values...) }
	q := r.URL.Query()
	keyed := s.series[q.Get("metric")+q.Get("tag.series")]
	switch r.URL.Path {
	case "/api/v1/write":
		s.remoteWrite(body)
	case "/metrics":
		lines := bufio.NewScanner(strings.NewReader(string(body)))
		for lines.Scan() {
			var one struct {
				Name  string `json:"metric_name"`
				Value int
				Tags  map[string]string
			}
			if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
				s.t.Error(err)
			}
			s.add(one.Name+one.Tags["series"], one.Value)
		}
		respond(`{"stored":1}`)
	case "/api/v1/query":
		selector, all := strings.CutSuffix(q.Get("query"), "[60000ms]")
		numbers := s.series[strings.NewReplacer(`{series="`, "", `"}`, "").Replace(selector)]
		if !all {
			numbers = numbers[max(0, len(numbers)-1):]
		}
		points := []string{}
		for _, n := range numbers {
			points = append(points, fmt.Sprintf(`[0,"%d"]`, n))
		}
		respond(`{"data":{"result":[{"values":[%s]}]}}`, strings.Join(points, ","))
	case "/aggregate":
		respond(`{"aggregations":{"max":%d}}`, slices.Max(append([]int{0}, keyed...)))
	case "/samples":
		w.Header().Set("Content-Type", "application/x-ndjson")
		for _, n := range keyed {
			respond("{\"value\":%d}\n", n)
		}
	default: // a removal
		w.WriteHeader(http.StatusNoContent)
		s.series = map[string][]int{}
	}
}

func (s *store) remoteWrite(body []byte) {
	text, err := snappy.Decode(nil, body)
	var request prompb.WriteRequest
	if err == nil {
		err = request.Unmarshal(text)
	}
	if err != nil {
		s.t.Error(err)
	}
	for _, one := range request.Timeseries {
		for _, sample := range one.Samples {
			s.add(one.Labels[0].Value+one.Labels[1].Value, int(sample.Value))
		}
	}
}

// run runs a proof until the store has acknowledged some samples.
func (s *store) run(own bool) (Result, error) {
	s.t.Helper()
	s.failed, s.series = map[string]bool{}, map[string][]int{}
	server := httptest.NewServer(s)
	defer server.Close()
	c := client.New(client.Server{URL: server.URL})
	defer c.Close()
	p := New(Config{Stores: []*client.Client{c}, Metric: "m", Interval: time.Millisecond, Own: own})
	ctx, stop := context.WithTimeout(s.t.Context(), time.Minute)
	defer stop()
	go func() {
		for ctx.Err() == nil && slices.ContainsFunc(p.writers, func(w *writer) bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.mu.last < 3*batchSamples
		}) {
			_ = sleep(ctx, time.Millisecond)
		}
		stop()
	}()
	if err := p.Write(ctx); err != nil {
		return Result{}, err
	}
	counting, cancel := context.WithTimeout(s.t.Context(), time.Second) // lost samples never appear
	defer cancel()
	r := p.Count(counting)
	if err := p.Remove(s.t.Context()); err != nil || len(s.series) > 0 {
		s.t.Errorf("%d series are left after a removal: %v", len(s.series), err)
	}
	return r, nil
}

func TestProof(t *testing.T) {
	for _, own := range []bool{false, true} {
		r, err := (&store{t: t}).run(own)
		if err != nil || r.Unknown != nil || r.Missing != 0 || r.Twice != 0 || r.Contradictions != 0 ||
			r.Failures == 0 || r.Acknowledged < 3*batchSamples {
			t.Errorf("a good store, own %v: %+v, %v", own, r, err)
		}
		if r, err = (&store{t: t, lose: 7}).run(own); err != nil ||
			r.Missing != writersPerProtocol*(1+map[bool]int{true: 1}[own]) || r.Twice != 0 {
			t.Errorf("a store that loses, own %v: %+v, %v", own, r, err)
		}
		if r, err = (&store{t: t, double: 7}).run(own); err != nil || r.Missing != 0 ||
			r.Twice != writersPerProtocol*(1+map[bool]int{true: 1}[own]) {
			t.Errorf("a store that doubles, own %v: %+v, %v", own, r, err)
		}
	}
	if _, err := (&store{t: t, reject: true}).run(false); err == nil {
		t.Error("a store that rejects samples passes")
	}
}
