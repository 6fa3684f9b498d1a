// Package ledger imports generated billing exports into a real node, and tests that no guess changes a total in
// silence.
package ledger

import (
	"bytes"
	"encoding/json"
	"flag"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/application/importing/overlap"
	"github.com/raftmetrics/raftmetrics/application/importing/upload"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var external = flag.Bool("external", false, "run the commands with -binary instead of in this process")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(nodetest.Run(m))
}

// shop is a node, and a folder for files.
type shop struct {
	t       *testing.T
	process *node.Process
	client  *node.Client
	folder  string
	stdout  bytes.Buffer // of the last command

	transcript      strings.Builder // of all commands
	hasOtherLedgers bool            // than the golden file
}

func newShop(t *testing.T, environment ...string) *shop {
	t.Helper()
	environment = append(environment, "SHARDS=2", "DUCKDB_THREADS=1")
	p, err := node.Start(t.Context(), nodetest.Binary(), t.TempDir(), environment...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	s := &shop{t: t, process: p, client: p.NewClient(1), folder: t.TempDir()}
	t.Cleanup(s.client.Close)
	t.Cleanup(s.compareTranscript)
	return s
}

// save returns the path of a new file.
func (s *shop) save(name, content string) string {
	s.t.Helper()
	path := filepath.Join(s.folder, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// run runs a command, and returns its exit code and its standard error.
func (s *shop) run(args ...string) (code int, stderr string) {
	var messages bytes.Buffer
	s.stdout.Reset()
	defer func() { s.record(args, code, stderr) }()
	if *external {
		cmd := exec.CommandContext(s.t.Context(), nodetest.Binary(), args...)
		cmd.Env = []string{"RAFTMETRICS_SERVER=" + s.process.URL, "AUTH_TOKEN=" + node.Token}
		cmd.Stdout = &s.stdout
		cmd.Stderr = &messages
		_ = cmd.Run() // The exit code tells.
		return cmd.ProcessState.ExitCode(), messages.String()
	}
	connect := func(cli.ConnectionFlags) (client.Server, error) {
		return client.Server{URL: s.process.URL, Token: node.Token}, nil
	}
	program := cli.Program{
		Groups:   []string{commands.Data, commands.Cluster},
		Commands: commands.All(connect, commands.ParseRules, upload.New, overlap.New, nil),
	}
	code = cli.Run(s.t.Context(), args, program, &s.stdout, &messages)
	return code, messages.String()
}

// totals returns those of the stored samples.
func (s *shop) totals(metric string) totals {
	s.t.Helper()
	all := totals{}
	r, err := s.client.Do(s.t.Context(), http.MethodGet, "/samples?format=ndjson&metric="+metric, "")
	if err != nil || (r.Status != http.StatusOK && r.Status != http.StatusNotFound) {
		s.t.Fatalf("read %s: %v, %s", metric, err, r.Body)
	}
	if r.Status == http.StatusNotFound {
		return all
	}
	for lines := json.NewDecoder(strings.NewReader(r.Body)); lines.More(); {
		var sample struct {
			Timestamp time.Time
			Value     float64
			Tags      map[string]string
		}
		if err := lines.Decode(&sample); err != nil {
			s.t.Fatal(err)
		}
		all.add(sample.Tags["customer"], sample.Timestamp, int(math.Round(100*sample.Value)))
	}
	return all
}
