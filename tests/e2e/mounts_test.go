package e2e

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// describeFiles returns the size and modification time of everything in a directory, by path.
func describeFiles(t *testing.T, directory string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(directory), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			files[path] = fmt.Sprint(info.Size(), " ", info.ModTime())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestReplacedDirectoryIsLeftAlone starts a node before its volume is mounted, for which renaming stands.
func TestReplacedDirectoryIsLeftAlone(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func(*testing.T, *node.Process){
		"idle": func(*testing.T, *node.Process) {},
		"flush": func(t *testing.T, p *node.Process) {
			t.Helper()
			if response, err := connect(t, p).Do(t.Context(), "POST", "/cluster/flush", ""); err == nil &&
				response.Status < 300 {
				t.Errorf("the flush succeeded: %s", response.Body)
			}
		},
		"shutdown": func(_ *testing.T, p *node.Process) { _ = p.Signal(syscall.SIGTERM) }, // It may have exited.
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			folder, volume := filepath.Join(root, "data"), filepath.Join(root, "volume")
			p := start(t, volume, "SHARDS=1")
			do(t, connect(t, p), 201, "POST", "/metrics", `{"metric_name":"history","value":1}`)
			stop(t, p)
			want := describeFiles(t, volume)

			p = start(t, folder, "SHARDS=1")
			do(t, connect(t, p), 201, "POST", "/metrics", `{"metric_name":"live","value":1}`)
			covered := filepath.Join(root, "covered")
			for _, move := range [][2]string{{folder, covered}, {volume, folder}} {
				if err := os.Rename(move[0], move[1]); err != nil {
					t.Fatal(err)
				}
			}
			next(t, p)
			code, err := p.Wait()
			if err != nil || code != 1 || !strings.Contains(p.Log(), "a volume was mounted or unmounted") {
				t.Errorf("exit code %d, %v; want 1 and the cause", code, err)
			}
			if got := describeFiles(t, folder); !maps.Equal(got, want) {
				t.Errorf("the volume has %v, want %v", got, want)
			}
			do(t, connect(t, start(t, covered, "SHARDS=1")), 200, "GET", "/metrics/live", "")
		})
	}
}
