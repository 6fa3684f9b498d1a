package datadir

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var membership = outbound.Membership{
	ClusterID: "00000000deadbeef", Key: []byte("0123456789abcdef0123456789abcdef"), Address: "worker-1:8081",
	Listen:   ":8081",
	Founding: []byte(`{"format":1}`), LogCreated: true,
}

func open(t *testing.T, path string) *Dir {
	t.Helper()
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil && !strings.Contains(err.Error(), "already closed") {
			t.Error(err)
		}
	})
	return d
}

func TestLockExcludesASecondOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a", "b")
	d := open(t, path)
	if _, err := Open(path); fault.From(err).Code() != "data_dir_locked" {
		t.Fatalf("second Open: %v, want data_dir_locked", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	open(t, path)
}

func TestNewDirectoriesAreDurable(t *testing.T) {
	top := t.TempDir()
	var synced []string
	record := func(path string) error { synced = append(synced, path); return nil }
	for range 2 { // the second call creates nothing
		if err := makeDir(filepath.Join(top, "a", "b"), record); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{top, filepath.Join(top, "a")}; !slices.Equal(synced, want) {
		t.Errorf("synced %q, want %q", synced, want)
	}
}

func TestDirectoryIsSyncedAgainAfterAFailure(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	for attempt := range 2 {
		if err := makeDir(path, func(string) error { return os.ErrInvalid }); err == nil {
			t.Errorf("attempt %d succeeded without a sync", attempt)
		}
	}
}

func TestPathsThatDuckDBMisreadsAreRejected(t *testing.T) {
	for _, name := range []string{"really?", "latin-1 \xfc"} {
		path := filepath.Join(t.TempDir(), name, "data")
		if _, err := Open(path); fault.From(err).Code() != "data_dir_name" || fault.KindOf(err) != fault.Invalid {
			t.Errorf("Open(%q): %v, want data_dir_name", path, err)
		}
		if _, err := os.Stat(filepath.Dir(path)); err == nil {
			t.Errorf("Open(%q) has created it", path)
		}
	}
	open(t, filepath.Join(t.TempDir(), `it's a "Zähler" [1] 50% #*;\{}`))
}

func TestIdentityStaysWithTheDirectory(t *testing.T) {
	path := t.TempDir()
	d := open(t, path)
	first, err := d.Identify("worker-1", "duckdb", 7)
	if err != nil || first.Incarnation != 7 {
		t.Fatalf("Identify=%+v, %v", first, err)
	}
	if again, err := d.Identify("worker-1", "duckdb", 8); err != nil || again != first {
		t.Fatalf("Identify again=%+v, %v, want %+v", again, err, first)
	}
	for name, identify := range map[string]func() error{
		"NODE_ID": func() error { _, err := d.Identify("worker-2", "duckdb", 9); return err },
		"STORAGE": func() error { _, err := d.Identify("worker-1", "memory", 9); return err },
	} {
		if err := identify(); fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(err.Error(), name+":") {
			t.Errorf("%s changed: %v, want an Invalid error that names it", name, err)
		}
	}
}

func TestRecordsRoundTrip(t *testing.T) {
	d := open(t, t.TempDir())
	if _, found, err := d.Membership(); err != nil || found {
		t.Fatalf("a new directory has a membership (%v, %v)", found, err)
	}
	if err := d.SaveMembership(membership); err != nil {
		t.Fatal(err)
	}
	got, found, err := d.Membership()
	got.Founding = []byte(strings.Join(strings.Fields(string(got.Founding)), ""))
	if err != nil || !found || cmp.Diff(membership, got) != "" {
		t.Fatalf("Membership: %v, %v, (-want +got)\n%s", found, err, cmp.Diff(membership, got))
	}
	state := outbound.AppliedState{
		Index: 9, Term: 3, LogTime: 5, Membership: []byte{1, 2}, Machine: []byte(`{"format":1}`),
	}
	if err := d.SaveMeta(context.Background(), state); err != nil {
		t.Fatal(err)
	}
	meta, err := d.LoadMeta(context.Background())
	meta.Machine = []byte(strings.Join(strings.Fields(string(meta.Machine)), ""))
	if err != nil || cmp.Diff(state, meta) != "" {
		t.Fatalf("LoadMeta: %v (-want +got)\n%s", err, cmp.Diff(state, meta))
	}
	if err := d.ForgetMeta(); err != nil {
		t.Fatal(err)
	}
	if meta, err := d.LoadMeta(context.Background()); err != nil || meta.Index != 0 {
		t.Fatalf("LoadMeta after ForgetMeta=%+v, %v", meta, err)
	}
	if err := d.SaveState([]byte(`{"format":1,"x":2}`)); err != nil {
		t.Fatal(err)
	}
	if encoded, err := d.State(); err != nil || !strings.Contains(string(encoded), `"x": 2`) {
		t.Fatalf("State=%s, %v", encoded, err)
	}
}

func TestRecordsGolden(t *testing.T) {
	d := open(t, t.TempDir())
	if _, err := d.Identify("worker-1", "duckdb", 7); err != nil {
		t.Fatal(err)
	}
	if err := d.SaveMembership(membership); err != nil {
		t.Fatal(err)
	}
	if err := d.SaveMeta(context.Background(), outbound.AppliedState{
		Index: 9, Term: 3, LogTime: 5, Membership: []byte{1}, Machine: []byte(`{"format":1}`),
	}); err != nil {
		t.Fatal(err)
	}
	if err := d.publish(nodeKeyFile,
		nodeKeyRecord{Format: FormatVersion, Seed: []byte(strings.Repeat("seed", nodeKeyBytes/4))}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{identityFile, nodeKeyFile, membershipFile, metaFile} {
		got, err := os.ReadFile(filepath.Join(d.Path(), name))
		if err != nil {
			t.Fatal(err)
		}
		want, err := os.ReadFile(filepath.Join("testdata", "v1."+name))
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != string(want) {
			t.Errorf("%s=\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestARecordWithoutAChecksumIsRead(t *testing.T) {
	d := open(t, t.TempDir())
	record := `{"format":1,"node_id":"worker-1","incarnation":7,"storage":"duckdb"}` // written by an older version
	if err := os.WriteFile(filepath.Join(d.Path(), identityFile), []byte(record), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := d.Identify("worker-1", "duckdb", 8); err != nil || got.Incarnation != 7 {
		t.Errorf("Identify=%+v, %v, want the stored one", got, err)
	}
}

func TestRetireAllowsNewIncarnation(t *testing.T) {
	path := t.TempDir()
	d := open(t, path)
	fill := func() {
		t.Helper()
		if _, err := d.Identify("worker-1", "duckdb", 7); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Join(path, LogFolder, "x"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	fill()
	if err := d.Retire(); err != nil {
		t.Fatal(err)
	}
	if got, err := d.Identify("worker-1", "duckdb", 8); err != nil || got.Incarnation != 8 {
		t.Fatalf("after Retire: %+v, %v, want another incarnation", got, err)
	}
	fill()
	// Simulate a crash halfway: the marker exists and some content remains.
	if err := os.WriteFile(filepath.Join(path, retiringFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = open(t, path)
	if got, err := d.Identify("worker-1", "duckdb", 9); err != nil || got.Incarnation != 9 {
		t.Fatalf("after a crash in Retire: %+v, %v, want another incarnation", got, err)
	}
}

// TestCorruptRecordIsRebuiltFromCopy corrupts each record in several ways, and then its copy too.
func TestCorruptRecordIsRebuiltFromCopy(t *testing.T) {
	flip := func(content []byte) []byte { // a digit of a number or of the key: still JSON
		at := bytes.IndexAny(content, "789")
		content[at]--
		return content
	}
	for how, damage := range map[string]func([]byte) []byte{
		"cut":         func(content []byte) []byte { return content[:len(content)/2] },
		"emptied":     func([]byte) []byte { return nil },
		"zeroed":      func(content []byte) []byte { return make([]byte, len(content)) },
		"bit flipped": flip,
	} {
		for _, name := range []string{identityFile, membershipFile, stateFile, metaFile} {
			t.Run(name+" "+how, func(t *testing.T) {
				d := open(t, t.TempDir())
				fillRecords(t, d)
				var rebuilt []string
				d.Rebuilt = func(record string) { rebuilt = append(rebuilt, record) }
				path := filepath.Join(d.Path(), name)
				before := corruptFile(t, path, damage)
				if err := readRecords(d); err != nil {
					t.Fatalf("with a whole copy: %v", err)
				}
				if after, err := os.ReadFile(path); err != nil || !bytes.Equal(after, before) {
					t.Errorf("rebuilt as %s, %v, want %s", after, err, before)
				}
				if !slices.Equal(rebuilt, []string{name}) {
					t.Errorf("reported %v, want %s", rebuilt, name)
				}
				corruptFile(t, path+copySuffix, damage)
				if err := readRecords(d); err != nil {
					t.Fatalf("with a damaged copy only: %v", err)
				}
				corruptFile(t, path, damage)
				err := readRecords(d)
				if fault.KindOf(err) != fault.Corrupt || !strings.Contains(err.Error(), "keep DATA_DIR") {
					t.Errorf("with both damaged: %v, want Corrupt and the advice to keep DATA_DIR", err)
				}
			})
		}
	}
}

func fillRecords(t *testing.T, d *Dir) {
	t.Helper()
	_, err := d.Identify("worker-1", "duckdb", 7)
	if err = errors.Join(err, d.SaveMembership(membership), d.SaveState([]byte(`{"format":1,"x":7}`)),
		d.SaveMeta(context.Background(),
			outbound.AppliedState{Index: 9, Machine: []byte(`{"format":1}`)})); err != nil {
		t.Fatal(err)
	}
}

func readRecords(d *Dir) error {
	_, identity := d.Identify("worker-1", "duckdb", 8)
	_, _, membership := d.Membership()
	_, state := d.State()
	_, meta := d.LoadMeta(context.Background())
	return errors.Join(identity, membership, state, meta)
}

// corruptFile corrupts a file and returns its previous content.
func corruptFile(t *testing.T, path string, damage func([]byte) []byte) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, damage(bytes.Clone(content)), 0o600); err != nil {
		t.Fatal(err)
	}
	return content
}

func TestUnknownContentIsRejected(t *testing.T) {
	for name, c := range map[string]struct{ file, content, code string }{
		"foreign file":  {"photos.txt", "x", "data_dir_foreign"},
		"lost identity": {LogFolder, "x", "data_dir_foreign"},
		"not JSON":      {identityFile, "{", "record_damaged"},
		"empty record":  {identityFile, `{"format":1}`, "record_damaged"},
		"newer format":  {identityFile, `{"format":2,"node_id":"a"}`, "format_unknown"},
	} {
		d := open(t, t.TempDir())
		if err := os.WriteFile(filepath.Join(d.Path(), c.file), []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := d.Identify("worker-1", "duckdb", 7); fault.From(err) == nil || fault.From(err).Code() != c.code {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
	d := open(t, t.TempDir())
	if err := os.WriteFile(filepath.Join(d.Path(), membershipFile), []byte(`{"format":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := d.Membership(); fault.KindOf(err) != fault.Corrupt {
		t.Errorf("an empty membership: %v, want Corrupt", err)
	}
}
