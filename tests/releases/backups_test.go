package releases

import (
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// The backups in the folder of a release.
const (
	storedBackup      = "backup.tar.zst"
	storedIncremental = "incremental.tar.zst" // a directory with one incremental backup
)

// storeBackups has the release make a backup of each kind.
func (s *server) storeBackups(t *testing.T, c *node.Client, folder string) {
	t.Helper()
	backup, err := c.Do(t.Context(), http.MethodGet, "/cluster/backup", "")
	if err != nil || backup.Status != http.StatusOK {
		t.Fatalf("backup: %d, %v", backup.Status, err)
	}
	must(t, compress(filepath.Join(folder, storedBackup), func(w io.Writer) error {
		_, err := io.WriteString(w, backup.Body)
		return err
	}))
	directory := t.TempDir()
	if out, err := s.command(t, "backup", "create", "--incremental", directory).CombinedOutput(); err != nil {
		t.Fatalf("incremental backup: %v\n%s", err, out)
	}
	firstMatch(t, filepath.Join(directory, "*", "files", "*.sealed"))
	must(t, compressDirectory(filepath.Join(folder, storedIncremental), directory))
}

// restore restores a stored backup of either kind, and returns the new data directory.
func restore(t *testing.T, stored string) (data string) {
	t.Helper()
	source := filepath.Join(t.TempDir(), "backup")
	if filepath.Base(stored) == storedIncremental {
		must(t, decompress(stored, func(r io.Reader) error { return unpack(r, source) }))
		source = firstMatch(t, filepath.Join(source, "*", "*.json"))
	} else {
		must(t, decompress(stored, func(r io.Reader) error { return writeFile(source, r) }))
	}
	data = filepath.Join(t.TempDir(), "data")
	command := exec.CommandContext(t.Context(), nodetest.Binary(), "backup", "restore", source, "--data-dir", data)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	return data
}

// firstMatch returns the first file that matches a pattern, and fails the test if there is none.
func firstMatch(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files[0]
}
