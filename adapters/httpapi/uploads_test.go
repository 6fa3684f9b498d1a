package httpapi

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
)

// exhaustBodyBudget reserves the whole memory budget for bodies, which must be free, until release is called.
func (rg *rig) exhaustBodyBudget(tb testing.TB, when string) (release func()) {
	tb.Helper()
	s, free := rg.bodies.Admit(rg.config.BodyBytesInFlightMax, nil)
	if free {
		_, free = s.Reach(rg.config.BodyBytesInFlightMax)
	}
	if !free {
		tb.Fatalf("%s: the body budget was not released", when)
	}
	s.End()
	return s.Close
}

// limitBodies gives writes a smaller budget than Config allows.
func (rg *rig) limitBodies(tb testing.TB, bytesMax int64) {
	tb.Helper()
	rg.bodies = admission.NewBodies(bytesMax, nil)
	rg.replacePorts(tb, func(*Ports) {}) // passes the budget on
}

// upload announces a body of the given length and sends text.
func (s *served) upload(t *testing.T, announced int, text string) net.Conn {
	t.Helper()
	return s.uploadTo(t, "POST /metrics", announced, text)
}

func (s *served) uploadTo(t *testing.T, target string, announced int, text string) net.Conn {
	t.Helper()
	return s.raw(t,
		fmt.Sprintf("%s HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer %s\r\nContent-Type: "+
			"application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s",
			target, token, announced, text))
}

func TestIdleUploadsReserveNoMemory(t *testing.T) {
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		s.acceptWrites()
		for range 2 * BodyBytesInFlightMaxDefault / admission.BodyBytesMax {
			defer closeNow(t, s.upload(t, admission.BodyBytesMax, "["))
		}
		synctest.Wait()
		if status, text := s.do(t, "POST", "/metrics", oneSample); status != http.StatusCreated {
			t.Errorf("a write next to silent uploads: %d %s", status, text)
		}
	})
}

func TestStalledUploadsAreEvictedForMemory(t *testing.T) {
	const bodyBytes = 4 * admission.ReserveStepBytes
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		s.acceptWrites()
		s.limitBodies(t, 2*bodyBytes)
		long := strings.Repeat(" ", bodyBytes-1)
		first := s.upload(t, bodyBytes, long)
		defer closeNow(t, first)
		<-time.After(time.Second)
		second := s.upload(t, bodyBytes, long)
		defer closeNow(t, second)
		synctest.Wait()
		if status, text := s.do(t, "POST", "/metrics", oneSample); status != http.StatusCreated {
			t.Errorf("a small write over the budget: %d %s", status, text)
		}
		large := oneSample + strings.Repeat(" ", admission.ReserveStepBytes)
		if status, text := s.do(t, "POST", "/metrics", large); status != http.StatusTooManyRequests {
			t.Errorf("a write over the budget: %d %s, want 429", status, text)
		}
		<-time.After(admission.StalledAfter - time.Second)
		if status, text := s.do(t, "POST", "/metrics", large); status != http.StatusCreated {
			t.Errorf("a write next to an upload that has stalled: %d %s", status, text)
		}
		if status, text := roundTrip(t, first, ""); status != http.StatusTooManyRequests {
			t.Errorf("the stalled upload: %d %s, want 429", status, text)
		}
		if status, text := roundTrip(t, second, oneSample[:1]); status != http.StatusBadRequest {
			// has the announced length, but is not JSON
			t.Errorf("the upload that went on: %d %s, want 400", status, text)
		}
	})
}

func TestStalledUploadsAreEvictedForRequests(t *testing.T) {
	targets := []string{
		"POST /metrics", "POST /write", "POST /query", "POST /api/v1/query", "POST /api/v1/series",
		"POST /cluster/nodes", "PUT /cluster/retention",
	}
	serve(t, func(c *Config) { c.RequestsInFlightMax = len(targets) }, func(t *testing.T, s *served) {
		t.Helper()
		s.acceptWrites()
		for _, target := range targets {
			defer closeNow(t, s.uploadTo(t, target, 100, "["))
		}
		synctest.Wait()
		if status, text := s.do(t, "POST", "/metrics", oneSample); status != http.StatusTooManyRequests {
			t.Errorf("a request too many: %d %s, want 429", status, text)
		}
		<-time.After(admission.StalledAfter)
		for range targets { // each must evict a stalled upload
			s.requests.Enter(-1)
			if status, text := s.do(t, "POST", "/metrics", oneSample); status != http.StatusCreated {
				t.Errorf("a request next to uploads that have stalled: %d %s", status, text)
			}
		}
	})
}

// TestConcurrentUploadsDoNotDeadlock checks that uploads which together exceed the budget all finish, and that those
// which fit are stored.
func TestConcurrentUploadsDoNotDeadlock(t *testing.T) {
	const uploads, fit, bodyBytes = 6, 2, 16 * admission.ReserveStepBytes
	serve(t, nil, func(t *testing.T, s *served) {
		t.Helper()
		s.acceptWrites()
		s.limitBodies(t, fit*bodyBytes)
		body := oneSample + strings.Repeat(" ", bodyBytes-len(oneSample))
		statuses := make(chan int, uploads)
		for range uploads {
			go func() {
				conn := s.upload(t, bodyBytes, "")
				defer closeNow(t, conn)
				go func() { _, _ = io.WriteString(conn, body) }() // the server may stop reading
				status, _ := roundTrip(t, conn, "")
				statuses <- status
			}()
		}
		count := map[int]int{}
		for range uploads {
			count[<-statuses]++
		}
		if count[http.StatusCreated] < fit || count[http.StatusCreated]+count[http.StatusTooManyRequests] != uploads {
			t.Errorf("responses by status: %v, want at least %d stored and 429 for the others", count, fit)
		}
		synctest.Wait()
		if all, free := s.bodies.Admit(fit*bodyBytes, nil); !free {
			t.Error("not all of the budget is free afterwards")
		} else {
			all.Close()
		}
	})
}
