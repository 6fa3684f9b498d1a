package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func createFiles(t *testing.T, d *Dir, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(d.path, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, 8192), 0o600)))
	}
}

func wantFiles(t *testing.T, d *Dir, names ...string) {
	t.Helper()
	for _, name := range names {
		if !d.has(name) {
			t.Errorf("%s is missing", name)
		}
	}
}

func TestRetireKeepsEveryFile(t *testing.T) {
	d := open(t, t.TempDir())
	for range 2 {
		fillRecords(t, d)
		createFiles(t, d, "shards/0/1.duckdb", "raftlog/1.log", "backups/a.tar")
		before, _, err := d.Membership()
		must(t, errors.Join(err, d.Retire()))
		if former, err := d.FormerCluster(); err != nil || former != before.ClusterID || d.has(membershipFile) {
			t.Fatalf("FormerCluster=%q, %v, want %q and no membership", former, err, before.ClusterID)
		}
	}
	wantFiles(t, d, "backups/a.tar", "quarantine/1/shards/0/1.duckdb", "quarantine/1/raftlog/1.log",
		"quarantine/2/shards/0/1.duckdb")
}

func TestInterruptedRetireIsCompleted(t *testing.T) {
	d := open(t, t.TempDir())
	fillRecords(t, d)
	createFiles(t, d, "raftlog/1.log")
	must(t, d.Retire())
	// The image of a crash between the moves of the log and the shards.
	fillRecords(t, d)
	createFiles(t, d, "shards/0/1.duckdb")
	must(t, errors.Join(os.Rename(d.quarantinePath("1"), d.quarantinePath(pendingFolder)), d.Close()))
	d = open(t, d.path)
	wantFiles(t, d, "quarantine/1/shards/0/1.duckdb", "quarantine/1/raftlog/1.log", "quarantine/1/membership.json")
	if got, err := d.Identify("worker-1", "duckdb", 99); err != nil || got.Incarnation != 99 {
		t.Errorf("Identify=%+v, %v, want a new incarnation", got, err)
	}
}

func TestDiscardKeepsForeignFiles(t *testing.T) {
	d, err := Create(t.TempDir())
	must(t, err)
	fillRecords(t, d)
	createFiles(t, d, "shards/0/1.duckdb", "nightly.tar")
	must(t, errors.Join(d.Discard(), d.Close()))
	if names, err := list(d.path); err != nil || len(names) != 2 || !d.has("nightly.tar") {
		t.Errorf("%v are left, %v, want the lock and the backup", names, err)
	}
}
