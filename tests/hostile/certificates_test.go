package hostile

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/certs"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestStrangersCertificates connects with the token, but without a certificate, or with a wrong one, to a node that
// wants certificates of its clients. Then another authority replaces the one that signs them.
func TestStrangersCertificates(t *testing.T) {
	expires := time.Now().Add(time.Hour)
	server := certs.New(t, "server", expires, nil)
	former, next := certs.New(t, "former", expires, nil), certs.New(t, "next", expires, nil)
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := strings.Cut(address, ":")
	folder := t.TempDir()
	p, err := node.Spawn(context.Background(), nodetest.Binary(), []string{
		"AUTH_TOKEN=" + node.Token, "BIND_ADDR=127.0.0.1", "PORT=" + port, "SHARDS=2", "STORAGE=memory",
		"DATA_DIR=" + filepath.Join(folder, "data"),
		"TLS_CERT_FILE=" + writeFile(t, folder, "cert", server.Certificate), "TLS_KEY_FILE=" + writeFile(t, folder,
			"key", server.Key),
		"TLS_CLIENT_CA_FILE=" + writeFile(t, folder, "authority", former.Certificate),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	metrics := func(own *certs.Pair) string {
		transport := &http.Transport{TLSClientConfig: certs.Client(t, own, server)}
		defer transport.CloseIdleConnections()
		return metricsOf(t, &http.Client{Transport: transport, Timeout: patience}, "https://"+address+"/metrics")
	}
	awaitNode := func(done func() bool) {
		t.Helper()
		for deadline := time.Now().Add(3 * patience); !done(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("it did not happen in time:\n%s", p.Log())
			}
		}
	}
	agent := certs.New(t, "agent", expires, former)
	expiry := fmt.Sprintf("raftmetrics_tls_certificate_expiry_timestamp_seconds %g\n",
		float64(server.Leaf.NotAfter.Unix()))
	awaitNode(func() bool { return strings.Contains(metrics(agent), expiry) })
	for name, own := range map[string]*certs.Pair{
		"no certificate": nil, "an expired one": certs.New(t, "agent", time.Now().Add(-time.Minute), former),
		"one of another authority": certs.New(t, "agent", expires, next),
	} {
		if metrics(own) != "" {
			t.Errorf("a client with %s got a response", name)
		}
	}
	writeFile(t, folder, "authority", next.Certificate)
	awaitNode(func() bool { return metrics(certs.New(t, "agent", expires, next)) != "" })
	if metrics(agent) != "" {
		t.Error("a certificate of the former authority is still accepted")
	}
}

// metricsOf returns the node's own metrics, or "" if it does not respond.
func metricsOf(t *testing.T, client *http.Client, url string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+node.Token)
	resp, err := client.Do(req)
	if err != nil {
		return ""
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(text)
}
