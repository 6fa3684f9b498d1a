package offline

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestFilesHaveTheFormatOfTheirCluster checks that the files of a new node are written in the newest format that its
// cluster allows.
func TestFilesHaveTheFormatOfTheirCluster(t *testing.T) {
	b := &nodeBuilder{state: states.New(t, "a")}
	for level := cluster.Chunks.Level() - 1; level <= cluster.Chunks.Level(); level++ {
		if err := b.state.SetFormatLevel(level); err != nil {
			t.Fatal(err)
		}
		if got := b.storageOptions(t.TempDir(), "c").Features; got == nil ||
			got.Enabled(cluster.Chunks) != level.Enabled(cluster.Chunks) {
			t.Errorf("at level %d the files are written in the other form", level)
		}
	}
}
