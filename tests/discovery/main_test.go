// Package discovery runs real servers against a mock of Kubernetes' API server. All of its pods and kubelets are
// servers of the test, on loopback.
package discovery

import (
	"context"
	"encoding/pem"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/kubemock"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	waitMax      = 2 * time.Minute // on a busy machine
	pollInterval = 200 * time.Millisecond
	token        = "of-the-service-account"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if tier.LongSuite() {
		os.Exit(nodetest.Run(m))
	}
}

// kubernetes is an API server with the nodes n1 and n2.
type kubernetes struct {
	*kubemock.Server
	t       *testing.T
	dir     string // has the files of the service account
	kubelet netip.AddrPort
}

func newKubernetes(t *testing.T) *kubernetes {
	t.Helper()
	kubelet := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+token {
			w.WriteHeader(http.StatusUnauthorized)
		}
		expose(w, r)
	}))
	kubelet.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0) // One job of the example comes without TLS.
	kubelet.StartTLS()
	t.Cleanup(kubelet.Close)
	k := &kubernetes{Server: kubemock.New(t), t: t, dir: t.TempDir(), kubelet: addressOf(kubelet)}
	k.write("token", token)
	k.write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: kubelet.Certificate().Raw})))
	k.Put(kubemock.Node("n1", k.kubelet), kubemock.Node("n2", k.kubelet))
	return k
}

func expose(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = fmt.Fprintf(w, "scraped{path=%q} 1\n", r.URL.Path)
}

func addressOf(s *httptest.Server) netip.AddrPort {
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

// serve starts a server for a pod.
func (k *kubernetes) serve(handle http.HandlerFunc) netip.AddrPort {
	s := httptest.NewServer(handle)
	k.t.Cleanup(s.Close)
	return addressOf(s)
}

// pod returns a pod with an exporter of its own.
func (k *kubernetes) pod(name, node string) kubemock.Object {
	return kubemock.Pod(name, node, k.serve(expose))
}

func (k *kubernetes) write(name, content string) (path string) {
	k.t.Helper()
	path = filepath.Join(k.dir, name)
	must(k.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// localize rewrites a configuration that is meant to run inside a cluster, and has it scrape each second.
func (k *kubernetes) localize(config string) string {
	k.t.Helper()
	role := regexp.MustCompile(`(?m)^( *)- role: \w+$`)
	entries := regexp.MustCompile(`(?m)^[ -]*kubernetes_sd_configs:( &\w+)?$`)
	if len(role.FindAllString(config, -1)) != len(entries.FindAllString(config, -1)) {
		k.t.Fatal("a discovery would not use the mock")
	}
	config = role.ReplaceAllString(config, "$0\n$1  api_server: "+k.URL())
	config = regexp.MustCompile(`(?m)^( *)- job_name: .*$`).ReplaceAllString(config, "$0\n$1  scrape_interval: 1s")
	return strings.ReplaceAll(config, "/var/run/secrets/kubernetes.io/serviceaccount", k.dir)
}

// startCluster runs three control nodes, as deploy/kubernetes.yaml does.
func (k *kubernetes) startCluster(config string) *fleet.Fleet {
	k.t.Helper()
	f, err := fleet.New(k.t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: k.t.TempDir(), Controls: 3, Direct: true,
		Environment: []string{"PROMETHEUS_CONFIG=" + k.write("prometheus.yml", config), "SHARDS=4", "DUCKDB_THREADS=1"},
	})
	must(k.t, err)
	k.t.Cleanup(func() {
		if k.t.Failed() {
			f.Logs(k.t.Output())
		}
		must(k.t, f.Close())
	})
	must(k.t, f.Start(k.t.Context()))
	await(k.t, "three replicas", func(ctx context.Context) error {
		view, err := f.Nodes[0].View(ctx)
		if err != nil {
			return err
		}
		return view.Whole(3, 1000)
	})
	return f
}

func await(t *testing.T, what string, done func(context.Context) error) {
	t.Helper()
	began := time.Now()
	err := fleet.Await(t.Context(), waitMax, func(ctx context.Context) error {
		err := done(ctx)
		if err != nil {
			_ = fleet.Pause(ctx, pollInterval) // Await notices the end of ctx
		}
		return err
	})
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	t.Logf("%s: after %v", what, time.Since(began).Round(pollInterval/2))
}

// series returns the sorted labels of a query's result.
func series(ctx context.Context, c *node.Client, query string) (lines []string, _ error) {
	found, err := c.PromQL(ctx, query, time.Now())
	for _, s := range found {
		lines = append(lines, strings.TrimPrefix(fmt.Sprint(s.Metric), "map"))
	}
	slices.Sort(lines)
	return lines, err
}

// compare returns an error that shows both lists, unless they are equal.
func compare(got, want []string) error {
	if slices.Equal(got, want) {
		return nil
	}
	return fmt.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
