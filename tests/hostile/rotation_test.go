package hostile

import (
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/certs"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// load is clients that write through all nodes over HTTPS, with one token.
type load struct {
	token struct {
		sync.RWMutex // held for reading during each request
		text         string
	}
	transport *http.Transport
	requests  atomic.Int64
	failed    atomic.Pointer[string] // the first failure
}

// send writes a sample, over a new connection if fresh, and returns the status, 0 for none.
func (l *load) send(ctx context.Context, url, token string, fresh bool) (status int, problem string) {
	return l.post(ctx, url+"/metrics", `{"metric_name":"m","value":1}`, token, fresh)
}

func (l *load) post(ctx context.Context, url, body, token string, fresh bool) (status int, problem string) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	req.Close = fresh
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := (&http.Client{Transport: l.transport, Timeout: patience}).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	_ = resp.Body.Close()
	return resp.StatusCode, resp.Status
}

func (l *load) run(ctx context.Context, nodes []*fleet.Node) {
	for i := 0; ctx.Err() == nil; i++ {
		l.token.RLock()
		status, problem := l.send(context.WithoutCancel(ctx), "https://"+nodes[i%len(nodes)].Address,
			l.token.text, i%4 == 0)
		l.token.RUnlock()
		l.requests.Add(1)
		if status != http.StatusCreated {
			l.failed.CompareAndSwap(nil, &problem)
		}
	}
}

// use makes all clients use another token. None uses the former one afterwards.
func (l *load) use(token string) {
	l.token.Lock()
	defer l.token.Unlock()
	l.token.text = token
}

// TestRotation changes the token of clients, the certificate of all nodes and the key of the cluster under load.
func TestRotation(t *testing.T) {
	tier.Long(t)
	expires := time.Now().Add(time.Hour)
	authority := certs.New(t, "authority", expires, nil)
	first, second := certs.New(t, "first", expires, authority), certs.New(t, "second", expires, authority)
	folder := t.TempDir()
	file := func(name, content string) string {
		t.Helper()
		return writeFile(t, folder, name, []byte(content))
	}
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: folder, Workers: 2, Direct: true, Environment: []string{
			"SHARDS=2", "STORAGE=memory", "TOKENS_FILE=" + file("tokens", "agent write first-token\n"),
			"TLS_CERT_FILE=" + file("cert", string(first.Certificate)),
			"TLS_KEY_FILE=" + file("key", string(first.Key)),
			// nodes need no certificates for each other
			"TLS_CLIENT_CA_FILE=" + file("authority", string(authority.Certificate)),
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	l := &load{transport: &http.Transport{
		TLSClientConfig: certs.Client(t, certs.New(t, "agent", expires, authority), authority),
	}}
	defer l.transport.CloseIdleConnections()
	l.use("first-token")
	// everywhere waits until each node responds to a write with this token with the status.
	everywhere := func(status int, token string) {
		t.Helper()
		for _, n := range f.Nodes {
			await(t, f, func() bool {
				got, _ := l.send(t.Context(), "https://"+n.Address, token, true)
				return got == status
			})
		}
	}
	for _, n := range f.Nodes {
		if err := n.Launch(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	everywhere(http.StatusCreated, "first-token")

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for range 4 {
		clients.Go(func() { l.run(ctx, f.Nodes) })
	}
	file("tokens", "agent write first-token\nagent write second-token\n")
	everywhere(http.StatusCreated, "second-token")
	l.use("second-token")
	file("tokens", "agent write second-token\n")
	everywhere(http.StatusUnauthorized, "first-token")
	file("cert", string(second.Certificate))
	file("key", string(second.Key))
	for _, n := range f.Nodes {
		await(t, f, func() bool { return shown(t, n.Address, l.transport.TLSClientConfig) == "second" })
	}
	await(t, f, func() bool {
		status, _ := l.post(t.Context(), "https://"+f.Nodes[0].Address+"/cluster/key", "", node.Token, true)
		return status == http.StatusOK
	})
	stop()
	clients.Wait()
	if problem := l.failed.Load(); problem != nil {
		f.Logs(t.Output())
		t.Errorf("a request failed: %s", *problem)
	}
	t.Logf("%d requests", l.requests.Load())
	expect(t, f.Nodes[0].Client, http.StatusBadRequest, "GET", "/health", "") // in plain HTTP
}

func writeFile(tb testing.TB, folder, name string, content []byte) string {
	tb.Helper()
	path := filepath.Join(folder, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		tb.Fatal(err)
	}
	return path
}

// await waits until done returns true.
func await(t *testing.T, f *fleet.Fleet, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(3 * patience); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.Logs(t.Output())
			t.Fatal("it did not happen in time")
		}
	}
}

// shown returns the name in the certificate that a node shows.
func shown(t *testing.T, address string, config *tls.Config) string {
	t.Helper()
	conn, err := (&tls.Dialer{Config: config}).DialContext(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	secured, ok := conn.(*tls.Conn)
	if !ok {
		t.Fatalf("%T is no TLS connection", conn)
	}
	return secured.ConnectionState().PeerCertificates[0].Subject.CommonName
}
