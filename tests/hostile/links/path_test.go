package links

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
)

// between accepts connections for the address target and has somebody on the path handle each. It returns where to
// connect.
func between(t *testing.T, target string, handle func(near, far net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var work sync.WaitGroup
	work.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			work.Go(func() {
				defer func() { _ = near.Close() }()
				far, err := net.Dial("tcp", target)
				if err != nil {
					return
				}
				defer func() { _ = far.Close() }()
				handle(near, far)
			})
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		work.Wait()
	})
	return l.Addr().String()
}

// pass copies both ways until one end closes.
func pass(near, far net.Conn) {
	var back sync.WaitGroup
	back.Go(func() {
		_, _ = io.Copy(near, far)
		_ = near.Close()
	})
	_, _ = io.Copy(far, near)
	_ = far.Close()
	back.Wait()
}

const switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + link.Protocol + "\r\n\r\n"

// TestManInTheMiddle puts somebody between a control node and the worker that it names. He ends TLS on both sides and
// passes on what the ends say.
func TestManInTheMiddle(t *testing.T) {
	t.Parallel()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	config := &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}},
		ClientAuth:   tls.RequireAnyClientCert, InsecureSkipVerify: true, MinVersion: tls.VersionTLS13,
	}
	f := prepare(t, 1)
	control, worker := f.Nodes[0], f.Node("w1")
	relay := between(t, worker.Peers, func(near, far net.Conn) {
		request, err := http.ReadRequest(bufio.NewReader(near))
		if err != nil || request.Write(far) != nil {
			return
		}
		if _, err := io.ReadFull(far, make([]byte, len(switching))); err != nil {
			return
		}
		if _, err := io.WriteString(near, switching); err == nil {
			pass(tls.Server(near, config), tls.Client(far, config))
		}
	})
	control.Environment = []string{"WORKER_HOSTS=" + relay}
	must(t, worker.Launch(t.Context()))
	must(t, control.Launch(t.Context()))
	expectLog(t, worker, "rejected a node's connection", `"peer":"c1"`, `"reason":"wrong_key"`)
	expectLog(t, control, "waiting to join a cluster", relay, "differs")
	wantOutside(t, worker)
	wantOutside(t, control)
}

// TestRecordingIsWorthless records the founding of a cluster. It has no secret in clear, also for somebody who knows
// the token, and sending it again opens nothing.
func TestRecordingIsWorthless(t *testing.T) {
	t.Parallel()
	f := prepare(t, 1)
	control, worker := f.Nodes[0], f.Node("w1")
	var mu sync.Mutex
	var sent [][]byte // what the control node sent, by connection
	var all bytes.Buffer
	tap := between(t, worker.Peers, func(near, far net.Conn) {
		request, response := &bytes.Buffer{}, &bytes.Buffer{}
		pass(tapped{near, request}, tapped{far, response})
		mu.Lock()
		defer mu.Unlock()
		sent = append(sent, request.Bytes())
		all.Write(request.Bytes())
		all.Write(response.Bytes())
	})
	control.Environment = []string{"WORKER_HOSTS=" + tap}
	must(t, f.Start(t.Context()))
	membership, err := os.ReadFile(filepath.Join(worker.Dir, "membership.json"))
	must(t, err)
	control.Kill() // which ends the connections
	mu.Lock()
	defer mu.Unlock()
	secrets := regexp.MustCompile(`"(?:cluster_id|key)": "([^"]+)"`).FindAllSubmatch(membership, -1)
	if len(secrets) < 2 || all.Len() == 0 {
		t.Fatalf("%d secrets and %d recorded bytes, so this test shows nothing", len(secrets), all.Len())
	}
	for _, secret := range append(secrets, [][]byte{nil, []byte("incarnation")}) {
		if bytes.Contains(all.Bytes(), secret[1]) {
			t.Errorf("%s was sent in clear", secret[1])
		}
	}
	for _, again := range sent {
		raw, err := net.Dial("tcp", worker.Peers)
		must(t, err)
		head, rest, _ := bytes.Cut(again, []byte("\r\n\r\n"))
		_, err = raw.Write(append(head, "\r\n\r\n"...))
		must(t, err)
		_, err = io.ReadFull(raw, make([]byte, len(switching)))
		must(t, err)
		_, err = raw.Write(rest)
		must(t, err)
		_, _ = io.ReadAll(raw) // the worker ends the connection
		_ = raw.Close()
	}
	expectLog(t, worker, "rejected a node's connection", `"level":"warn"`, "bad record MAC")
	t.Logf("%d connections were sent again", len(sent))
}

// tapped records what is read.
type tapped struct {
	net.Conn
	record *bytes.Buffer
}

func (c tapped) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.record.Write(b[:n])
	return n, err
}
