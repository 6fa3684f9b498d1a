package hostile

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestIdleConnections opens as many connections as a node accepts. Each sends one request without a token and stays
// open.
func TestIdleConnections(t *testing.T) {
	p, _ := start(t)
	var idle crowd
	defer idle.close()
	var openers sync.WaitGroup
	slots := make(chan struct{}, 64)
	for range 4096 {
		slots <- struct{}{}
		openers.Go(func() {
			defer func() { <-slots }()
			conn, err := idle.open(t.Context(), addressOf(p), "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
			if err == nil {
				_, err = conn.Read(make([]byte, 1))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	openers.Wait()
	c := p.NewClient(1).WithTimeout(patience)
	defer c.Close()
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
}

// TestIdleConnectionsLeaveFilesForTheLog opens more connections than the node may have files. It must go on: without a
// file for its log it would end.
func TestIdleConnectionsLeaveFilesForTheLog(t *testing.T) {
	const filesMax = 256
	p, err := node.Spawn(t.Context(), "/bin/sh",
		[]string{"DATA_DIR=" + t.TempDir(), "PORT=0", "SHARDS=2", "AUTH_TOKEN=" + node.Token, "BIND_ADDR=127.0.0.1"},
		"-c", fmt.Sprintf(`ulimit -n %d && exec "$0"`, filesMax), nodetest.Binary())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	if err := p.AwaitReady(t.Context()); err != nil {
		t.Fatalf("%v; its log:\n%s", err, p.Log())
	}
	var idle crowd
	defer idle.close()
	for range 2 * filesMax {
		if _, err := idle.open(t.Context(), addressOf(p),
			"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	c := p.NewClient(1).WithTimeout(patience)
	defer c.Close()
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
	expect(t, c, http.StatusOK, "POST", "/cluster/flush", "")
	expect(t, c, http.StatusOK, "POST", "/sql", "SELECT count(*) FROM m", "Content-Type", "application/sql")
}

// TestUnreadResponses opens as many connections as a node accepts. Each requests, without a token, more than the socket
// buffers hold, and reads one byte.
func TestUnreadResponses(t *testing.T) {
	tier.Long(t)
	p, _ := start(t)
	var silent crowd
	defer silent.close()
	for range 4200 {
		conn, err := silent.open(t.Context(), addressOf(p), "")
		if err != nil {
			t.Fatal(err)
		}
		if tcp, ok := conn.(*net.TCPConn); !ok || tcp.SetReadBuffer(2048) != nil {
			t.Fatalf("%T has no buffer to make small", conn)
		}
		if _, err := io.WriteString(conn,
			strings.Repeat("GET /ui/app.js HTTP/1.1\r\nHost: localhost\r\n\r\n", 400)); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	c := p.NewClient(1).WithTimeout(patience)
	defer c.Close()
	for range 10 {
		expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
	}
}

// TestSilentHandshakes floods both nodes of a cluster that forms with upgrades of which nothing follows.
func TestSilentHandshakes(t *testing.T) {
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: 1, Direct: true,
		Environment: []string{"SHARDS=2", "STORAGE=memory"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	ctx, stop := context.WithCancel(t.Context())
	var strangers sync.WaitGroup
	defer strangers.Wait()
	defer stop()
	for _, n := range f.Nodes {
		if err := n.Launch(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range 200 {
			strangers.Go(func() {
				for ctx.Err() == nil {
					upgradeAndWait(ctx, n.Address)
				}
			})
		}
	}
	if err := f.AwaitReady(t.Context()); err != nil {
		f.Logs(t.Output())
		t.Fatal(err)
	}
	expect(t, f.Nodes[1].Client, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
}

// upgradeAndWait begins a link from another address than the nodes', and returns when the node closes it.
func upgradeAndWait(ctx context.Context, address string) {
	const link = "GET /internal/link HTTP/1.1\r\nHost: node\r\n"
	conn, err := dial(ctx, address, "127.9.9.9", link+"\r\n")
	if err != nil {
		return
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil) // it names the protocol
	_ = conn.Close()
	if err != nil {
		return
	}
	_ = resp.Body.Close()
	conn, err = dial(ctx, address, "127.9.9.9",
		link+"Connection: Upgrade\r\nUpgrade: "+resp.Header.Get("Upgrade")+"\r\n\r\n")
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = io.Copy(io.Discard, conn)
}

// TestLogOfStrangers sends thousands of requests without a token.
func TestLogOfStrangers(t *testing.T) {
	p, c := start(t)
	for range 2000 {
		expect(t, c, http.StatusUnauthorized, "GET", "/aggregate", "", "Authorization", "Bearer wrong")
	}
	if lines := strings.Count(p.Log(), `"status":401`); lines < 1 || lines > 200 {
		t.Errorf("2,000 requests without a token wrote %d lines, want 1 to 200", lines)
	}
}

// TestHiddenLinkPaths requests the inter-node link under other encodings of its path, which a proxy may let through.
func TestHiddenLinkPaths(t *testing.T) {
	p, _ := start(t)
	c := node.NewClient(p.URL, 1)
	defer c.Close()
	for _, path := range []string{"/internal%2flink", "/%69nternal/link"} {
		expect(t, c, http.StatusUnauthorized, "GET", path, "", "Authorization", "Bearer wrong")
	}
}
