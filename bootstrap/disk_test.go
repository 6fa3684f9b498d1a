package bootstrap

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// disk is a disk whose free space a test sets.
type disk struct{ free atomic.Int64 }

func (d *disk) FreeBytes() (int64, error) { return d.free.Load(), nil }

// runOn runs a node on folder with this disk until the test ends or stop is called.
func runOn(t *testing.T, folder string, d *disk) (n *Node, log *testLog, stop func()) {
	t.Helper()
	c, err := load(map[string]string{"DATA_DIR": folder, "SHARDS": "1"}, map[string]string{"PORT": "0"})
	if err != nil {
		t.Fatal(err)
	}
	c.Disk = d
	log = newTestLog()
	if n, err = NewNode(t.Context(), c, zerolog.New(log)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = func() {
		if ctx.Err() != nil {
			return
		}
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Run: %v", err)
		}
	}
	t.Cleanup(stop)
	return n, log, stop
}

func TestStartWaitsForDiskSpace(t *testing.T) {
	folder, d := t.TempDir(), &disk{}
	_, log, stop := runOn(t, folder, d)
	log.await(t, "waits for space on the disk of DATA_DIR: 0B are free, 128MiB are needed")
	stop() // which works while it waits

	n, log, _ := runOn(t, folder, d)
	log.await(t, "waits for space")
	if status, body := doRequest(t, n, http.MethodGet, "/livez", ""); status != http.StatusOK {
		t.Errorf("/livez: %d %s", status, body)
	}
	h := n.health.Health(t.Context())
	if h.Status != inbound.Starting || !strings.Contains(h.Message, "waits for space on the disk") {
		t.Errorf("health=%+v, want starting and what it waits for", h)
	}
	d.free.Store(1 << 40)
	log.await(t, "member of the cluster")
	if status, body := doRequest(t, n, http.MethodPost, "/metrics",
		`{"metric_name":"m","value":1}`); status != http.StatusCreated {
		t.Errorf("POST: %d %s", status, body)
	}
	if lines := log.count("waits for space"); lines != 1 {
		t.Errorf("%d lines say that it waits, want 1", lines)
	}
}

func TestHealthReportsAFullDisk(t *testing.T) {
	d := &disk{}
	d.free.Store(1 << 40)
	n, log, _ := runOn(t, t.TempDir(), d)
	if status, body := doRequest(t, n, http.MethodPost, "/metrics",
		`{"metric_name":"m","value":1}`); status != http.StatusCreated {
		t.Fatalf("POST: %d %s", status, body)
	}
	log.await(t, "member of the cluster") // until then /health says "starting"
	// Each round sends a report. The leader keeps it, with the free space, once it knows that it leads.
	for deadline := time.Now().Add(30 * time.Second); ; {
		err := n.member.Load().heartbeat.Refresh(t.Context())
		status, body := doRequest(t, n, http.MethodGet, "/cluster", "")
		if status == http.StatusOK && strings.Contains(body, `"disk_free_bytes":1099511627776`) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("GET /cluster: %d %s after a report (%v), want the free disk space", status, body, err)
		}
	}
	d.free.Store(200 << 20)
	log.await(t, "writes are rejected")
	if status, body := doRequest(t, n, http.MethodPost, "/metrics",
		`{"metric_name":"m","value":1}`); status != http.StatusInsufficientStorage {
		t.Errorf("POST: %d %s", status, body)
	}
	if status, body := doRequest(t, n, http.MethodGet, "/metrics/m", ""); status != http.StatusOK {
		t.Errorf("GET: %d %s", status, body)
	}
	h := n.health.Health(t.Context())
	if h.Status != inbound.Degraded || len(h.Problems) != 1 || h.Problems[0].Code != "disk_full" ||
		!strings.Contains(h.Problems[0].Message, "200MiB free, less than the 512MiB") {
		t.Errorf("health=%+v, want degraded by disk_full", h)
	}
	d.free.Store(1 << 40)
	log.await(t, "a problem is over", "disk_full")
	if h := n.health.Health(t.Context()); h.Status != inbound.Healthy || len(h.Problems) > 0 {
		t.Errorf("health=%+v, want healthy", h)
	}
}
