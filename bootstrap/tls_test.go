package bootstrap

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

// certified returns options of a node in memory with this certificate.
func certified(t *testing.T, pair *certs.Pair) map[string]string {
	t.Helper()
	folder := t.TempDir()
	c := map[string]string{
		"STORAGE": "memory", "DATA_DIR": filepath.Join(folder, "none"),
		"TLS_CERT_FILE": filepath.Join(folder, "cert"), "TLS_KEY_FILE": filepath.Join(folder, "key"),
	}
	rewrite(t, c["TLS_CERT_FILE"], string(pair.Certificate))
	rewrite(t, c["TLS_KEY_FILE"], string(pair.Key))
	return c
}

// TestHTTPS queries a node with a certificate: over https, over http, and as the health command does.
func TestHTTPS(t *testing.T) {
	pair := certs.New(t, "node", time.Now().Add(time.Hour), nil)
	environment := certified(t, pair)
	environment["TLS_CLIENT_CA_FILE"] = write(t, string(pair.Certificate))
	n := newNode(t, environment)
	client := http.Client{
		Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: certs.Client(t, pair, pair)},
	}
	get := func(url string) (string, error) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
		if err != nil {
			return "", err
		}
		req.Header.Set("Authorization", "Bearer "+access.DevelopmentToken)
		resp, err := client.Do(req)
		if err != nil {
			return "", err
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		return string(text), err
	}
	err := during(t, n, func() {
		address := n.Addr().String()
		if text, err := get("https://" + address + "/metrics"); err != nil ||
			!strings.Contains(text, "\nraftmetrics_tls_certificate_expiry_timestamp_seconds ") {
			t.Errorf("https: %s, %v, want the gauge of the certificate's expiry", text, err)
		}
		for _, path := range []string{"/metrics", "/livez"} {
			if text, err := get("http://" + address + path); err != nil || !strings.Contains(text, `"https_required"`) {
				t.Errorf("http %s: %s, %v, want a rejection", path, text, err)
			}
		}
		_, port, _ := strings.Cut(address, ":")
		environment := maps.Clone(environment)
		environment["PORT"] = port
		for deadline := time.Now().Add(10 * time.Second); ; { // the node starts
			var out, complaints bytes.Buffer
			code := Run(context.Background(), []string{"health"}, func(name string) string {
				return environment[name]
			}, nil, &out, &complaints)
			if code == cli.ExitOK {
				break
			}
			if !strings.Contains(out.String(), "starting") || time.Now().After(deadline) {
				t.Errorf("raftmetrics health: exit code %d, %s %s", code, &out, &complaints)
				break
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTLSRejections(t *testing.T) {
	pair, other := certs.New(t, "a", time.Now().Add(time.Hour), nil), certs.New(t, "b", time.Now().Add(time.Hour), nil)
	f := func(name, value, want string) {
		t.Helper()
		environment := certified(t, pair)
		environment[name] = value
		if _, err := load(environment, nil); fault.KindOf(err) != fault.Invalid ||
			!strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s=%q: %v, want an Invalid error that begins with %s", name, value, err, want)
		}
	}
	f("TLS_KEY_FILE", "", "TLS_KEY_FILE: is missing")
	f("TLS_CERT_FILE", "", "TLS_CERT_FILE: is missing")
	f("TLS_CERT_FILE", "no such file", "TLS_CERT_FILE: is \"no such file\"")
	f("TLS_KEY_FILE", write(t, string(other.Key)), "TLS_CERT_FILE: the certificate and its key")
	f("TLS_CLIENT_CA_FILE", write(t, "none"), "TLS_CERT_FILE: the CA file")
	if _, err := load(map[string]string{"TLS_CLIENT_CA_FILE": write(t, string(pair.Certificate))}, nil); err == nil ||
		!strings.HasPrefix(err.Error(), "TLS_CLIENT_CA_FILE") {
		t.Errorf("TLS_CLIENT_CA_FILE alone: %v", err)
	}
}
