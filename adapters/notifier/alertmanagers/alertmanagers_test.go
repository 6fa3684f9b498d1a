package alertmanagers_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/alertmanagers"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// one returns a notification of a firing or resolved alert.
func one(name string, ends bool) notification.Notification {
	fired := time.Now().Add(-time.Minute).Truncate(time.Second)
	labels := map[string]string{"alertname": name}
	n := notification.Notification{
		Group: "g", Identity: labels, Labels: labels, Fired: fired, Until: time.Now().Add(time.Hour),
	}
	if ends {
		n.Ended = fired.Add(time.Second)
	}
	return n
}

// serve returns an Alertmanager that responds with handle.
func serve(t *testing.T, handle http.HandlerFunc) alertmanagers.Server {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	u, err := url.Parse(server.URL + "/api/v2/alerts")
	if err != nil {
		t.Fatal(err)
	}
	return alertmanagers.Server{URL: u, Client: server.Client(), Timeout: 5 * time.Second}
}

// TestSlowOneDelaysNoOther also expects that a failed batch is retried in its order.
func TestSlowOneDelaysNoOther(t *testing.T) {
	stuck, tries := make(chan struct{}), 0
	slow := serve(t, func(http.ResponseWriter, *http.Request) { <-stuck })
	got := make(chan string, 100)
	good := serve(t, func(w http.ResponseWriter, r *http.Request) {
		tries++
		if tries == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		var list []struct {
			Labels           map[string]string
			StartsAt, EndsAt time.Time
		}
		if err := json.NewDecoder(r.Body).Decode(&list); err != nil {
			t.Error(err)
		}
		for _, a := range list {
			got <- a.Labels["alertname"] + " " + strconv.FormatBool(a.EndsAt.After(time.Now()))
		}
	})
	var s alertmanagers.Sender
	defer s.Stop()
	defer close(stuck)
	s.Use([]alertmanagers.Server{slow, good})
	s.Send([]notification.Notification{one("a", false), one("b", false)})
	s.Send([]notification.Notification{one("a", true)})
	for _, want := range []string{"a true", "b true", "a false"} {
		if text := <-got; text != want {
			t.Errorf("the Alertmanager got %q, want %q", text, want)
		}
	}
}

// rejecting is an Alertmanager that cannot be reached.
type rejecting struct{}

func (rejecting) RoundTrip(*http.Request) (*http.Response, error) { return nil, errors.New("refused") }

// TestOldFailuresAreForgotten expects that a node with nothing left to send stops reporting a failure.
func TestOldFailuresAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s alertmanagers.Sender
		defer s.Stop()
		s.Use([]alertmanagers.Server{
			{URL: &url.URL{Scheme: "http", Host: "am"}, Client: &http.Client{
				Transport: rejecting{},
			}, Timeout: time.Second},
		})
		s.Send([]notification.Notification{one("a", false)}) // for an hour
		time.Sleep(time.Minute)
		if len(s.Failing()) != 1 {
			t.Error("a failure is not shown")
		}
		time.Sleep(2 * time.Hour)
		if failing := s.Failing(); len(failing) != 0 {
			t.Errorf("a failure of two hours ago is shown: %v", failing)
		}
	})
}

func TestTry(t *testing.T) {
	good := serve(t, func(http.ResponseWriter, *http.Request) {})
	bad := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	bad.URL.User = url.UserPassword("u", "SECRET")
	var s alertmanagers.Sender
	defer s.Stop()
	s.Use([]alertmanagers.Server{good, bad})
	failed := 0
	for _, a := range s.Try(t.Context(), one("a", false)) {
		if strings.Contains(a.Receiver, "SECRET") {
			t.Errorf("%q has the password", a.Receiver)
		}
		if a.Err != nil {
			failed++
			if !strings.Contains(a.Err.Error(), "403") || strings.Contains(a.Err.Error(), "SECRET") {
				t.Errorf("the error is %v", a.Err)
			}
		}
	}
	if failed != 1 {
		t.Errorf("%d failed, want 1", failed)
	}
}

// TestAsConfigured loads an alerting section, changes it, and checks what arrives where.
func TestAsConfigured(t *testing.T) {
	type request struct{ path, user, label string }
	got := make(chan request, 10)
	server := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		var list []struct{ Labels map[string]string }
		if err := json.NewDecoder(r.Body).Decode(&list); err != nil {
			t.Error(err)
		}
		user, _, _ := r.BasicAuth()
		got <- request{r.URL.Path, user, list[0].Labels["site"] + list[0].Labels["replica"]}
	})
	source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), slog.New(slog.DiscardHandler))
	var s alertmanagers.Sender
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx, source, slog.New(slog.DiscardHandler)) }()
	for _, user := range []string{"me", "you"} {
		text := `
global: {external_labels: {site: rome, replica: a}}
alerting:
  alert_relabel_configs: [{regex: replica, action: labeldrop}]
  alertmanagers:
    - path_prefix: /am
      basic_auth: {username: ` + user + `, password: x}
      static_configs: [{targets: ["` + server.URL.Host + `", "drop.me:9093"]}]
      relabel_configs: [{source_labels: [__address__], regex: drop.*, action: drop}]
`
		if err := source.Use([]byte(text), nil, nil); err != nil {
			t.Fatal(err)
		}
		n := one("a", false)
		var keep bool
		n.Labels, keep = (alertmanagers.Decorator{Source: source}).Labels(n.Identity)
		if !keep {
			t.Fatal("the alert is dropped")
		}
		for found := false; !found; { // discovery takes a while
			s.Send([]notification.Notification{n})
			select {
			case r := <-got:
				if r.path != "/am/api/v2/alerts" || r.label != "rome" {
					t.Fatalf("the Alertmanager got %+v", r)
				}
				found = r.user == user
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestNothingIsKeptWithoutConfiguration runs a sender without PROMETHEUS_CONFIG, which must not hold alerts for later.
func TestNothingIsKeptWithoutConfiguration(t *testing.T) {
	got := make(chan string, 1)
	server := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- string(body)
	})
	var s alertmanagers.Sender
	defer s.Stop()
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if err := s.Run(ctx, nil, nil); err != nil {
		t.Fatal(err)
	}
	s.Send([]notification.Notification{one("early", false)})
	s.Use([]alertmanagers.Server{server})
	s.Send([]notification.Notification{one("late", false)})
	if body := <-got; strings.Contains(body, "early") {
		t.Errorf("an Alertmanager got %s", body)
	}
}

// accepting is an Alertmanager that accepts everything.
type accepting struct{}

func (accepting) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestOnlyChangesAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		var s alertmanagers.Sender
		s.Use([]alertmanagers.Server{{
			URL: &url.URL{Scheme: "http", Host: "am"}, Client: &http.Client{Transport: accepting{}},
			Timeout: time.Second, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		}})
		for _, n := range []notification.Notification{one("a", false), one("a", true)} {
			for range 10 {
				n.Until = time.Now().Add(4 * time.Minute)
				s.Send([]notification.Notification{n})
				time.Sleep(time.Minute)
			}
		}
		s.Stop()
		for _, want := range []string{"alerts=a firing=1 resolved=0", "alerts=a firing=0 resolved=1"} {
			if strings.Count(log.String(), want) != 1 {
				t.Errorf("the log is %q, want %q once", &log, want)
			}
		}
	})
}
