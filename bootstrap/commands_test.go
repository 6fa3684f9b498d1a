package bootstrap

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

// TestCommandTrustsGivenCA connects to a server whose certificate this machine does not trust.
func TestCommandTrustsGivenCA(t *testing.T) {
	pair := certs.New(t, "localhost", time.Now().Add(time.Hour), nil)
	certificate, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "yes")
	}))
	server.TLS = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	defer server.Close()
	doRequest := func(authority string) (string, error) {
		to, err := config.ServerOf(cli.ConnectionFlags{Server: strings.Replace(server.URL, "127.0.0.1", "localhost",
			1), Token: "t", CA: authority}, func(string) string { return "" })
		if err != nil {
			return "", err
		}
		c := client.New(to)
		defer c.Close()
		response, err := c.Fetch(t.Context(), client.Request{Path: "/"})
		return string(response), err
	}
	if _, err := doRequest(""); err == nil || !strings.Contains(err.Error(), "--ca") {
		t.Errorf("without --ca: %v", err)
	}
	if response, err := doRequest(write(t, string(pair.Certificate))); response != "yes" || err != nil {
		t.Errorf("with --ca: %q, %v", response, err)
	}
	if _, err := doRequest(write(t, "no certificate")); err == nil ||
		!strings.Contains(err.Error(), "has no certificate") {
		t.Errorf("with a file without certificate: %v", err)
	}
}

func TestCommandPresentsClientCertificate(t *testing.T) {
	expires := time.Now().Add(time.Hour)
	authority := certs.New(t, "authority", expires, nil)
	own, stranger := certs.New(t, "client", expires, authority), certs.New(t, "stranger", expires, nil)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, `{"metrics":[],"peer":"`+r.TLS.PeerCertificates[0].Subject.CommonName+`"}`)
	}))
	var certificate https.Certificate
	files := https.Files{Certificate: authority.Certificate, Key: authority.Key, ClientCA: authority.Certificate}
	if err := certificate.Replace(files); err != nil {
		t.Fatal(err)
	}
	server.TLS = certificate.Config()
	server.StartTLS()
	defer server.Close()
	ca, cert, key := write(
		t,
		string(authority.Certificate),
	), write(
		t,
		string(own.Certificate),
	), write(
		t,
		string(own.Key),
	)
	f := func(wantCode int, want string, flags ...string) {
		t.Helper()
		var out strings.Builder
		args := append([]string{"ls", "-o", "json", "--server", server.URL, "--token", "t", "--ca", ca}, flags...)
		code := Run(t.Context(), args, func(string) string { return "" }, nil, &out, &out)
		if code != wantCode || !strings.Contains(out.String(), want) {
			t.Errorf("%v: exit code %d, %s; want %d, %s", flags, code, &out, wantCode, want)
		}
	}
	f(cli.ExitOK, `"client"`, "--client-cert", cert, "--client-key", key)
	f(cli.ExitOK, `"client"`, "--client-cert", write(t, string(own.Certificate)+string(own.Key)))
	f(cli.ExitFailed, "with --client-cert")
	f(
		cli.ExitFailed,
		"with --client-cert",
		"--client-cert",
		write(t, string(stranger.Certificate)+string(stranger.Key)),
	)
	f(cli.ExitUsage, "cannot be used", "--client-cert", cert)
	f(cli.ExitUsage, "without --client-cert", "--client-key", key)
}
