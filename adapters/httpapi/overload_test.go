package httpapi

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
)

// TestOverloadNeverMakesAgentsDropSamples checks that overload never yields a 4xx status, which agents do not retry.
func TestOverloadNeverMakesAgentsDropSamples(t *testing.T) {
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		f := func(why, target string, length int, body string) {
			t.Helper()
			conn := s.raw(t, "POST "+target+" HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer "+token+
				"\r\nContent-Type: application/x-protobuf\r\nConnection: close\r\n"+
				fmt.Sprintf("Content-Length: %d\r\n\r\n", length)+body)
			defer closeNow(t, conn)
			response, err := io.ReadAll(conn)
			wantDelay := target != "/write" && target != "/api/v2/write" // InfluxDB's clients back off by themselves.
			if err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 503 ") ||
				strings.Contains(string(response), "\r\nRetry-After: 1\r\n") != wantDelay {
				t.Errorf(
					"POST %s with %s: %v %.300s, want 503 and Retry-After=%v",
					target,
					why,
					err,
					response,
					wantDelay,
				)
			}
		}
		for _, target := range []string{
			"/write", "/api/v2/write", "/api/v1/write", "/v1/metrics", "/api/v1/otlp/v1/metrics",
		} {
			f("a slow upload", target, 5, "{")
			release := s.exhaustBodyBudget(t, target)
			f("no memory for bodies", target, admission.ReserveStepBytes+1, "m a=1")
			release()
			for range RequestsInFlightMaxDefault {
				s.requests.Enter(-1)
			}
			f("too many requests", target, 5, "m a=1")
			for range RequestsInFlightMaxDefault {
				s.requests.Leave()
			}
		}
		synctest.Wait()
	})
}
