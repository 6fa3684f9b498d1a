package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDeviceCountsSectors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stat")
	if err := os.WriteFile(path, []byte("  11 12 13 14   15 16 1000 18 0 20 21\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := device(path).writtenBytes(); got != 512_000 || err != nil {
		t.Errorf("writtenBytes=%d, %v, want 512000", got, err)
	}
}

func TestSharedDeviceCountsForNoSystem(t *testing.T) {
	a, b := &system{folder: t.TempDir()}, &system{folder: t.TempDir()}
	if got := ownDevice(a, []*system{a, b}); got != "" {
		t.Errorf("beside another system the device is %q, want none", got)
	}
	root := &system{folder: "/"}
	if got := ownDevice(root, []*system{root}); got != "" {
		t.Errorf("beside the operating system the device is %q, want none", got)
	}
}
