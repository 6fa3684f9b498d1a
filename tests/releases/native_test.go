package releases

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// storedExport is a release's native export of all that it stored.
const storedExport = "export.native.zst"

// TestNativeExports imports each release's export into an empty node, which then returns the release's samples.
func TestNativeExports(t *testing.T) {
	t.Parallel()
	if *record != "" {
		t.Skip("TestStored records the export")
	}
	files, err := filepath.Glob(filepath.Join(versions, "*", storedExport))
	if err != nil || len(files) == 0 {
		t.Fatalf("exports %v, %v, want one or more", files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(filepath.Dir(file), exchangesFile))
		must(t, err)
		recorded, err := parse(string(text))
		must(t, err)
		recorded = slices.DeleteFunc(recorded, func(e exchange) bool {
			return !strings.HasPrefix(e.request, "GET /samples") && !strings.HasPrefix(e.request, "GET /api/v1/query")
		})
		s := start(t)
		if out, err := s.command(t, "import", file).CombinedOutput(); err != nil {
			t.Fatalf("import %s: %v\n%s", file, err, out)
		}
		s.expectRecorded(t, filepath.Dir(file), recorded, file)
	}
}

func (s *server) storeExport(t *testing.T, folder string) {
	t.Helper()
	must(t, compress(filepath.Join(folder, storedExport), func(w io.Writer) error {
		export := s.command(t, "export", "--all", "-o", "native")
		export.Stdout = w
		export.Stderr = t.Output()
		return export.Run()
	}))
}

// command returns a run of the program as a client of the server.
func (s *server) command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), args...)
	cmd.Env = []string{"RAFTMETRICS_SERVER=" + s.url, "AUTH_TOKEN=" + s.token}
	return cmd
}
