package objectstore

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
)

// throttling is a service that rejects requests for some time.
type throttling struct {
	until      time.Time
	retryAfter string
	bodies     []string
}

func (s *throttling) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	s.bodies = append(s.bodies, string(body))
	w := httptest.NewRecorder()
	if time.Now().Before(s.until) {
		w.Header().Set("Retry-After", s.retryAfter)
		w.Header().Set("Date", "Thu, 01 Jan 2026 00:00:00 GMT")
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = w.WriteString("<Error><Code>SlowDown</Code></Error>")
	}
	return w.Result(), err
}

func TestThrottling(t *testing.T) {
	f := func(lasts, deadline time.Duration, retryAfter string, want time.Duration, wantCode string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			service := &throttling{until: began.Add(lasts), retryAfter: retryAfter}
			c, err := minio.NewCore("127.0.0.1", &minio.Options{
				Region: "local", Transport: throttleTransport{next: service, timeout: stallTimeoutDefault},
			})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()
			u := &upload{store: &bucket{client: c, name: "bucket"}, key: "a"}
			err = u.put(ctx, []byte("content"), u.options())
			took := time.Since(began)
			if took != want || minio.ToErrorResponse(err).Code != wantCode || (err == nil) != (wantCode == "") {
				t.Errorf("Retry-After %q: %v after %v, want %q after %v", retryAfter, err, took, wantCode, want)
			}
			if got := slices.Compact(service.bodies); !slices.Equal(got, []string{"content"}) {
				t.Errorf("the attempts have sent %q", got)
			}
		})
	}
	f(time.Second, time.Hour, "3", 3*time.Second, "")
	f(time.Second, time.Hour, "Thu, 01 Jan 2026 00:00:07 GMT", 7*time.Second, "")
	f(30*time.Second, time.Hour, "", 30*time.Second, "")
	f(time.Minute, time.Hour, "soon", 30*time.Second, "SlowDown")
	f(time.Minute, time.Hour, "60", 0, "SlowDown")
	f(time.Minute, 4*time.Second, "3", 3*time.Second, "SlowDown")
}
