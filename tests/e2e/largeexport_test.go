package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestExportBeyondQueryMemory exports more series than a query may hold, half of them with one timestamp, and imports
// each format again.
func TestExportBeyondQueryMemory(t *testing.T) {
	t.Parallel()
	const events = 5000
	p := start(t, t.TempDir(), "SHARDS=2", "QUERY_MEMORY_LIMIT=16MiB")
	c := connect(t, p)
	var lines strings.Builder
	for i := range events {
		fmt.Fprintf(&lines, "calls,%c=r%04000d value=%d %d\n", 'a'+i%3, i, i, 1_700_000_000+i*(i%2))
		if i%1000 == 999 {
			do(t, c, 204, "POST", "/write?precision=s", lines.String())
			lines.Reset()
		}
	}
	do(t, c, 422, "GET", "/samples?metric=calls", "")
	run := func(args ...string) string {
		t.Helper()
		var log strings.Builder
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), append(args, "--server", p.URL)...)
		cmd.Env, cmd.Stderr = []string{"AUTH_TOKEN=" + node.Token}, &log
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v, %.500s", args, err, log.String())
		}
		return string(out)
	}
	want := slices.Sorted(strings.Lines(run("export", "calls")))
	for _, format := range []string{"csv", "parquet", "native"} {
		file := filepath.Join(t.TempDir(), "calls."+format)
		if err := os.WriteFile(file, []byte(run("export", "calls", "-o", format)), 0o600); err != nil {
			t.Fatal(err)
		}
		do(t, c, 204, "DELETE", "/metrics/calls", "")
		if format == "native" {
			run("import", file)
		} else {
			run("import", file, "--metric", "calls")
		}
		if got := slices.Sorted(strings.Lines(run("export", "calls"))); len(got) != events || !slices.Equal(got, want) {
			t.Errorf("%s: %d events, want the same %d", format, len(got), events)
		}
	}
}
