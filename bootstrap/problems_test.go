package bootstrap

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

// logged returns a node that does not run yet, and its log.
func logged(t *testing.T, environment map[string]string) (*Node, *testLog) {
	t.Helper()
	c, err := load(environment, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	log := newTestLog()
	n, err := NewNode(t.Context(), c, zerolog.New(log))
	if err != nil {
		t.Fatal(err)
	}
	return n, log
}

// TestHealthWarnsOfTheSeriesLimit fills a metric up to its series limit.
func TestHealthWarnsOfTheSeriesLimit(t *testing.T) {
	t.Parallel()
	n, log := logged(t, map[string]string{"STORAGE": "memory", "SHARDS": "1", "SERIES_PER_METRIC_MAX": "5"})
	if err := during(t, n, func() {
		for i := range 5 {
			if i == 4 {
				log.await(t, `"problem":"series_limit"`,
					"new series of the metric m will be rejected at 5: shard 0 has 4")
			}
			if status, body := doRequest(t, n, http.MethodPost, "/metrics",
				fmt.Sprintf(`{"metric_name":"m","value":1,"tags":{"series":"%d"}}`, i)); status != http.StatusCreated {
				t.Fatalf("POST: %d %s", status, body)
			}
		}
		if got := n.find("series_limit"); !strings.Contains(got,
			"new series of the metric m are rejected: shard 0 has 5") {
			t.Errorf("at the limit it says %q", got)
		}
	}); err != nil {
		t.Error(err)
	}
}

// TestHealthWarnsOfCertificateExpiry starts with a certificate that expires soon, and replaces it.
func TestHealthWarnsOfCertificateExpiry(t *testing.T) {
	t.Parallel()
	pair := func(left time.Duration) *certs.Pair { return certs.New(t, "localhost", time.Now().Add(left), nil) }
	environment := certified(t, pair(13*24*time.Hour))
	n, log := logged(t, environment)
	if err := during(t, n, func() {
		log.await(t, `"problem":"certificate_expires"`, "the certificate in TLS_CERT_FILE expires on")
		renewed := pair(15 * 24 * time.Hour)
		rewrite(t, environment["TLS_CERT_FILE"], string(renewed.Certificate))
		rewrite(t, environment["TLS_KEY_FILE"], string(renewed.Key))
		log.await(t, "a problem is over", "certificate_expires")
		expired := pair(-time.Hour)
		if err := n.certificate.Replace(https.Files{Certificate: expired.Certificate, Key: expired.Key}); err != nil {
			t.Fatal(err)
		}
		if got := n.find("certificate_expires"); !strings.Contains(got, "clients reject the certificate") {
			t.Errorf("of an expired certificate it says %q", got)
		}
	}); err != nil {
		t.Error(err)
	}
}

// TestHealthWarnsOfTokenExpiry expects the token's line number, because not every reader of /health may see its name.
func TestHealthWarnsOfTokenExpiry(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory", "AUTH_TOKEN": "token-of-admin"})
	day := func(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly) }
	f := func(line, want string) {
		t.Helper()
		if err := n.tokens.Replace([]byte("# clients\n" + line)); err != nil {
			t.Fatal(err)
		}
		if got := n.find("token_ends"); !strings.Contains(got, want) || (got == "") != (want == "") ||
			strings.Contains(got, "grafana") {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	f("grafana read token-of-grafana", "")
	f("grafana read token-of-grafana until="+day(20), "")
	f("grafana read token-of-grafana until="+day(10), "line 2 of TOKENS_FILE ends on "+day(10))
	f("grafana read token-of-grafana until="+day(-1), "line 2 of TOKENS_FILE ended on "+day(-1))
	if err := during(t, n, func() {}); err != nil {
		t.Error(err)
	}
}

// find runs the health check with a code once, and returns what it finds.
func (n *Node) find(code string) string {
	checks := n.checks()
	return checks[slices.IndexFunc(checks, func(c health.Check) bool { return c.Code == code })].Find()
}
