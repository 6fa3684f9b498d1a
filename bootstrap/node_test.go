package bootstrap

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestMain(m *testing.M) {
	if process.IsChild(os.Args[1:]) { // a statement in SQL
		os.Exit(process.RunChild())
	}
	goleak.VerifyTestMain(m)
}

// newNode builds a node on dataDir that listens on a free port.
func newNode(t *testing.T, environment map[string]string) *Node {
	t.Helper()
	n, err := tryNode(t, environment)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func tryNode(t *testing.T, environment map[string]string) (*Node, error) {
	t.Helper()
	c, err := load(environment, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	return NewNode(t.Context(), c, zerolog.New(io.Discard))
}

// during runs n, calls use, stops n and returns what Run returned.
func during(t *testing.T, n *Node, use func()) error {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	use()
	stop()
	return <-ended
}

// doRequest sends a request, retries it while the node starts, and returns status and body.
func doRequest(t *testing.T, n *Node, method, path, body string) (int, string) {
	t.Helper()
	return doRequestWith(t, n, access.DevelopmentToken, method, path, body)
}

// doRequestWith is doRequest with another token.
func doRequestWith(t *testing.T, n *Node, token, method, path, body string) (int, string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for deadline := time.Now().Add(time.Minute); ; {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.Addr().String()+path,
			strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
		if strings.HasSuffix(path, "/v1/metrics") { // only OTLP needs a type
			req.Header.Set("Content-Type", "application/json")
		} else if strings.HasSuffix(path, "/Export") {
			req.Header.Set("Content-Type", "application/grpc")
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != http.StatusServiceUnavailable || time.Now().After(deadline) {
			return resp.StatusCode, string(content)
		}
	}
}

func TestNodeKeepsSamplesOverRestart(t *testing.T) {
	folder := t.TempDir()
	environment := map[string]string{"DATA_DIR": folder, "SHARDS": "2"}
	err := during(t, newNode(t, environment), func() {})
	if err != nil {
		t.Fatalf("stop before the first request: %v", err)
	}
	n := newNode(t, environment)
	err = during(t, n, func() {
		if status, body := doRequest(t, n, http.MethodPost, "/metrics",
			`{"metric_name":"m","value":1.5}`); status != http.StatusCreated {
			t.Errorf("POST: %d %s", status, body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	n = newNode(t, environment)
	err = during(t, n, func() {
		if status, body := doRequest(t, n, http.MethodGet, "/metrics/m", ""); status != http.StatusOK ||
			!strings.Contains(body, `"value":1.5`) {
			t.Errorf("GET: %d %s", status, body)
		}
		if replayed := n.member.Load().replicas.Replayed(); replayed != 0 {
			t.Errorf("%d entries are replayed after an orderly stop", replayed)
		}
		_, metrics := doRequest(t, n, http.MethodGet, "/metrics", "")
		for _, want := range []string{
			"raftmetrics_replication_log_sync_seconds", "raftmetrics_shard_leader", "raftmetrics_http_requests_total",
		} {
			if !strings.Contains(metrics, want) {
				t.Errorf("GET /metrics does not show %s", want)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodeInMemory(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory", "DATA_DIR": filepath.Join(t.TempDir(), "none")})
	err := during(t, n, func() {
		doRequest(t, n, http.MethodPost, "/metrics", `[{"metric_name":"m","value":1},{"metric_name":"m","value":2}]`)
		if _, body := doRequest(t, n, http.MethodGet, "/aggregate?metric=m&agg=sum",
			""); !strings.Contains(body, `"sum":3`) {
			t.Errorf("aggregate: %s", body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestSmallestMemtableAcceptsLargeBatches writes batches that fill most of MEMTABLE_MEMORY_LIMIT: each makes those
// before it go to disk at once.
func TestSmallestMemtableAcceptsLargeBatches(t *testing.T) {
	tier.Slow(t)
	n := newNode(t, map[string]string{"DATA_DIR": t.TempDir(), "MEMTABLE_MEMORY_LIMIT": "1MiB"})
	err := during(t, n, func() {
		for batch := range 8 {
			var lines strings.Builder
			for i := range 10_000 {
				fmt.Fprintf(&lines, "m%d,host=h%d value=1 %d\n", i%10, i%100, 1_764_239_400_000+batch*10_000+i)
			}
			if status, body := doRequest(t, n, http.MethodPost, "/write?precision=ms",
				lines.String()); status != http.StatusNoContent {
				t.Errorf("batch %d: %d %s", batch, status, body)
				return
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestMemoryLeavesStoredSamplesAlone: the node starts empty, says so, and the directory opens as before.
func TestMemoryLeavesStoredSamplesAlone(t *testing.T) {
	folder := t.TempDir()
	if err := during(t, newNode(t, map[string]string{"DATA_DIR": folder, "SHARDS": "1"}), func() {}); err != nil {
		t.Fatal(err)
	}
	n, log := logged(t, map[string]string{"DATA_DIR": folder, "STORAGE": "memory"})
	if err := during(t, n, func() {}); err != nil {
		t.Error(err)
	}
	if log.count("warn", "DATA_DIR holds stored samples") != 1 {
		t.Error("no warning that the node starts without the stored samples")
	}
	if err := during(t, newNode(t, map[string]string{"DATA_DIR": folder, "SHARDS": "1"}), func() {}); err != nil {
		t.Error(err)
	}
}

// TestFailedLogEndsTheNode reports what the log store reports when a write or fsync failed.
func TestFailedLogEndsTheNode(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory"})
	broken := errors.New("the disk is gone")
	n.failLog(broken)
	n.failLog(errors.New("and again"))
	if err := n.Run(t.Context()); !errors.Is(err, broken) {
		t.Errorf("Run=%v, want %v", err, broken)
	}
}

func TestFailedTaskEndsTheNode(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory"})
	if err := n.listener.Close(); err != nil {
		t.Fatal(err)
	}
	if err := n.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "http") {
		t.Errorf("Run without a listener=%v, want an error of http", err)
	}
}

func TestFailedNewNodeReleasesEverything(t *testing.T) {
	folder := t.TempDir()
	running := newNode(t, map[string]string{"DATA_DIR": folder})
	if _, err := tryNode(t, map[string]string{"DATA_DIR": folder}); fault.From(err).Code() != "data_dir_locked" {
		t.Errorf("second node: %v, want data_dir_locked", err)
	}
	if err := during(t, running, func() {}); err != nil {
		t.Fatal(err)
	}
	_, err := tryNode(t, map[string]string{"DATA_DIR": folder, "SHARDS": "3"})
	if fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(fault.From(err).Message(), "SHARDS:") {
		t.Errorf("other SHARDS: %v", err)
	}
	// The failed starts left no lock behind.
	if err := during(t, newNode(t, map[string]string{"DATA_DIR": folder}), func() {}); err != nil {
		t.Fatal(err)
	}
}

// TestListeningIsAlwaysLogged: scripts read the address from this line, whatever LOG_LEVEL is.
func TestListeningIsAlwaysLogged(t *testing.T) {
	c, err := load(map[string]string{"STORAGE": "memory", "DATA_DIR": t.TempDir()}, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	book := newTestLog()
	n, err := NewNode(t.Context(), c, logging.New(c.NodeID, book).Level(zerolog.ErrorLevel))
	if err != nil {
		t.Fatal(err)
	}
	if err := during(t, n, func() {
		book.await(t, `"level":"info"`, `"address":"`+n.Addr().String(), "listening")
	}); err != nil {
		t.Fatal(err)
	}
}

func TestLogHidesTheToken(t *testing.T) {
	c, err := load(map[string]string{"AUTH_TOKEN": "s3cret-token"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	logger := logging.New(c.NodeID, &out)
	logger.Info().Object("config", c).Msg("starting")
	var line struct {
		Node   string
		Config map[string]any
	}
	if err := json.Unmarshal(out.Bytes(), &line); err != nil || line.Node != "node-1" ||
		line.Config["data_dir"] != "./data" {
		t.Errorf("line=%s, %v", out.String(), err)
	}
	if strings.Contains(out.String(), "s3cret") {
		t.Errorf("the token shows in %s", out.String())
	}
}
