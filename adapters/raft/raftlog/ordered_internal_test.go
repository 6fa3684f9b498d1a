package raftlog

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestLogIsRemovedOnlyOnceItsSuccessorIsDurable(t *testing.T) {
	disk := vfs.NewCrashableMem()
	for _, name := range []string{"/000001.log", "/000002.log"} {
		f, err := disk.Create(name, vfs.WriteCategoryUnspecified)
		if err != nil || f.Close() != nil {
			t.Fatalf("create %s: %v", name, err)
		}
	}
	if err := newOrderedFS(disk).Remove("/000001.log"); err != nil {
		t.Fatal(err)
	}
	if newest, err := newestLog(disk.CrashClone(vfs.CrashCloneCfg{}), "/"); err != nil || newest != 2 {
		t.Errorf("after a power cut the newest log is %d, %v, want 2", newest, err)
	}
}
