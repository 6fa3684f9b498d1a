package folder

import (
	"os"
	"testing"
)

// TestReleaseEnd truncates a file after its blocks, once.
func TestReleaseEnd(t *testing.T) {
	d := Dir{Path: t.TempDir()}
	const blocks = 1 << 16
	if err := os.WriteFile(d.File(1), make([]byte, headerBytes+blocks+100), FileMode); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := d.ReleaseEnd(1, blocks); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(d.File(1)); err != nil || info.Size() != headerBytes+blocks {
			t.Fatalf("the file has %d bytes, %v, want %d", info.Size(), err, headerBytes+blocks)
		}
	}
	if err := d.ReleaseEnd(2, blocks); err == nil {
		t.Fatal("a missing file was cut off")
	}
}
