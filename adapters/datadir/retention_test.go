package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestRetentionTimeRoundTrip also opens a directory written by a version that did not store the retention time.
func TestRetentionTimeRoundTrip(t *testing.T) {
	d := open(t, t.TempDir())
	want := func(what string, want outbound.RetentionTime) {
		t.Helper()
		if got, err := d.RetentionTime(); err != nil || got != want {
			t.Errorf("%s: %+v, %v, want %+v", what, got, err, want)
		}
	}
	want("a new directory", outbound.RetentionTime{})
	if _, err := d.Identify("worker-1", "duckdb", 7); err != nil {
		t.Fatal(err)
	}
	want("a node without a cluster", outbound.RetentionTime{})
	if err := d.SaveMembership(outbound.Membership{
		ClusterID: "c", Key: []byte("k"), Founding: []byte("{}"),
	}); err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(d.Path(), LogFolder, "1.log")
	if err := os.Mkdir(filepath.Dir(log), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(log, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	last := time.Now().Add(time.Hour).Truncate(time.Second)
	if err := os.Chtimes(log, last, last); err != nil {
		t.Fatal(err)
	}
	// A dedicated disk has a directory that only root can read. Sample directories, which may hold many files, are not
	// scanned either.
	found := filepath.Join(d.Path(), "lost+found")
	if err := os.Mkdir(found, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(found, "1"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	later := last.Add(time.Hour)
	if err := errors.Join(os.Chtimes(filepath.Join(found, "1"), later, later), os.Chmod(found, 0)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.Chmod(found, 0o700); err != nil {
			t.Error(err)
		}
	})
	of := outbound.RetentionTime{At: metric.Timestamp(last.UnixMicro())}
	want("a directory of an older version", of)
	saved := outbound.RetentionTime{At: 1_800_000_000_000_001, Young: true}
	if err := d.SaveRetentionTime(saved); err != nil {
		t.Fatal(err)
	}
	want("what was saved", saved)
	for _, name := range []string{retentionFile, retentionFile + copySuffix} {
		corruptFile(t, filepath.Join(d.Path(), name), func(content []byte) []byte { return content[:len(content)/2] })
	}
	want("a corrupt record", of)
}
