// Package hostile attacks real nodes as strangers, clients and web pages can, and checks that others are still served.
// Each test is an attack that once succeeded; -binary runs it against another build.
package hostile

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// patience is how long other clients wait for a response during an attack, on a busy machine.
const patience = 20 * time.Second

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		os.Exit(nodetest.Run(m))
	}
}

// start runs a single node, which takes node.Token, until the end of the test.
func start(t *testing.T, environment ...string) (*node.Process, *node.Client) {
	t.Helper()
	environment = append([]string{"AUTH_TOKEN=" + node.Token, "BIND_ADDR=127.0.0.1", "SHARDS=2", "STORAGE=memory"},
		environment...)
	p, err := node.Start(context.Background(), nodetest.Binary(), t.TempDir(), environment...)
	if err != nil {
		t.Fatal(err)
	}
	c := p.NewClient(8).WithTimeout(patience)
	t.Cleanup(func() {
		c.Close()
		p.Kill()
	})
	return p, c
}

// expect sends a request that must get this status.
func expect(t *testing.T, c *node.Client, status int, method, path, body string, header ...string) node.Response {
	t.Helper()
	a, err := c.Do(t.Context(), method, path, body, header...)
	if err != nil || a.Status != status {
		t.Fatalf("%s %.80s: %d %.300s, %v, want %d", method, path, a.Status, a.Body, err, status)
	}
	return a
}

// dial opens a connection to address that sends text, from the machine from if that is not empty.
func dial(ctx context.Context, address, from, text string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: patience}
	if from != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(from)}
	}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if _, err := io.WriteString(conn, text); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// crowd is many connections that somebody keeps open.
type crowd struct {
	mu struct {
		sync.Mutex
		conns []net.Conn
	}
}

// open adds a connection to address that sends text.
func (c *crowd) open(ctx context.Context, address, text string) (net.Conn, error) {
	conn, err := dial(ctx, address, "", text)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.conns = append(c.mu.conns, conn)
	return conn, nil
}

func (c *crowd) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.mu.conns {
		_ = conn.Close()
	}
}

// request is the text of an HTTP request with the token.
func request(line string, headers ...string) string {
	return strings.Join(append([]string{line + " HTTP/1.1", "Host: localhost", "Authorization: Bearer " + node.Token},
		headers...), "\r\n") + "\r\n\r\n"
}

// addressOf returns host:port of a node.
func addressOf(p *node.Process) string { return strings.TrimPrefix(p.URL, "http://") }
