package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestOpenRejectsUnfinishedDirectory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	for range 2 { // The second Create finds the leftovers of the first.
		d, err := Create(path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := d.Identify("node-1", "duckdb", 7); err != nil {
			t.Fatal(err)
		}
		if err := d.Close(); err != nil { // Simulate a kill.
			t.Fatal(err)
		}
		if _, err := Open(path); fault.From(err).Code() != "data_dir_unfinished" {
			t.Fatalf("Open=%v, want data_dir_unfinished", err)
		}
	}
	d, err := Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if first, err := d.Identify("node-1", "duckdb", 8); err != nil || first.Incarnation != 8 {
		t.Fatalf("Identify=%+v, %v, want a directory without the earlier identity", first, err)
	}
	if err := d.Finish(); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	open(t, path)
}

func TestCreateRequiresEmptyDirectory(t *testing.T) {
	path := t.TempDir()
	file := filepath.Join(path, "precious")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Create(path); fault.From(err).Code() != "data_dir_used" {
		t.Errorf("Create=%v, want data_dir_used", err)
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}

func TestOpenReadOnlyChangesNothing(t *testing.T) {
	path := t.TempDir()
	if _, err := OpenReadOnly(path); fault.From(err).Code() != "data_dir_foreign" {
		t.Errorf("an empty directory: %v, want data_dir_foreign", err)
	}
	d := open(t, path)
	if _, err := d.Identify("node-1", "duckdb", 7); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenReadOnly(path); fault.From(err).Code() != "data_dir_locked" {
		t.Errorf("a directory in use: %v, want data_dir_locked", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(path, identityFile)); err != nil { // its copy remains
		t.Fatal(err)
	}
	r, err := OpenReadOnly(path)
	if err != nil {
		t.Fatal(err)
	}
	if identity, err := r.Identity(); err != nil || identity.NodeID != "node-1" {
		t.Errorf("Identity=%+v, %v", identity, err)
	}
	if r.has(identityFile) {
		t.Error("the record was rebuilt")
	}
	if _, err := Open(path); fault.From(err).Code() != "data_dir_locked" {
		t.Errorf("the node starts meanwhile: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
}
