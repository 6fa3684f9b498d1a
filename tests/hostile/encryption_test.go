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

// BenchmarkClientTLS compares a node's CPU time with and without TLS: for single writes, for batches of 1,000 lines,
// and for single writes over a new connection each.
func BenchmarkClientTLS(b *testing.B) {
	var lines strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&lines, "cpu,host=host_%d usage=%d.%02d 17225136%02d000000000\n", i%100, i%100, i%97, i%60)
	}
	pair := certs.New(b, "node", time.Now().Add(time.Hour), nil)
	for _, scheme := range []string{"http", "https"} {
		address, pid := serveWith(b, scheme, pair)
		client := http.Client{Transport: &http.Transport{TLSClientConfig: certs.Client(b, nil, pair)}}
		for _, c := range []struct {
			name, body string
			fresh      bool
		}{{"single", "cpu,host=a usage=1 1722513600000000000", false}, {"batch", lines.String(), false}, {
			"connect", "cpu,host=a usage=1 1722513600000000000", true,
		}} {
			b.Run(c.name+"/"+scheme, func(b *testing.B) {
				before := node.CPUOf(pid)
				for b.Loop() {
					req, err := http.NewRequestWithContext(b.Context(), http.MethodPost, scheme+"://"+address+"/write",
						strings.NewReader(c.body))
					if err != nil {
						b.Fatal(err)
					}
					req.Close = c.fresh
					req.Header.Set("Authorization", "Bearer "+node.Token)
					resp, err := client.Do(req)
					if err != nil {
						b.Fatal(err)
					}
					_, _ = io.Copy(io.Discard, resp.Body)
					_ = resp.Body.Close()
					if resp.StatusCode != http.StatusNoContent {
						b.Fatal(resp.Status)
					}
				}
				b.ReportMetric(float64((node.CPUOf(pid)-before).Microseconds())/float64(b.N), "node-µs/op")
			})
		}
		client.CloseIdleConnections()
	}
}

// serveWith runs a node in memory until the end of b.
func serveWith(b *testing.B, scheme string, pair *certs.Pair) (address string, pid int) {
	b.Helper()
	address, err := fleet.FreeAddress(b.Context(), fleet.Loopback)
	if err != nil {
		b.Fatal(err)
	}
	_, port, _ := strings.Cut(address, ":")
	folder := b.TempDir()
	environment := []string{"AUTH_TOKEN=" + node.Token, "BIND_ADDR=127.0.0.1", "PORT=" +
		port, "SHARDS=2", "STORAGE=memory", "DATA_DIR=" + filepath.Join(folder, "data")}
	if scheme == "https" {
		environment = append(environment, "TLS_CERT_FILE="+writeFile(b, folder, "cert", pair.Certificate),
			"TLS_KEY_FILE="+writeFile(b, folder, "key", pair.Key))
	}
	p, err := node.Spawn(context.Background(), nodetest.Binary(), environment)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(p.Kill)
	l := &load{transport: &http.Transport{TLSClientConfig: certs.Client(b, nil, pair)}}
	for deadline := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		if status, problem := l.send(b.Context(), scheme+"://"+address, node.Token,
			true); status == http.StatusCreated {
			return address, p.PID()
		} else if time.Now().After(deadline) {
			b.Fatalf("%s\n%s", problem, p.Log())
		}
	}
}
