package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestUsageFollowsALinkedDirectory(t *testing.T) {
	directory, link := t.TempDir(), filepath.Join(t.TempDir(), "data")
	shards := filepath.Join(directory, shardsFolder)
	if err := errors.Join(os.Symlink(directory, link), os.Mkdir(shards, 0o700),
		os.WriteFile(filepath.Join(shards, "file"), make([]byte, 1<<16), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, want := Usage(link)[partShards], Usage(directory)[partShards]; got != want || want == 0 {
		t.Errorf("%d bytes through the link, and %d without it", got, want)
	}
}
