package hostile

import (
	"bufio"
	"net/http"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestForeignPages does what a web page of another site can make the browser of a developer do.
func TestForeignPages(t *testing.T) {
	_, c := start(t)
	const form = "/write?p=" + node.Token
	expect(t, c, http.StatusForbidden, "POST", form, "m value=1", "Authorization", "", "Content-Type", "text/plain",
		"Origin", "https://example.com", "Sec-Fetch-Site", "cross-site")
	expect(t, c, http.StatusForbidden, "POST", form, "m value=1", "Authorization", "", "Content-Type", "text/plain",
		"Origin", "https://example.com")
	expect(t, c, http.StatusNotFound, "GET", "/metrics/m", "")
}

// TestReboundName reads as a page whose name its owner lets resolve to the node.
func TestReboundName(t *testing.T) {
	p, c := start(t)
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
	if got := statusOf(t, p,
		"GET /metrics/m HTTP/1.1\r\nHost: pages.example.com\r\nSec-Fetch-Site: same-origin\r\nAuthorization: Bearer "+
			node.Token+"\r\nConnection: close\r\n\r\n"); got != http.StatusForbidden {
		t.Errorf("a request to pages.example.com got %d, want 403", got)
	}
}

// statusOf sends a raw request and returns the status of the response.
func statusOf(t *testing.T, p *node.Process, text string) int {
	t.Helper()
	conn, err := dial(t.Context(), addressOf(p), "", text)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}
