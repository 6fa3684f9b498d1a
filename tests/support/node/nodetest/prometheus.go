package nodetest

import (
	"context"
	"debug/buildinfo"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

var prometheus = flag.String("prometheus", "prometheus", "the Prometheus that writes to servers in tests")

// NeedPrometheus skips a test where there is no Prometheus. Where CI is true it fails.
func NeedPrometheus(t *testing.T) {
	t.Helper()
	tool.Find(t, *prometheus, "prometheus")
}

// StartPrometheus starts a real Prometheus, which listens on address and keeps its data in folder. It writes to the
// server at url with the configuration that users get, to which queue adds lines. scrape is the rest of its
// configuration. The test's end kills it.
func StartPrometheus(ctx context.Context, t *testing.T, folder, address, scrape, url, queue string) *node.Process {
	t.Helper()
	deployed, err := os.ReadFile("../../deploy/prometheus.yml") // of the package under test
	if err != nil {
		t.Fatal(err)
	}
	scrape = strings.Replace(scrape, "global: {", "global: {"+HistogramSetting(t), 1)
	write := strings.NewReplacer("http://localhost:8080", url, "local-dev-token-123", node.Token).
		Replace(string(deployed))
	return RunPrometheus(ctx, t, folder, address, scrape+write+queue)
}

// RunPrometheus is StartPrometheus with all of its configuration.
func RunPrometheus(ctx context.Context, t *testing.T, folder, address, configuration string) *node.Process {
	t.Helper()
	config := filepath.Join(folder, "prometheus.yml")
	if err := os.WriteFile(config, []byte(configuration), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := node.Spawn(ctx, *prometheus, nil, "--config.file="+config, "--storage.tsdb.path="+folder+"/data",
		"--web.listen-address="+address, "--enable-feature=exemplar-storage,native-histograms")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}

// HistogramSetting returns what has Prometheus scrape native histograms: version 2 needs only the feature flag, and
// knows no such setting. Its module is v0.N of that, v0.300 and more are version 3.
func HistogramSetting(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath(*prometheus)
	if err != nil {
		t.Fatal(err)
	}
	about, err := buildinfo.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	minor := 0
	if _, err := fmt.Sscanf(about.Main.Version, "v0.%d.", &minor); err != nil || minor < 300 {
		return "" // Debian's says no version
	}
	return "scrape_native_histograms: true, "
}
