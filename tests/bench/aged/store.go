package aged

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

const (
	// StoreURL is the archive's URL in a Store.
	StoreURL = "s3://" + bucket
	bucket   = "bucket"
	latency  = 30 * time.Millisecond
)

// Store is an S3 service in memory, on loopback. From the first Reset on, it delays each read of archived data.
type Store struct {
	*httptest.Server
	service http.Handler

	mu struct {
		sync.Mutex
		traffic   Traffic
		seen      map[string]bool // nil before the first Reset
		busyUntil time.Time
	}
}

// Traffic describes the reads of archived data.
type Traffic struct {
	Requests int
	// RoundTrips is the time in which any request was being delayed, as a multiple of the latency.
	RoundTrips float64
	// Bytes were sent, and Distinct is the same without repeated requests.
	Bytes, Distinct int
}

// NewStore starts a store, which the caller closes.
func NewStore() (*Store, error) {
	backend := s3mem.New()
	if err := backend.CreateBucket(bucket); err != nil {
		return nil, err
	}
	s := &Store{service: gofakes3.New(backend).Server()}
	s.Server = httptest.NewServer(http.HandlerFunc(s.serve))
	return s, nil
}

// Environment returns the settings with which a node reaches the store.
func (s *Store) Environment() []string {
	return []string{
		"AWS_ENDPOINT_URL=" + s.URL,
		"AWS_REGION=local",
		"AWS_ACCESS_KEY_ID=bench",
		"AWS_SECRET_ACCESS_KEY=bench-secret",
	}
}

// Reset returns the traffic since the previous call.
func (s *Store) Reset() Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	traffic := s.mu.traffic
	s.mu.traffic = Traffic{}
	s.mu.seen = map[string]bool{}
	return traffic
}

func (s *Store) serve(w http.ResponseWriter, r *http.Request) {
	key, found := strings.CutPrefix(r.URL.Path, "/"+bucket+"/")
	isData := found && key != "" && !strings.HasPrefix(key, "index/") && !strings.HasPrefix(key, "writers/")
	if !isData || r.Method != http.MethodGet || !s.begin() {
		s.service.ServeHTTP(w, r)
		return
	}
	time.Sleep(latency)
	s.service.ServeHTTP(w, r)
	if length, err := strconv.Atoi(w.Header().Get("Content-Length")); err == nil {
		s.sent(key+" "+r.Header.Get("Range"), length)
	}
}

// begin counts a request, unless the store is still being filled.
func (s *Store) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.seen == nil {
		return false
	}
	end := time.Now().Add(latency)
	s.mu.traffic.Requests++
	s.mu.traffic.RoundTrips += float64(min(latency, end.Sub(s.mu.busyUntil))) / float64(latency)
	s.mu.busyUntil = end
	return true
}

func (s *Store) sent(what string, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.traffic.Bytes += bytes
	if !s.mu.seen[what] {
		s.mu.traffic.Distinct += bytes
	}
	s.mu.seen[what] = true
}
