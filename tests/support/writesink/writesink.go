// Package writesink is a receiver of remote write for tests, which decodes requests with Prometheus' own types.
package writesink

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/golang/snappy"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
)

// Sink keeps what it receives as facts: lines such as `{__name__="up"} 1`, each with its timestamps. It is safe for
// concurrent use.
type Sink struct {
	URL string
	// Status, unless 0, rejects all requests. The response then repeats their credentials.
	Status atomic.Int32

	mu    sync.Mutex
	facts map[string][]int64
}

// Start starts a sink, which the end of the test stops.
func Start(tb testing.TB) *Sink {
	tb.Helper()
	s := &Sink{facts: map[string][]int64{}}
	server := httptest.NewServer(s)
	tb.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// Facts returns the distinct facts, sorted.
func (s *Sink) Facts() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.facts))
}

// Times returns the timestamps of a fact, in the order of their arrival.
func (s *Sink) Times(fact string) []int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.facts[fact])
}

// ServeHTTP implements http.Handler.
func (s *Sink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if status := s.Status.Load(); status != 0 {
		http.Error(w, fmt.Sprint("not for ", r.URL, r.Header["Authorization"], r.Header["X-Key"]), int(status))
		return
	}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		body, err = snappy.Decode(nil, body)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil:
	case strings.Contains(r.Header.Get("Content-Type"), "write.v2"):
		err = s.receive2(w.Header(), body)
	default:
		err = s.receive1(body)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}

func (s *Sink) addf(at int64, format string, args ...any) {
	fact := fmt.Sprintf(format, args...)
	s.facts[fact] = append(s.facts[fact], at)
}

func (s *Sink) addFloat(series labels.Labels, at int64, v float64) {
	if value.IsStaleNaN(v) {
		s.addf(at, "%v stale", series)
		return
	}
	s.addf(at, "%v %v", series, v)
}

func (s *Sink) addHistogram(series labels.Labels, at int64, h *histogram.FloatHistogram) {
	if value.IsStaleNaN(h.Sum) {
		s.addFloat(series, at, h.Sum)
		return
	}
	s.addf(at, "%v histogram %v", series, h)
}

func (s *Sink) receive1(body []byte) error {
	var request prompb.WriteRequest
	if err := request.Unmarshal(body); err != nil {
		return err
	}
	var b labels.ScratchBuilder
	for _, ts := range request.Timeseries {
		if !slices.IsSortedFunc(ts.Labels, func(a, b prompb.Label) int { return strings.Compare(a.Name, b.Name) }) {
			return errors.New("labels are not sorted")
		}
		series := ts.ToLabels(&b, nil)
		for _, sample := range ts.Samples {
			s.addFloat(series, sample.Timestamp, sample.Value)
		}
		for _, h := range ts.Histograms {
			s.addHistogram(series, h.Timestamp, h.ToFloatHistogram())
		}
		for _, e := range ts.Exemplars {
			s.addf(e.Timestamp, "%v exemplar %v %v", series, e.ToExemplar(&b, nil).Labels, e.Value)
		}
	}
	for _, m := range request.Metadata {
		s.addf(0, "metadata %s %s %q %q", m.MetricFamilyName, strings.ToLower(m.Type.String()), m.Help, m.Unit)
	}
	return nil
}

func (s *Sink) receive2(header http.Header, body []byte) error {
	var request writev2.Request
	if err := request.Unmarshal(body); err != nil {
		return err
	}
	var b labels.ScratchBuilder
	written := map[string]int{}
	for _, ts := range request.Timeseries {
		series, labelsErr := ts.ToLabels(&b, request.Symbols)
		m, metadataErr := ts.ToMetadata(request.Symbols)
		if err := errors.Join(labelsErr, metadataErr); err != nil {
			return err
		}
		for _, sample := range ts.Samples {
			s.addFloat(series, sample.Timestamp, sample.Value)
		}
		for _, h := range ts.Histograms {
			s.addHistogram(series, h.Timestamp, h.ToFloatHistogram())
		}
		for _, e := range ts.Exemplars {
			exemplar, err := e.ToExemplar(&b, request.Symbols)
			if err != nil {
				return err
			}
			s.addf(e.Timestamp, "%v exemplar %v %v", series, exemplar.Labels, e.Value)
		}
		if m.Type != model.MetricTypeUnknown {
			s.addf(0, "metadata %s %s %q %q", series.Get(model.MetricNameLabel), m.Type, m.Help, m.Unit)
		}
		written["Samples"] += len(ts.Samples)
		written["Histograms"] += len(ts.Histograms)
		written["Exemplars"] += len(ts.Exemplars)
	}
	for kind, count := range written {
		header.Set("X-Prometheus-Remote-Write-"+kind+"-Written", strconv.Itoa(count))
	}
	return nil
}
