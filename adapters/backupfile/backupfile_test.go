package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// sample is a backup of two shards, and their data.
func sample(t *testing.T) (b outbound.Backup, data []string) {
	t.Helper()
	placement, err := shard.NewMap(2, 2)
	if err == nil {
		placement, err = placement.WithVersion(1)
	}
	if err != nil {
		t.Fatal(err)
	}
	retention, err := metric.ParseRetentionPolicy("retention", "30d,debug_*=7d")
	if err != nil {
		t.Fatal(err)
	}
	b = outbound.Backup{
		Version: "v1", ClusterID: "c1", TakenAt: time.Unix(1764239400, 0).UTC(),
		Placement: placement, ReplicationFactor: 3, Retention: retention,
	}
	data = []string{strings.Repeat("a shard ", 300), "another"}
	for i, content := range data {
		b.Shards = append(b.Shards, outbound.BackupShard{
			Shard: shard.ID(i), Index: 7, Time: b.TakenAt, Samples: 5, Bytes: int64(len(content)),
			SHA256: sha256.Sum256([]byte(content)),
		})
	}
	return b, data
}

func write(t *testing.T) []byte {
	t.Helper()
	b, data := sample(t)
	var to bytes.Buffer
	w := NewWriter(&to)
	for i, s := range b.Shards {
		if err := w.WriteShard(s, strings.NewReader(data[i])); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Finish(b); err != nil {
		t.Fatal(err)
	}
	return to.Bytes()
}

// readAll opens a backup and reads all its data.
func readAll(file []byte) (b outbound.Backup, data []string, err error) {
	r, err := Open(bytes.NewReader(file))
	if err != nil {
		return b, nil, err
	}
	err = r.EachShard(func(_ outbound.BackupShard, from io.Reader) error {
		content, err := io.ReadAll(from)
		data = append(data, string(content))
		return err
	})
	return r.Backup(), data, err
}

// TestShardMapVersionIsStored checks that a backup records its shard map version.
func TestShardMapVersionIsStored(t *testing.T) {
	b, _ := sample(t)
	for version := 1; version <= shard.MapVersion; version++ {
		var err error
		if b.Placement, err = b.Placement.WithVersion(version); err != nil {
			t.Fatal(err)
		}
		content, err := encodeManifest(b)
		if err != nil {
			t.Fatal(err)
		}
		if read, err := decodeManifest(content); err != nil || read.Placement != b.Placement {
			t.Errorf("read shard map %+v, %v; want %+v", read.Placement, err, b.Placement)
		}
	}
}

func TestManifestHasItsFormatAndDocuments(t *testing.T) {
	b, _ := sample(t)
	b.Documents = []cluster.ConfigObject{{Kind: "note", Name: "a", Content: []byte{0x1f, 0x8b}}}
	content, err := encodeManifest(b)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(content, []byte(`"format": 2,`)) {
		t.Errorf("the manifest is\n%s", content)
	}
	if read, err := decodeManifest(content); err != nil || !reflect.DeepEqual(read, b) {
		t.Errorf("read %+v, %v", read, err)
	}
}

func TestRoundTrip(t *testing.T) {
	want, data := sample(t)
	got, read, err := readAll(write(t))
	if err != nil || !reflect.DeepEqual(got, want) || !reflect.DeepEqual(read, data) {
		t.Errorf("read %+v, %q, %v; want %+v, %q", got, read, err, want, data)
	}
}

// TestFormatIsStable compares the file names and the manifest with those that releases write and read.
func TestFormatIsStable(t *testing.T) {
	var names []string
	var content []byte
	if err := eachFile(bytes.NewReader(write(t)), func(h *tar.Header, data io.Reader) (err error) {
		names = append(names, h.Name)
		if h.Name == manifestName {
			content, err = io.ReadAll(data)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	first, err := os.ReadFile(filepath.Join("testdata", "v1.manifest.json"))
	want, _ := sample(t)
	if read, err := decodeManifest(first); err != nil || !reflect.DeepEqual(read, want) {
		t.Errorf("format 1 is read as %+v, %v", read, err)
	}
	golden := bytes.Replace(first, []byte(`"format": 1`), []byte(`"format": 2`), 1)
	if want := "shards/0.duckdb shards/1.duckdb manifest.json SHA256SUMS"; err != nil ||
		strings.Join(names, " ") != want || !bytes.Equal(content, golden) {
		t.Errorf("%v: the backup has the files %q, want %s; its manifest is\n%s\nwant\n%s",
			err, names, want, content, golden)
	}
}

func TestTruncatedBackupIsRejected(t *testing.T) {
	whole := write(t)
	end := bytes.Index(whole, []byte(sumsName)) // the last file
	for n := 0; n <= end; n += 97 {
		if _, _, err := readAll(whole[:n]); fault.KindOf(err) != fault.Corrupt {
			t.Fatalf("%d of %d bytes: %v, want Corrupt", n, len(whole), err)
		}
	}
}

func TestFlippedByteIsDetected(t *testing.T) {
	whole := write(t)
	_, data := sample(t)
	for _, part := range []string{data[0], data[1], `"cluster_id": "c1"`, "30d", "  " + manifestName, shardName(1)} {
		at := bytes.Index(whole, []byte(part))
		corrupt := bytes.Clone(whole)
		corrupt[at+len(part)/2] ^= 1
		if _, _, err := readAll(corrupt); fault.KindOf(err) != fault.Corrupt {
			t.Errorf("a changed byte in %.20q: %v, want Corrupt", part, err)
		}
	}
}

func TestWriteShardVerifiesChecksum(t *testing.T) {
	b, data := sample(t)
	for _, mismatched := range []string{data[1][1:], "Another"} {
		if err := NewWriter(io.Discard).
			WriteShard(b.Shards[1], strings.NewReader(mismatched)); fault.KindOf(err) != fault.Corrupt {
			t.Errorf("%q was written: %v", mismatched, err)
		}
	}
	full := errors.New("the disk is full")
	if err := NewWriter(failingWriter{full}).
		WriteShard(b.Shards[0], strings.NewReader(data[0])); !errors.Is(err, full) {
		t.Errorf("err=%v, want %v", err, full)
	}
}

type failingWriter struct{ err error }

func (f failingWriter) Write([]byte) (int, error) { return 0, f.err }

func TestCheck(t *testing.T) {
	want, data := sample(t)
	whole := write(t)
	begun := 0
	check := func(file []byte) (outbound.Backup, []shard.ID, error) {
		return Check(bytes.NewReader(file), func(shard.ID, int64) { begun++ })
	}
	if got, mismatched, err := check(whole); err != nil || len(mismatched) > 0 || begun != 2 ||
		!reflect.DeepEqual(got, want) {
		t.Errorf("%+v, wrong %v, %v, after %d shards", got, mismatched, err, begun)
	}
	corrupt := bytes.Clone(whole)
	corrupt[bytes.Index(whole, []byte(data[1]))] ^= 1
	if _, mismatched, err := check(corrupt); err != nil || !reflect.DeepEqual(mismatched, []shard.ID{1}) {
		t.Errorf("a changed shard 1: wrong %v, %v", mismatched, err)
	}
	for _, part := range []string{`"cluster_id": "c1"`, "  " + manifestName, shardName(1) + "\n"} {
		corrupt := bytes.Clone(whole)
		corrupt[bytes.Index(whole, []byte(part))+len(part)/2] ^= 1
		if _, mismatched, err := check(corrupt); err == nil && len(mismatched) == 0 {
			t.Errorf("a changed byte in %q was not found", part)
		}
	}
	for n := 0; n <= bytes.Index(whole, []byte(sumsName)); n += 97 {
		if _, _, err := check(whole[:n]); fault.KindOf(err) != fault.Corrupt {
			t.Fatalf("%d of %d bytes: %v, want Corrupt", n, len(whole), err)
		}
	}
}

// TestWriteFileIgnoresPlantedFiles covers what another user may have planted in the directory: a world-readable file
// and a link.
func TestWriteFileIgnoresPlantedFiles(t *testing.T) {
	folder := t.TempDir()
	open, linked, other := filepath.Join(folder, "open.tar"), filepath.Join(folder, "linked.tar"),
		filepath.Join(folder, "other")
	if err := errors.Join(os.WriteFile(open+partialSuffix, nil, 0o644), os.WriteFile(other, nil, 0o644),
		os.Symlink(other, linked+partialSuffix)); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{open, linked} {
		err := WriteFile(path, func(w io.Writer) error { _, err := io.WriteString(w, "samples"); return err })
		info, e := os.Lstat(path)
		if err != nil || e != nil || info.Mode() != fileMode {
			t.Errorf("%s: %v, %v, %v, want a file for this user only", path, info, err, e)
		}
	}
	if content, err := os.ReadFile(other); len(content) > 0 || err != nil {
		t.Errorf("the link's target has %q, %v, want nothing", content, err)
	}
}

func TestWriteFileIsAtomic(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup.tar")
	for _, c := range []struct {
		content string
		err     error
	}{{"first", nil}, {"second", errors.New("the disk is full")}} {
		err := WriteFile(path, func(w io.Writer) error {
			_, err := io.WriteString(w, c.content)
			return errors.Join(err, c.err)
		})
		if !errors.Is(err, c.err) {
			t.Errorf("err=%v, want %v", err, c.err)
		}
		files, err := filepath.Glob(path + "*")
		if content, e := os.ReadFile(path); err != nil || e != nil || string(content) != "first" || len(files) != 1 {
			t.Errorf("%q, %v, %v in %v; want only the whole file", content, e, err, files)
		}
	}
}

// Releases ignore unknown fields, so only the format keeps them from restoring a backup without its archive.
func TestArchiveStateIsStored(t *testing.T) {
	t.Parallel()
	b, _ := sample(t)
	if content, err := encodeManifest(b); err != nil || bytes.Contains(content, []byte("archive")) {
		t.Errorf("without an archive the manifest is\n%s, %v", content, err)
	}
	b.Archive = archive.State{
		Settings: archive.Settings{URL: "s3://bucket", After: time.Hour, KeepLocal: time.Hour}, Role: archive.Writer,
		Closing: 9, Closed: 8, Written: 7, Dropped: archive.DayMin,
		Versions: []archive.Version{{Day: 6, Attempt: "x", Checksum: "00"}},
	}
	content, err := encodeManifest(b)
	if err != nil || !bytes.Contains(content, []byte(`"format": 3,`)) {
		t.Fatalf("the manifest is\n%s, %v", content, err)
	}
	if read, err := decodeManifest(content); err != nil || !reflect.DeepEqual(read.Archive, b.Archive) {
		t.Errorf("read %+v, %v; want %+v", read.Archive, err, b.Archive)
	}
}
