package backupfile_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestOnlyChangesAreUploaded(t *testing.T) {
	const piece = 4 << 20
	r := newFolderRig(t)
	head := make([]byte, 4*piece+5) // The second half is free blocks.
	_, _ = rand.NewChaCha8([32]byte{}).Read(head[:2*piece])
	f := func(sealed, wantSent string, wantPieces int64) {
		t.Helper()
		r.head = string(head)
		added := r.add(sealed)
		if extra := added.UploadedBytes - wantPieces*piece; r.sent != wantSent || extra < 0 || extra > 10_000 {
			t.Errorf(
				"uploaded %q and %d bytes, want %q and %d pieces",
				r.sent,
				added.UploadedBytes,
				wantSent,
				wantPieces,
			)
		}
	}
	f("ab", "ab", 2)
	f("ab", "", 0)
	head[piece]++
	f("cab", "c", 1)
	r.wantKept(1, 2)
}

func TestFileGoesAfterTwoRunsWithoutAName(t *testing.T) {
	r := newFolderRig(t)
	r.objects["raftmetrics-c1-n/files/notes.txt"] = nil
	r.add("abc", "c", "c", "c") // The third prunes the first, and the fourth finds a and b unnamed.
	if got := r.names(".sealed"); len(got) != 3 {
		t.Fatalf("after one run only %v are left", got)
	}
	added := r.add("bc")
	if r.objects[letterObject('a')] != nil || r.sent != "" || len(r.names("notes")) != 1 || len(r.names("runs/")) != 1 {
		t.Errorf("sent %q, and %v are left", r.sent, r.names(""))
	}
	if listed, err := r.folder.List(t.Context()); err != nil || len(listed) != 2 || !slices.Equal(listed, added.Kept) {
		t.Errorf("listed %v, %v, want %v", listed, err, added.Kept)
	}
	r.wantKept(3, 4)
}

func TestUnreadableManifestStopsPruning(t *testing.T) {
	for _, damage := range [][2]string{{`"run":3`, `"run":9`}, {`_format":1`, `_format":2`}, {"{", ""}} {
		r := newFolderRig(t)
		r.add("a", "b", "c", "d")
		name := r.names(".json")[0]
		saved := r.objects[name]
		r.objects[name] = bytes.Replace(saved, []byte(damage[0]), []byte(damage[1]), 1)
		r.before = func(verb, name string) error {
			if verb == "delete" {
				t.Errorf("%s is removed", name)
			}
			return nil
		}
		if err := r.add("e", "e", "e").PruneErr; err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%v, want the name of the manifest", err)
		}
		r.objects[name] = saved
		r.wantKept(2, 3, 4, 5, 6)
	}
}

func TestOthersBackupsAreNotPruned(t *testing.T) {
	r := newFolderRig(t)
	r.add("a")
	r.objects["raftmetrics-c1-n/audit.json"] = r.objects[r.names(".json")[0]]
	r.add("b", "b", "b", "b", "b")
	r.wantKept(0, 4, 5)
	// A restored cluster has the options and the files of its original, and its operator has copied the folder.
	for _, name := range r.names("") {
		r.objects[strings.Replace(name, "-c1-", "-c2-", 1)] = r.objects[name]
	}
	r.folder.ClusterID = "c2"
	r.add("b", "c", "c", "c", "c")
	r.wantKept(0, 0, 4, 4, 5, 5, 9, 10)
}

func TestWrongClockPrunesInOrder(t *testing.T) {
	r := newFolderRig(t)
	r.add("a")
	for i, hours := range []int{90_000, -90_000, -1, -1, -400_000, 0, 400_000} { // -1 repeats a time
		r.now = r.now.Add(time.Duration(hours) * time.Hour)
		r.add("a")
		r.wantKept(i, i+1)
	}
}

