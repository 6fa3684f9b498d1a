package e2e

import (
	"bytes"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// TestBackupLocations takes a backup through S3 and through pipes.
func TestBackupLocations(t *testing.T) {
	t.Parallel()
	s3, folder := s3test.Start(t), t.TempDir()
	environment := []string{"DUCKDB_THREADS=1", "AUTH_TOKEN=" + node.Token}
	for name, value := range s3.Env() {
		environment = append(environment, name+"="+value)
	}
	f := func(line, stdin string, wantCode int, want string) (stdout string) {
		t.Helper()
		var out, errs bytes.Buffer
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), strings.Fields(line)...)
		cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = folder, environment, strings.NewReader(stdin), &out, &errs
		_ = cmd.Run() // the exit code says the same
		text := errs.String() + out.String()
		if code := cmd.ProcessState.ExitCode(); code != wantCode || !strings.Contains(text, want) ||
			strings.Contains(text, "hunter2") {
			t.Fatalf("%s ended with %d: %.500s\nwant %d and %q", line, code, text, wantCode, want)
		}
		return out.String()
	}
	p := start(t, t.TempDir(), "SHARDS=2")
	do(t, connect(t, p), http.StatusNoContent, http.MethodPost, "/write?precision=s", "m value=7 1767225600")
	create := "backup create --server " + p.URL + " "
	const summary = "2 shards with 1 samples"

	stream := f(create+"-", "", 0, "standard output: "+summary)
	f("backup verify -", stream, 0, "2 of 2 checksums right")
	f("backup restore - --data-dir piped", stream[:len(stream)/2], 1, "incomplete")
	f("backup restore - --data-dir piped", stream, 0, "standard input: "+summary)

	url := s3.URL("nightly/a.tar")
	f(create+url, "", 0, summary)
	f(create+url, "", 1, "exists already")
	f("backup verify "+s3.URL("nightly"), "", 0, "The newest backup is "+url)
	f("backup restore "+s3.URL("night")+" --data-dir fetched", "", 1, "has no backups")
	f("backup restore "+url+" --data-dir piped", "", 2, "expected an empty directory")
	s3.Inject(s3test.Fault{Effect: s3test.CutResponse, Op: s3test.Get, Times: 2})
	f("backup restore "+url+" --data-dir fetched", "", 0, summary)
	restored := connect(t, start(t, filepath.Join(folder, "fetched")))
	if got := do(t, restored, http.StatusOK, http.MethodGet, "/aggregate?metric=m&agg=sum", "").Body; !strings.Contains(
		got, `"sum":7`) {
		t.Errorf("the restored node returns %s, want the sum 7", got)
	}

	for _, place := range []string{s3.URL("nightly"), filepath.Join(t.TempDir(), "new")} {
		first, _, _ := strings.Cut(f(create+"--incremental "+place, "", 0, summary), ": ")
		second, _, _ := strings.Cut(f(create+"--incremental --keep 1 "+place, "", 0, "Uploaded"), ": ")
		if listed := f("backup list "+place, "", 0, second); strings.Contains(listed, first) {
			t.Errorf("the list has a pruned backup:\n%s", listed)
		}
		f("backup verify "+first, "", 1, "does not exist")
		f("backup verify "+place, "", 0, "The newest backup is "+second)
		f("backup verify "+second, "", 0, "2 of 2 checksums right")
		f("backup restore "+second+" --shards 3 --data-dir "+filepath.Join(t.TempDir(), "data"), "", 0, summary)
	}
	keys := s3.Keys("nightly/raftmetrics-") // the manifest, and then the files
	for _, key := range keys[1:] {
		s3.SetObject(key, []byte("decayed"))
	}
	f("backup verify "+s3.URL(keys[0]), "", 1, ".zst fails its checksum")
	s3.SetObject(keys[0], []byte("decayed"))
	f("backup list "+s3.URL("nightly"), "", 1, "unreadable")
	f(create+"--incremental "+s3.URL("nightly"), "", 1, "the backup is complete, but pruning has failed")
	s3.SetObject("tar.json", []byte(stream))
	f("backup verify "+s3.URL("tar.json"), "", 0, "2 of 2 checksums right")
	f(create+"--incremental -", "", 2, "expected a directory")
	f(create+"--keep 1 a.tar", "", 2, "--incremental")

	f(create+"gs://key:hunter2@bucket/a.tar", "", 2, "is a URL with gs://")
	f("backup verify s3://key:hunter2@bucket/a.tar", "", 2, "has a user")
	f("--backup-dir https://key:hunter2@127.0.0.1/a", "", 2, "BACKUP_DIR: is a URL with https://")
	f("--backup-dir s3:/bucket", "", 2, "BACKUP_DIR: is a URL without")
	if made, err := os.ReadDir(folder); err != nil || len(made) != 2 {
		t.Errorf("the working directory has %v, %v; want only the two restored nodes", made, err)
	}
}

// TestBackupLacksWhatWasDeleted searches the bytes of a backup for the tag of a deleted series.
func TestBackupLacksWhatWasDeleted(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir(), "SHARDS=1"))
	const kept = "kept@example.org"
	for _, user := range []string{"first@example.org", "second@example.org"} { // The first may be erased unasked.
		do(
			t,
			c,
			http.StatusNoContent,
			http.MethodPost,
			"/write",
			"logins,user="+user+" value=1\nlogins,user="+kept+" value=1",
		)
		do(t, c, http.StatusOK, http.MethodPost, "/cluster/flush", "")
		response, err := c.Do(t.Context(), http.MethodDelete, "/metrics/logins?tag.user="+user, "")
		if err != nil || response.Status >= http.StatusMultipleChoices {
			t.Fatal(response, err)
		}
		backup, err := c.Do(t.Context(), http.MethodGet, "/cluster/backup", "")
		if err != nil || strings.Contains(backup.Body, user) || !strings.Contains(backup.Body, kept) {
			t.Errorf("the backup (%d, %v) has the deleted %s, or lacks %s", backup.Status, err, user, kept)
		}
	}
}
