package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestReleaseArchive packs the server as make release does, and follows the archive's first tutorial with the archive's
// program.
func TestReleaseArchive(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the script needs GNU tar")
	}
	t.Parallel()
	r := newReader(t)
	const script = `../../deploy/archive.sh unpacked "$0" | tar -xz -C "$1"; ln -sfn unpacked "$1/bin"`
	unpack := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", script, nodetest.Binary(), r.folder)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	page, err := os.ReadFile(filepath.Join(r.folder, "unpacked", "docs", "tutorials", "first-chart.md"))
	r.check(err)
	r.follow(string(page))
}
