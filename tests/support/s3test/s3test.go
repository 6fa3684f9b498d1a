// Package s3test runs an in-memory S3 service on loopback, with injectable faults. Code under test reaches it through
// Options, and a process through Env.
package s3test

import (
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
)

// Bucket is the service's only bucket, and the keys are those of Options and Env. Signatures are not verified.
const (
	Bucket          = "bucket"
	AccessKeyID     = "test-key"
	SecretAccessKey = "test-secret-key"
	region          = "local"
)

// Server is a running service. It is safe for concurrent use.
type Server struct {
	Endpoint string

	t       testing.TB
	backend *s3mem.Backend
	service http.Handler
	stopped chan struct{}
	served  atomic.Int64
	commits sync.Mutex // makes the check of If-None-Match and the write one step

	mu struct {
		sync.Mutex
		faults   []*Fault
		requests map[Op]int
		pageKeys int
	}
}

// Start starts a service, which stops with the test.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{t: tb, backend: s3mem.New(), stopped: make(chan struct{})}
	s.mu.requests = map[Op]int{}
	if err := s.backend.CreateBucket(Bucket); err != nil {
		tb.Fatal(err)
	}
	s.service = gofakes3.New(s.backend, gofakes3.WithTimeSkewLimit(0)).Server()
	server := httptest.NewServer(http.HandlerFunc(s.serveWithFaults))
	s.Endpoint = server.URL
	tb.Cleanup(func() {
		close(s.stopped)
		server.CloseClientConnections()
		server.Close()
	})
	return s
}

// URL returns the URL of the store at prefix.
func (s *Server) URL(prefix string) string { return "s3://" + Bucket + "/" + prefix }

// Options returns the options with which objectstore.Open reaches the service.
func (s *Server) Options() objectstore.Options {
	return objectstore.Options{
		Endpoint: s.Endpoint, Region: region, AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey,
	}
}

// Env returns the variables with which a node or a command reaches the service.
func (s *Server) Env() map[string]string {
	return map[string]string{
		"AWS_ENDPOINT_URL": s.Endpoint, "AWS_REGION": region,
		"AWS_ACCESS_KEY_ID": AccessKeyID, "AWS_SECRET_ACCESS_KEY": SecretAccessKey,
	}
}

// SetPageSize makes listings return at most keys objects a page; 0: a thousand, as S3 does.
func (s *Server) SetPageSize(keys int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.pageKeys = keys
}

// Requests returns how many requests of a kind have arrived, including those that a fault hit.
func (s *Server) Requests(op Op) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.requests[op]
}

// BytesServed returns the bytes of objects that were requested.
func (s *Server) BytesServed() int64 { return s.served.Load() }

// Keys returns the sorted keys that begin with prefix.
func (s *Server) Keys(prefix string) (keys []string) {
	s.t.Helper()
	list, err := s.backend.ListBucket(Bucket, nil, gofakes3.ListBucketPage{})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, object := range list.Contents {
		if strings.HasPrefix(object.Key, prefix) {
			keys = append(keys, object.Key)
		}
	}
	return keys
}

// Object returns the content of an object.
func (s *Server) Object(key string) []byte {
	s.t.Helper()
	object, err := s.backend.GetObject(Bucket, key, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	content, err := io.ReadAll(object.Contents)
	if err != nil {
		s.t.Fatal(err)
	}
	return content
}

// SetObject creates or replaces an object, as damage or another program would.
func (s *Server) SetObject(key string, content []byte) {
	s.t.Helper()
	metadata := map[string]string{"Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
	_, err := s.backend.PutObject(Bucket, key, metadata, bytes.NewReader(content), int64(len(content)), nil)
	if err != nil {
		s.t.Error(err)
	}
}

// Copy copies the objects below one prefix that another lacks. It skips those that are deleted meanwhile.
func (s *Server) Copy(from, to string) {
	s.t.Helper()
	for _, key := range s.Keys(from) {
		target := to + strings.TrimPrefix(key, from)
		if _, err := s.backend.HeadObject(Bucket, target); err == nil {
			continue
		}
		if object, err := s.backend.GetObject(Bucket, key, nil); err == nil {
			content, _ := io.ReadAll(object.Contents) // from memory
			s.SetObject(target, content)
		}
	}
}

// RemoveObject removes an object.
func (s *Server) RemoveObject(key string) {
	s.t.Helper()
	if _, err := s.backend.DeleteObject(Bucket, key); err != nil {
		s.t.Error(err)
	}
}

// Uploads returns the number of multipart uploads that were neither completed nor aborted.
func (s *Server) Uploads() int {
	s.t.Helper()
	response := httptest.NewRecorder()
	s.service.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/"+Bucket+"?uploads", nil))
	var list struct {
		Uploads []struct{} `xml:"Upload"`
	}
	if err := xml.Unmarshal(response.Body.Bytes(), &list); err != nil {
		s.t.Fatal(err)
	}
	return len(list.Uploads)
}

// serve responds as S3 does. gofakes3 alone ignores If-None-Match when it completes a multipart upload.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, op Op, key string) {
	switch op {
	case List:
		s.mu.Lock()
		pageKeys := s.mu.pageKeys
		s.mu.Unlock()
		if pageKeys > 0 {
			query := r.URL.Query()
			query.Set("max-keys", strconv.Itoa(pageKeys))
			r.URL.RawQuery = query.Encode()
		}
	case Put, Complete:
		content, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(bytes.NewReader(content))
		s.commits.Lock()
		defer s.commits.Unlock()
		if _, err := s.backend.HeadObject(Bucket, key); err == nil && r.Header.Get("If-None-Match") == "*" {
			writeError(w, http.StatusPreconditionFailed, "PreconditionFailed")
			return
		}
	default:
	}
	s.service.ServeHTTP(w, r)
	if length, err := strconv.ParseInt(w.Header().Get("Content-Length"), 10, 64); err == nil && op == Get {
		s.served.Add(length)
	}
}
