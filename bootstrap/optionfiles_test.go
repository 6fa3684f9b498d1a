package bootstrap

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestFilesWithProblems breaks files of a running node: it goes on with what they held, and /health says so until they are
// mended.
func TestFilesWithProblems(t *testing.T) {
	tokens, root, nodes := write(t, "grafana read grafana-token\n"), write(t, "first-root-token\n"), write(t, "secret-of-the-nodes")
	n, log := logged(t, map[string]string{
		"STORAGE": "memory", "TOKENS_FILE": tokens, "AUTH_TOKEN_FILE": root, "CLUSTER_SECRET_FILE": nodes, "BIND_ADDR": "127.0.0.1",
	})
	status := func(token string) int {
		t.Helper()
		status, _ := askWith(t, n, token, http.MethodGet, "/metrics/none", "")
		return status
	}
	if err := during(t, n, func() {
		rewrite(t, tokens, "grafana reads grafana-token\n")
		log.await(t, `"problem":"file_refused"`, "TOKENS_FILE: line 1 has an unknown scope")
		if err := os.Remove(nodes); err != nil {
			t.Fatal(err)
		}
		log.await(t, "CLUSTER_SECRET_FILE: open "+nodes)
		if got := n.findRejectedFile(); !strings.Contains(got, "; CLUSTER_SECRET_FILE: open: no such file") || strings.Contains(got, nodes) {
			t.Errorf("%q, want both files without their paths", got)
		}
		rewrite(t, tokens, "# nobody\n")
		rewrite(t, nodes, "another-secret-of-nodes")
		log.await(t, "the next start will use a changed file")
		log.await(t, "a problem is over", "file_refused")
		rewrite(t, root, "second-root-token\n")
		log.await(t, `"options":"AUTH_TOKEN_FILE"`, "is in use")
		if first, second := status("first-root-token"), status("second-root-token"); first != http.StatusUnauthorized || second != http.StatusNotFound {
			t.Errorf("after the change: %d with the first, %d with the second token, want 401 and 404", first, second)
		}
		if got := n.findExposedFile(); got != "" {
			t.Errorf("%q, want no exposed file", got)
		}
		expose(t, root)
		log.await(t, `"problem":"secrets_exposed"`, "the file of AUTH_TOKEN_FILE; take that right away")
	}); err != nil {
		t.Error(err)
	}
}

// expose lets everybody read a file in a folder of the test.
func expose(t *testing.T, path string) {
	t.Helper()
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	for folder := filepath.Dir(path); folder != filepath.Clean(os.TempDir()) && folder != "/"; folder = filepath.Dir(folder) {
		if err := os.Chmod(folder, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// TestExposedFiles has files that everybody may read, alone and in a folder that nobody else may enter.
func TestExposedFiles(t *testing.T) {
	path := write(t, "AUTH_TOKEN=a-secret-token\n")
	expose(t, path)
	c, err := load(map[string]string{"CONFIG_FILE": path, "STORAGE": "memory"}, nil)
	if got := c.exposedFiles(); !slices.Equal(got, []string{"CONFIG_FILE"}) || err != nil {
		t.Errorf("%v, %v, want CONFIG_FILE, which has a secret", got, err)
	}
	if err := os.Chmod(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if got := c.exposedFiles(); len(got) > 0 {
		t.Errorf("%v in a closed folder, want none", got)
	}
}
