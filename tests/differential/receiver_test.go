package differential

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	sendingFeature = "ENABLE_FEATURE=remote-write-sender"
	protocol1      = "prometheus.WriteRequest"
	protocol2      = "io.prometheus.write.v2.Request"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func needReference(tb testing.TB) {
	tb.Helper()
	if *referenceFlag == "" {
		tb.Skip("needs -reference: .ci/long search runs it")
	}
}

func writeFile(tb testing.TB, folder, name, text string) string {
	tb.Helper()
	path := filepath.Join(folder, name)
	must(tb, os.WriteFile(path+".new", []byte(text), 0o600))
	must(tb, os.Rename(path+".new", path))
	return path
}

// receiver is a real server that takes remote write, and keeps its address and data over a restart.
type receiver struct {
	*node.Client
	name, protocol string
	binary         string
	args, env      []string
	process        *node.Process
}

// newReceiver starts prometheus1, prometheus2, raftmetrics1, raftmetrics2 or victoria1. The digit is the protocol.
// Prometheus has no out-of-order window.
func newReceiver(t *testing.T, name string) *receiver {
	t.Helper()
	address, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	must(t, err)
	folder := t.TempDir()
	r := &receiver{Client: node.NewClient("http://"+address, 1), name: name, protocol: protocol1}
	t.Cleanup(r.Close)
	if name == "prometheus2" || name == "raftmetrics2" {
		r.protocol = protocol2
	}
	switch name {
	case "prometheus1", "prometheus2":
		r.binary = *referenceFlag
		r.args = []string{
			"--config.file=" + writeFile(t, folder, mainFile, "{}"),
			"--storage.tsdb.path=" + folder,
			"--web.listen-address=" + address,
			"--web.enable-remote-write-receiver",
			"--enable-feature=exemplar-storage",
			"--web.remote-write-receiver.accepted-protobuf-messages=" + r.protocol,
		}
	case "raftmetrics1", "raftmetrics2":
		host, port, _ := net.SplitHostPort(address)
		r.binary = nodetest.Binary()
		r.env = []string{
			"DATA_DIR=" + folder,
			"BIND_ADDR=" + host,
			"PORT=" + port,
			"SHARDS=2",
			"AUTH_TOKEN=" + node.Token,
		}
	case "victoria1":
		r.binary = *victoriaFlag
		r.args = []string{
			"-httpListenAddr=" + address, "-storageDataPath=" + folder, "-dedup.minScrapeInterval=1ms",
			"-search.latencyOffset=1ms", "-search.disableCache",
		}
	default:
		t.Fatalf("there is no receiver %q", name)
	}
	r.start(t)
	return r
}

func (r *receiver) start(t *testing.T) {
	t.Helper()
	var err error
	r.process, err = node.Spawn(t.Context(), r.binary, r.env, r.args...)
	must(t, err)
	t.Cleanup(r.process.Kill)
	awaitStatus(t, r.Client, http.MethodGet, "/-/ready", "", http.StatusOK)
}

// entry returns the receiver's entry of remote_write, to which indented lines can be added.
func (r *receiver) entry() string {
	return fmt.Sprintf(`- name: %s
  url: %s/api/v1/write
  protobuf_message: %s
  authorization: {credentials: %s}
`, r.name, r.URL(), r.protocol, node.Token)
}

// awaitStatus repeats a request until it gets one of some statuses.
func awaitStatus(t *testing.T, c *node.Client, method, path, body string, statuses ...int) {
	t.Helper()
	must(t, fleet.Await(t.Context(), *patienceFlag, func(ctx context.Context) error {
		response, err := c.Do(ctx, method, path, body)
		for _, status := range statuses {
			if err != nil || response.Status == status {
				return err
			}
		}
		return fmt.Errorf("%s %s gets %d: %s", method, path, response.Status, response.Body)
	}))
}

// destination is an item of remoteWrite in /api/v1/targets.
type destination struct {
	Name, LastError, LastLoss                        string
	RepeatedSamples, RejectedSamples, DroppedSamples int
}

func destinationsOf(ctx context.Context, c *node.Client) ([]destination, error) {
	var response struct {
		Data struct{ RemoteWrite []destination }
	}
	err := c.Get(ctx, "/api/v1/targets", &response, "state", "dropped")
	return response.Data.RemoteWrite, err
}
