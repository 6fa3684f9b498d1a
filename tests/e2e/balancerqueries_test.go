package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// balancedMocks is the shipped load balancer before three servers, which respond with their number and the size of the
// request's body.
type balancedMocks struct {
	t       *testing.T
	client  *node.Client
	servers []*httptest.Server

	unready      atomic.Bool
	failedChecks atomic.Int64
}

func newBalancedMocks(t *testing.T) *balancedMocks {
	t.Helper()
	address, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	b := &balancedMocks{t: t, client: node.NewClient("http://"+address, 1)}
	t.Cleanup(b.client.Close)
	config := substitute(t, readPage(t, "deploy/haproxy.cfg"), "bind :80", "bind "+address)
	for i := range 3 {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" && b.unready.Load() {
				b.failedChecks.Add(1)
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			bytes, _ := io.Copy(io.Discard, r.Body) // The caller checks the size.
			_, _ = fmt.Fprint(w, i, bytes)
		}))
		server.Config.SetKeepAlivesEnabled(false) // A request that meets a closing connection is not retried.
		t.Cleanup(server.Close)
		b.servers = append(b.servers, server)
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8080", i+1), server.Listener.Addr().String())
	}
	if strings.Count(config, "\n    server ")+1 != strings.Count(config, " 127.") {
		t.Fatalf("not all addresses are those of this test:\n%s", config)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	program := tool.Find(t, "/usr/sbin/haproxy", "haproxy")
	haproxy, err := node.Spawn(t.Context(), program, nil, "-db", "-n", "40", "-f", file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(haproxy.Kill)
	if err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		_, err := b.client.Do(ctx, http.MethodGet, "/readyz", "")
		return err
	}); err != nil {
		t.Fatal(err, haproxy.Log())
	}
	return b
}

// serverOf returns the number of the server that has got the whole request.
func (b *balancedMocks) serverOf(method, path, body string) (server int) {
	b.t.Helper()
	r := do(b.t, b.client, http.StatusOK, method, path, body, "Content-Type", "application/x-www-form-urlencoded")
	var bytes int
	if _, err := fmt.Sscan(r.Body, &server, &bytes); err != nil || bytes != len(body) {
		b.t.Fatalf("%s: the response %q, want a body of %d bytes", path, r.Body, len(body))
	}
	return server
}

// slowly is a body that arrives after a pause.
type slowly struct {
	io.Reader
	pause time.Duration
}

func (s *slowly) Read(p []byte) (int, error) {
	time.Sleep(s.pause)
	s.pause = 0
	return s.Reader.Read(p)
}

func TestBalancerKeepsQueriesOnOneNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBalancedMocks(t)
	const requests = 96
	form := func(i int) string { return "query=" + url.QueryEscape(fmt.Sprintf("sum(rate(metric_%d[5m]))", i)) }
	var queries, writes [3]int
	var homes [requests]int
	for i := range requests {
		homes[i] = b.serverOf(http.MethodGet, "/api/v1/query_range?step=15&"+form(i), "")
		queries[homes[i]]++
		if b.serverOf(http.MethodPost, "/api/v1/query_range", "end="+strconv.Itoa(i)+"&"+form(i)) != homes[i] ||
			b.serverOf(http.MethodPost, "/api/v1/query?"+form(i), "") != homes[i] {
			t.Errorf("query %d has changed its node", i)
		}
		writes[b.serverOf(http.MethodPost, "/write", form(0))]++
	}
	if slices.Min(writes[:]) != requests/3 || slices.Min(queries[:]) < requests/5 {
		t.Errorf("the nodes have got %v writes and %v queries, want equal and similar shares", writes, queries)
	}

	b.serverOf(http.MethodPost, "/api/v1/query", form(0)+strings.Repeat("+", 1<<20))
	b.serverOf(http.MethodGet, "/api/v1/query?"+form(0)+strings.Repeat("+", 100<<10), "")
	slow, err := http.NewRequestWithContext(t.Context(), http.MethodPost, b.client.URL()+"/api/v1/query",
		&slowly{strings.NewReader(form(0)), 7 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(slow)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		t.Errorf("a slow query: %+v, %v", response, err)
	}

	b.servers[0].Close()
	for i := range requests { // before and after the checks notice it
		if got := b.serverOf(http.MethodPost, "/api/v1/query", form(i)); homes[i] != 0 && got != homes[i] {
			t.Errorf("query %d has left its running node %d for %d", i, homes[i], got)
		}
	}

	b.servers[1].Close() // Without a quorum the last node is not ready, but serves level=none.
	b.unready.Store(true)
	if err := fleet.Await(t.Context(), time.Minute, func(context.Context) error {
		if b.failedChecks.Load() < 4 {
			return errors.New("the checks have not noticed it")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for i := range 12 {
		b.serverOf(http.MethodGet, "/api/v1/query?"+form(i), "")
	}
}
