package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowServer responds after a time.
type slowServer time.Duration

func (s slowServer) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Duration(s)):
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("done"))}, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	}
}

func TestClientWaitsAsLongAsTheServerMayTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(timeout string, takes time.Duration, want string) {
			t.Helper()
			c := New(Server{URL: "http://server.invalid"})
			c.http.Transport = slowServer(takes)
			body, err := c.Fetch(t.Context(), Request{Path: "/", Query: url.Values{"timeout": {timeout}}})
			if got := fmt.Sprint(string(body), err); !strings.Contains(got, want) {
				t.Errorf("timeout %q with a response after %v: %s, want %q", timeout, takes, got, want)
			}
		}
		f("", 15*time.Minute, "done")
		f("", time.Hour, "no response in time")
		f("2h", 2*time.Hour, "done")
		f("2h", 3*time.Hour, "no response in time")
	})
}
