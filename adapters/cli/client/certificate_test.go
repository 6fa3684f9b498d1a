package client

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

func TestAdviceFitsTheCertificate(t *testing.T) {
	tomorrow := time.Now().AddDate(0, 0, 1)
	authority := certs.New(t, "CA", tomorrow, nil)
	f := func(served *certs.Pair, name, want string) {
		t.Helper()
		pair, err := tls.X509KeyPair(served.Certificate, served.Key)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
		server.StartTLS()
		defer server.Close()
		trusting := certs.Client(t, nil, authority)
		trusting.ServerName = name
		c := New(Server{URL: server.URL, TLS: trusting})
		defer c.Close()
		if _, err := c.Fetch(t.Context(), Request{Path: "/"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error=%v, want %q", err, want)
		}
	}
	f(certs.New(t, "db", time.Now().Add(-time.Minute), authority), "", "renew the certificate")
	f(certs.New(t, "db", tomorrow, authority), "other", "use one of its names")
	f(certs.New(t, "db", tomorrow, nil), "", "--ca")
}
