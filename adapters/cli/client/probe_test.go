package client

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestProbe(t *testing.T) {
	const body = `{"node_id":"a"}`
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" || r.Header.Get("Authorization") != "Bearer token-of-mine" {
			t.Errorf("requested %s with %q", r.URL, r.Header.Get("Authorization"))
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	for _, status = range []int{http.StatusOK, http.StatusServiceUnavailable, http.StatusUnauthorized} {
		var out bytes.Buffer
		err := Probe(t.Context(), Server{URL: server.URL, Token: "token-of-mine"}, &out)
		if (err == nil) != (status == http.StatusOK) || out.String() != body {
			t.Errorf("status %d: Probe=%v, out=%q", status, err, out.String())
		}
	}
	server.Close()
	server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "ready\n")
		if r.URL.Path != "/readyz" || r.Header.Get("Authorization") != "" {
			t.Errorf("without a token: requested %s with %q", r.URL, r.Header.Get("Authorization"))
		}
	}))
	if err := Probe(t.Context(), Server{URL: server.URL, Token: ""}, io.Discard); err != nil {
		t.Errorf("without a token: Probe=%v", err)
	}
	server.Close()
	if err := Probe(t.Context(), Server{URL: server.URL, Token: "token-of-mine"}, io.Discard); err == nil {
		t.Error("no server: Probe=nil, want an error")
	}
}
