package docker

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log" //nolint:depguard // net/http needs this type for its error log
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/certs"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	bundlePath = "/etc/ssl/certs/ca-certificates.crt"
	// rootsMin is well below the number of roots in Debian's bundle.
	rootsMin = 100
)

// checkHTTPS shows that the image has public root certificates, and that notifications are verified against them. A
// receiver with a private authority is rejected. It gets the alert once that authority is appended to the image's
// bundle.
func checkHTTPS(ctx context.Context, t *testing.T, s *stack) {
	t.Helper()
	bundle := s.do(ctx, t, "docker", "run", "--rm", "--network", "none", "--entrypoint", "cat", s.image, bundlePath)
	roots := strings.Count(bundle, "BEGIN CERTIFICATE")
	if roots < rootsMin || !x509.NewCertPool().AppendCertsFromPEM([]byte(bundle)) {
		t.Fatalf("%s has %d certificates, want at least %d", bundlePath, roots, rootsMin)
	}
	authority := certs.New(t, "authority", time.Now().Add(time.Hour), nil)
	url, notifications := startReceiver(t, authority)

	client := s.startWithWebhook(ctx, t, url, "")
	response, err := client.Do(ctx, http.MethodPost, "/alerts/test", "")
	if err != nil || !strings.Contains(response.Body, "unknown authority") {
		t.Errorf("with the image's bundle alone: %s, %v, want an unknown authority", response.Body, err)
	}

	client = s.startWithWebhook(ctx, t, url, bundle+"\n"+string(authority.Certificate))
	const rules = "groups: [{name: g, interval: 1s, rules: [{alert: OverHTTPS, expr: vector(1)}]}]"
	response, err = client.Do(ctx, http.MethodPut, "/rules/https", rules)
	if err != nil || response.Status != http.StatusCreated {
		t.Fatalf("PUT /rules/https: %+v, %v", response, err)
	}
	select {
	case body := <-notifications:
		if !strings.Contains(body, "OverHTTPS") {
			t.Errorf("the receiver got %s, want the alert OverHTTPS", body)
		}
		t.Logf("the image has %d roots; with one more in its bundle the alert arrived over https", roots)
	case <-time.After(commandMax):
		t.Error("no notification arrived")
	}
}

// startReceiver starts an https server on loopback. The channel gets the first body that it receives.
func startReceiver(t *testing.T, authority *certs.Pair) (url string, bodies <-chan string) {
	t.Helper()
	leaf := certs.New(t, "receiver", time.Now().Add(time.Hour), authority)
	certificate, err := tls.X509KeyPair(leaf.Certificate, leaf.Key)
	if err != nil {
		t.Fatal(err)
	}
	received := make(chan string, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // A short body fails the test.
		select {
		case received <- string(body):
		default:
		}
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // One handshake is meant to fail.
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, received
}

// startWithWebhook starts a single node on the host's loopback interface, where it reaches the receiver. A bundle that
// is not empty replaces that of the image. The container is removed when the test ends.
func (s *stack) startWithWebhook(ctx context.Context, t *testing.T, webhook, bundle string) *node.Client {
	t.Helper()
	free, err := fleet.FreeAddress(ctx, "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := strings.Cut(free, ":")
	id := s.do(ctx, t, "docker", "create", "--network", "host", "--env", "BIND_ADDR=127.0.0.1", "--env", "PORT="+port,
		"--env", "AUTH_TOKEN="+node.Token, "--env", "SHARDS=1", "--env", "ALERT_WEBHOOK_URL="+webhook, s.image)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeMax)
		defer cancel()
		s.try(ctx, t, "docker", "rm", "--force", "--volumes", id)
	})
	if bundle != "" {
		file := filepath.Join(t.TempDir(), "bundle.crt")
		if err := os.WriteFile(file, []byte(bundle), 0o644); err != nil { // The container's user reads it.
			t.Fatal(err)
		}
		s.do(ctx, t, "docker", "cp", file, id+":"+bundlePath)
	}
	s.do(ctx, t, "docker", "start", id)
	client := node.NewClient("http://127.0.0.1:"+port, 1)
	t.Cleanup(client.Close)
	for deadline := time.Now().Add(healthyMax); ; time.Sleep(healthPoll) {
		response, err := client.Do(ctx, http.MethodGet, "/readyz", "")
		if err == nil && response.Status == http.StatusOK {
			return client
		}
		if time.Now().After(deadline) {
			t.Fatalf("the node is not ready: %+v, %v\n%s", response, err, s.do(ctx, t, "docker", "logs", id))
		}
	}
}