func TestKillAtEveryStep(t *testing.T) {
	for step := range 1000 {
		r := newFolderRig(t)
		r.add("ax", "b", "bc", "bc")
		killed := r.killAt(step)
		_, err := r.try("acde")
		r.before = nil
		if kept := r.restoreAll(); len(kept) < 2 || (err == nil && !slices.Contains(kept, 4)) {
			t.Fatalf("step %d: %v, and %v are kept", step, err, kept)
		}
		lacking := slices.DeleteFunc(
			[]rune("acde"),
			func(letter rune) bool { return r.objects[letterObject(letter)] != nil },
		)
		if added := r.add("acde"); r.sent != string(lacking) || added.Damage != "" {
			t.Fatalf("step %d: the next run has sent %q, want %q; damage: %q", step, r.sent, lacking, added.Damage)
		}
		r.restoreAll()
		r.add("e", "e", "e", "e")
		if len(r.names(".sealed")) != 1 || len(r.names(".zst")) != 4 {
			t.Fatalf("step %d: %v are left", step, r.names(""))
		}
		if !*killed {
			return
		}
	}
	t.Fatal("the run has no end")
}

// TestSecondWriterAtEveryStep pauses a run while another writer makes enough backups to collect its files.
func TestSecondWriterAtEveryStep(t *testing.T) {
	for _, others := range [][]string{{"be"}, {"e", "e", "e", "e", "e"}} {
		for step, reached := 0, true; reached && step < 1000; step++ {
			r := newFolderRig(t)
			r.add("ax", "b", "bc", "bc")
			reached = false
			left := step
			r.before = func(string, string) error {
				left--
				if left < 0 {
					reached = true
					r.before = nil
					r.add(others...)
				}
				return nil
			}
			_, err := r.try("acd")
			kept := r.restoreAll()
			if !slices.Contains(kept, len(r.data)-1) || (err == nil && len(others) == 1 && !slices.Contains(kept, 4)) {
				t.Fatalf("step %d: %v, and %v are kept", step, err, kept)
			}
		}
	}
}

func TestRejectedRunDoesNotSupersede(t *testing.T) {
	r := newFolderRig(t)
	r.before = func(verb, _ string) error {
		if verb == "created" {
			_, _ = r.folder.Add(
				t.Context(),
				r.now,
				1,
				func(shard.Base, outbound.BackupWriter) error { return errKilled },
			)
		}
		return nil
	}
	r.add("ab")
	r.wantKept(0)
}

func TestLaggingListing(t *testing.T) {
	for _, seed := range testseed.Range(t, 10) {
		t.Log("seed", seed)
		r, random := newFolderRig(t), rand.New(rand.NewPCG(seed, 0))
		for attempt := range 30 {
			if random.IntN(6) == 0 || attempt == 0 {
				r.listing = maps.Clone(r.objects)
			}
			killed := r.killAt(random.IntN(200))
			added, err := r.try("abcdefghij"[random.IntN(9):][:2])
			kept := r.restoreAll()
			if !*killed && (err != nil || added.Damage != "" || len(kept) > 2 || !slices.Contains(kept, attempt)) {
				t.Fatalf("attempt %d: %v, damage %q, and %v are kept", attempt, err, added.Damage, kept)
			}
		}
	}
}

func TestFailingRunsDoNotFillTheStore(t *testing.T) {
	r := newFolderRig(t)
	r.before = func(verb, name string) error {
		if verb == "create" && strings.HasSuffix(name, ".json") {
			return errKilled
		}
		return nil
	}
	for _, sealed := range []string{"ab", "a", "a", "a", "a", "a"} {
		if _, err := r.try(sealed); !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
	}
	if len(r.names(".zst")) != 2 || len(r.names(".sealed")) != 2 {
		t.Errorf("%v are left, want two heads and all sealed files", r.names(""))
	}
	r.folder.Free = func() (int64, error) { return 0, nil }
	if _, err := r.try("a"); fault.KindOf(err) != fault.DiskFull || len(r.names(".sealed")) != 1 {
		t.Errorf("%v, and %v are left; want a full disk without the unused file", err, r.names(""))
	}
}

func TestDamagedFileIsUploadedAgain(t *testing.T) {
	f := func(runsMax int, damage func(r *folderRig, name string)) {
		t.Helper()
		for file := range 4 {
			r := newFolderRig(t)
			r.head = "head"
			r.folder.ReadBackBytes = 1 // one file a run
			r.add("abc", "abc")
			name := r.names("files/")[file]
			damage(r, name)
			var reports []string
			for range runsMax {
				reports = append(reports, r.add("abc").Damage)
			}
			if strings.Count(strings.Join(reports, ""), name+", and 1 of them were uploaded again") != 1 {
				t.Errorf("reports %q, want one repair of %s", reports, name)
			}
			r.restoreAll()
		}
	}
	f(1, func(r *folderRig, name string) { delete(r.objects, name) })
	f(1, func(r *folderRig, name string) { r.objects[name] = nil })
	f(4, func(r *folderRig, name string) { r.objects[name][0]++ })
	f(5, func(r *folderRig, bad string) { // a bad sector
		r.before = func(verb, name string) error {
			switch {
			case name == bad && verb == "open":
				return errKilled
			case name == bad && verb == "delete":
				r.before = nil
			}
			return nil
		}
	})
}

