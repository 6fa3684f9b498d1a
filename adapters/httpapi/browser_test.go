package httpapi

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/access"
)

// TestCrossOriginRequests sends what a browser sends for a form or script of another site.
func TestCrossOriginRequests(t *testing.T) {
	rg := newRig(t, func(c *Config) { c.Tokens.AddAdmin("AUTH_TOKEN", access.DevelopmentToken) })
	rg.acceptWrites()
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	f := func(want int, host string, headers ...string) {
		t.Helper()
		r := request("POST", "/write?p="+access.DevelopmentToken, "m a=1", headers...)
		r.Header.Del("Authorization")
		r.Host = host
		w := rg.do(r)
		if w.Code != want || want == http.StatusForbidden && !strings.Contains(w.Body.String(), `"reason":`) {
			t.Errorf("Host %s %v: %d %s, want %d", host, headers, w.Code, w.Body, want)
		}
		for name, values := range defaultHeaders {
			if got := w.Header().Get(name); got != values[0] {
				t.Errorf("%s is %q, want %q", name, got, values[0])
			}
		}
	}
	const yes, no = http.StatusNoContent, http.StatusForbidden
	f(yes, "localhost:8080")
	f(yes, "localhost:8080", "Sec-Fetch-Site", "same-origin")
	f(yes, "localhost:8080", "Origin", "http://localhost:8080")
	f(no, "localhost:8080", "Sec-Fetch-Site", "cross-site")
	f(no, "localhost:8080", "Sec-Fetch-Site", "same-site")
	f(no, "localhost:8080", "Origin", "https://example.com")
	f(no, "localhost:8080", "Origin", "null")
	f(yes, "localhost:8080")
	// With DNS rebinding, the page's name resolves to this server and counts as the same site.
	f(no, "example.com:8080", "Origin", "http://example.com:8080", "Sec-Fetch-Site", "same-origin")
	f(no, "example.com")
	f(no, "127.0.0.1.example.com:8080")
	for _, host := range []string{"127.0.0.1:8080", "[::1]:8080", "::1", "worker-1:8080", "worker-1"} {
		f(yes, host)
	}
	// Browsers attach Basic automatically. Bearer and Token come from programs, or from pages that passed a preflight.
	for scheme, want := range map[string]int{
		"Bearer " + token: yes, "Token " + token: yes,
		"Basic " + base64.StdEncoding.EncodeToString([]byte("u:"+token)): no,
	} {
		r := request("POST", "/write", "m a=1", "Authorization", scheme, "Origin", "https://example.com",
			"Sec-Fetch-Site", "cross-site")
		if w := rg.do(r); w.Code != want {
			t.Errorf("%.6s for another site: %d %s, want %d", scheme, w.Code, w.Body, want)
		}
	}
	// A private token is accepted under any host name.
	r := request("GET", "/health", "")
	r.Host = "metrics.example.com"
	if w := rg.do(r); w.Code != http.StatusOK {
		t.Errorf("another token for a name with dots: %d %s", w.Code, w.Body)
	}
}
