package offline

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestFilesHaveTheFormatOfTheirCluster checks that the files of a new node are written in the newest form that its cluster has.
func TestFilesHaveTheFormatOfTheirCluster(t *testing.T) {
	b := &nodeBuilder{state: states.New(t, "a")}
	for level := meta.LevelChunks - 1; level <= meta.LevelChunks; level++ {
		if err := b.state.SetFormatLevel(level); err != nil {
			t.Fatal(err)
		}
		if got := b.storageOptions(t.TempDir(), "c").Chunks; got == nil || got() != (level >= meta.LevelChunks) {
			t.Errorf("at level %d the files are written in the other form", level)
		}
	}
}