func TestRepairedFilesStay(t *testing.T) {
	r := newFolderRig(t)
	r.folder.ReadBackBytes = 1
	r.add("abc")
	for _, letter := range "abc" {
		delete(r.objects, letterObject(letter))
	}
	if added := r.add("abc", "abc"); r.sent != "" || added.Damage != "" {
		t.Errorf("after the repair, %q were sent again; damage: %q", r.sent, added.Damage)
	}
}

var rewrite = flag.Bool("rewrite", false, "rewrite the files in testdata")

// TestGoldenFolder restores and continues a stored folder of format 1, as all later releases must.
func TestGoldenFolder(t *testing.T) {
	const golden = "testdata/folder_v1.json"
	r := newFolderRig(t)
	r.add("ab", "bc")
	if *rewrite {
		content, err := json.MarshalIndent(r.objects, "", "  ")
		if err := errors.Join(err, os.WriteFile(golden, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	clear(r.objects)
	content, err := os.ReadFile(golden)
	if err := errors.Join(err, json.Unmarshal(content, &r.objects)); err != nil {
		t.Fatal(err)
	}
	r.wantKept(0, 1)
	if added := r.add("cd"); r.sent != "d" || added.Damage != "" {
		t.Errorf("sent %q, want d; damage: %q", r.sent, added.Damage)
	}
	r.wantKept(1, 2)
}

func TestReadBackIsBounded(t *testing.T) {
	r := newFolderRig(t)
	r.folder.ReadBackBytes = 3
	r.add("abcdefghij")
	read := 0
	r.before = func(verb, name string) error {
		if verb == "open" && strings.Contains(name, "files/") {
			read++
		}
		return nil
	}
	if r.add("abcdefghij"); read < 1 || read > 3 {
		t.Errorf("%d files were read, want 1 to 3", read)
	}
}

func TestLostFileNamesItsBackups(t *testing.T) {
	r := newFolderRig(t)
	r.add("ab")
	r.objects[letterObject('a')][0]++
	if got := r.add("b").Damage; !strings.HasSuffix(got, "cannot be restored: 20260101T010000Z.json") {
		t.Errorf("damage %q, want the first backup", got)
	}
	if r.add("b", "ab"); r.sent != "a" { // Although no manifest names it by then.
		t.Errorf("sent %q, want the damaged file", r.sent)
	}
	r.wantKept(2, 3)
}

func TestAbortedIncrementHasItsCause(t *testing.T) {
	r := newFolderRig(t)
	var stream bytes.Buffer
	w := backupfile.Format{}.NewIncrementWriter(&stream, nil)
	if w.WriteShard(outbound.BackupShard{Sealed: []shard.SealedFile{letterFile('a')}}, strings.NewReader("")) == nil {
		t.Fatal("a shard without its data was accepted")
	}
	w.Abort(errKilled)
	_, err := r.folder.Add(t.Context(), r.now, 0, func(_ shard.Base, to outbound.BackupWriter) error {
		return backupfile.CopyIncrement(to, &stream, func(shard.ID, int64) {})
	})
	if err == nil || !strings.Contains(err.Error(), "killed") || len(r.names("files/")) > 0 {
		t.Errorf("%v, and %v are stored; want the server's error and no file", err, r.names(""))
	}
}

func TestListOfAnUnusedDirectory(t *testing.T) {
	r := newFolderRig(t)
	r.folder.Dir = t.TempDir()
	r.killAt(0)
	if times, err := r.folder.List(t.Context()); err != nil || len(times) > 0 {
		t.Errorf("listed %v, %v, want nothing", times, err)
	}
	if err := os.Mkdir(r.folder.Dir+"/raftmetrics-c1-n", 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := r.folder.List(t.Context()); !errors.Is(err, errKilled) {
		t.Errorf("%v, want the store's error once there is a folder", err)
	}
}
