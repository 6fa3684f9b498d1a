package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestArchiveBoundsLocalSize lets 90 days pass on one node, five at a time, with ARCHIVE_KEEP_LOCAL=7d. Its shard
// files and its backup must then be at most a fifth larger than after 10 days.
func TestArchiveBoundsLocalSize(t *testing.T) {
	tier.Long(t)
	pods := testseed.Cases(t, 100) // new each day
	t.Parallel()
	const early, late, stride, kept, growthMax, batch = 10, 90, 5, 7, 1.2, 20_000
	w := &wrongClocks{t: t, folder: t.TempDir()}
	w.Fleet = prepare(t, 0, "SHARDS=2")
	folder := t.TempDir()
	n := w.Nodes[0]
	n.Environment = []string{"CLOCK_OFFSET_FILE=" + filepath.Join(w.folder, n.Name)}
	w.set(0, n)
	must(t, w.Start(t.Context()))
	first := time.Now().UTC().Truncate(day)
	sizes := map[int][2]int64{}
	for passed := stride; passed <= late; passed += stride {
		offset := time.Until(first.AddDate(0, 0, passed).Add(time.Hour))
		w.set(offset, n)
		w.await(n, offset)
		for number := passed - stride; number < passed; number++ {
			for lines := range slices.Chunk(historyDay(first, number, pods, 5*time.Minute), batch) {
				w.do(n, http.StatusCreated, http.MethodPost, "/metrics", "["+strings.Join(lines, ",")+"]")
			}
		}
		flush(t, w.Fleet)
		w.confirm(n)
		// A change of the settings wakes the archiver, which otherwise looks once a minute.
		w.do(n, http.StatusOK, http.MethodPut, "/cluster/archive", fmt.Sprintf(
			`{"url":%q,"after":"%dh","keep_local":"%dd","start":true}`, folder, 23+passed/stride%2, kept))
		must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
			if got := droppedBefore(ctx, n); passed > kept && got.Before(first.AddDate(0, 0, passed-kept)) {
				return fmt.Errorf("after %d days those before %v are dropped", passed, got)
			}
			return nil
		}))
		flush(t, w.Fleet)
		if passed == early || passed == late {
			sizes[passed] = localSizes(t, n)
		}
	}
	for i, what := range []string{"shard files", "backup"} {
		growth := float64(sizes[late][i]) / float64(sizes[early][i])
		t.Logf("%s: %d bytes after %d days, %d after %d: %.2f", what, sizes[early][i], early, sizes[late][i], late,
			growth)
		if growth > growthMax {
			t.Errorf("%s grew by more than %v", what, growthMax)
		}
	}
}

// confirm confirms a node's clock for the retention.
func (w *wrongClocks) confirm(n *fleet.Node) {
	w.t.Helper()
	var shown struct {
		ClusterTime string `json:"cluster_time"`
	}
	must(w.t, n.Client.Get(w.t.Context(), "/cluster/retention/confirm", &shown))
	w.do(n, http.StatusNoContent, http.MethodPost, "/cluster/retention/confirm",
		fmt.Sprintf(`{"cluster_time":%q}`, shown.ClusterTime))
}

// localSizes returns the bytes of a node's shard files and of a backup.
func localSizes(t *testing.T, n *fleet.Node) (sizes [2]int64) {
	t.Helper()
	must(t, filepath.WalkDir(filepath.Join(n.Dir, "shards"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".duckdb" {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			sizes[0] += info.Size()
		}
		return err
	}))
	backup, err := n.Client.Do(t.Context(), http.MethodGet, "/cluster/backup", "")
	if err != nil || backup.Status != http.StatusOK {
		t.Fatalf("backup: %d %v", backup.Status, err)
	}
	sizes[1] = int64(len(backup.Body))
	return sizes
}
