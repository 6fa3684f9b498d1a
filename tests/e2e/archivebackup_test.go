package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

const archiveQuery = "/aggregate?metric=m&group_by=host&agg=count,sum,first,last"

// TestBackupWithArchive restores and recovers a node whose old days are in S3: beside the original, and without it.
func TestBackupWithArchive(t *testing.T) {
	t.Parallel()
	s3, folder := s3test.Start(t), t.TempDir()
	environment := []string{"DUCKDB_THREADS=1"}
	for name, value := range s3.Env() {
		environment = append(environment, name+"="+value)
	}
	original := start(t, filepath.Join(folder, "original"), append(environment, "SHARDS=2")...)
	c := connect(t, original)
	today := archive.DayOf(metric.Timestamp(time.Now().UnixMicro()))
	var lines strings.Builder
	for i := range 8 * 24 * 8 { // 8 days of 8 series, by the hour
		fmt.Fprintf(&lines, "m,host=h%d value=%d %d\n", i%8, i, int64((today-8).Start())/1e6+int64(i/8)*3600)
	}
	do(t, c, http.StatusNoContent, http.MethodPost, "/write?precision=s", lines.String())
	want := do(t, c, http.StatusOK, http.MethodGet, archiveQuery, "").Body

	before := do(t, c, http.StatusOK, http.MethodGet, "/cluster/backup", "").Body
	setArchive(t, c, s3.URL("archive"))
	awaitArchive(t, c, "the drop", func(s archiveStatus) bool { return s.DroppedBefore >= (today - 3).String() })
	after := do(t, c, http.StatusOK, http.MethodGet, "/cluster/backup", "").Body
	if pins := s3.Keys("archive/pins/manual-"); len(pins) != 1 {
		t.Fatalf("pins=%q, want one", pins)
	}
	if err := os.WriteFile(filepath.Join(folder, "backup.tar"), splice(t, before, after), 0o600); err != nil {
		t.Fatal(err)
	}

	// The wrong deletion, which the original applies to the archive's files.
	do(t, c, http.StatusNoContent, http.MethodPost, `/api/v1/admin/tsdb/delete_series?match[]=m{host="h1"}`, "")
	awaitArchive(t, c, "the rewrite", func(s archiveStatus) bool { return s.PendingDeletions == 0 })
	wantDeleted := do(t, c, http.StatusOK, http.MethodGet, archiveQuery, "").Body
	if wantDeleted == want {
		t.Fatal("the deletion has changed nothing")
	}

	f := func(line, want string) {
		t.Helper()
		args := strings.Fields(line)
		inherit(t, folder, environment, line)
		p := start(t, filepath.Join(folder, args[len(args)-1]), environment...)
		restored := connect(t, p)
		awaitArchive(t, restored, "read-only", func(s archiveStatus) bool { return s.Role == archive.Reader })
		if got := do(t, restored, http.StatusOK, http.MethodGet, archiveQuery, "").Body; got != want {
			t.Errorf("%s: the node returns %s, want %s", line, got, want)
		}
		do(t, restored, http.StatusOK, http.MethodGet, "/cluster/backup", "")
		stop(t, p)
	}
	f("backup restore backup.tar --data-dir placed", want)
	f("backup restore backup.tar --shards 3 --data-dir resharded", want)
	awaitArchive(t, c, "the original as writer", func(s archiveStatus) bool { return s.Role == archive.Writer })
	if got := do(t, c, http.StatusOK, http.MethodGet, archiveQuery, "").Body; got != wantDeleted {
		t.Errorf("the original returns %s, want %s", got, wantDeleted)
	}

	original.Kill()
	objects := s3.Keys("")
	f("recover --from original --to recovered", wantDeleted)
	if now := s3.Keys(""); !slices.Equal(now, objects) {
		t.Errorf("a read-only cluster has changed the store from %q to %q", objects, now)
	}
	loseAllNodes(t, s3, folder, environment, want, wantDeleted)
}

// loseAllNodes continues with the node "placed", which was restored from before the deletion: it adopts the archive
// beside the original, and then both are lost.
func loseAllNodes(t *testing.T, s3 *s3test.Server, folder string, environment []string, want, wantDeleted string) {
	t.Helper()
	open := func(name string) (*node.Process, *node.Client) {
		p := start(t, filepath.Join(folder, name), environment...)
		return p, connect(t, p)
	}
	check := func(who string, c *node.Client, role archive.Role, query, want string) {
		t.Helper()
		awaitArchive(t, c, who+" as "+string(role), func(s archiveStatus) bool { return s.Role == role })
		if got := do(t, c, http.StatusOK, http.MethodGet, query, "").Body; got != want {
			t.Errorf("%s returns %s, want %s", who, got, want)
		}
		total := strings.Replace(query, "group_by=host&agg=count,sum,first,last", "agg=count,sum", 1)
		t.Logf("%s, %s: %s", who, role, do(t, c, http.StatusOK, http.MethodGet, total, "").Body)
	}
	second, adopter := open("placed")
	do(t, adopter, http.StatusOK, http.MethodPost, "/cluster/archive/adopt?keep=cluster", "")
	first, original := open("original")
	check("the adopter", adopter, archive.Writer, archiveQuery, want)
	check("the original", original, archive.Fenced, archiveQuery, wantDeleted)
	if err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error { // Checks run once a second.
		health, err := original.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && !strings.Contains(health.Body, "archive_fenced") {
			err = fmt.Errorf("the original's health is %s, want archive_fenced", health.Body)
		}
		return err
	}); err != nil {
		t.Error(err)
	}

	var status archiveStatus
	awaitArchive(t, adopter, "the adopter's index", func(s archiveStatus) bool {
		status = s
		return len(s3.Keys("archive/index/0000000002-")) > 0
	})
	var written archive.Day
	if err := written.UnmarshalText([]byte(status.WrittenBefore)); err != nil {
		t.Fatal(err)
	}
	archivedQuery := archiveQuery + "&to=" + (written.Start() - 1).String()
	wantArchived := do(t, adopter, http.StatusOK, http.MethodGet, archivedQuery, "").Body
	s3.SetObject("nightly/last.tar", []byte(do(t, adopter, http.StatusOK, http.MethodGet, "/cluster/backup", "").Body))
	first.Kill()
	second.Kill()

	inherit(t, folder, environment, "backup restore "+s3.URL("nightly/last.tar")+" --data-dir restored")
	_, restored := open("restored")
	check("the node restored from S3", restored, archive.Reader, archiveQuery, want)
	_, attached := open("attached")
	setArchive(t, attached, s3.URL("archive"))
	check("the attached node", attached, archive.Reader, archivedQuery, wantArchived)
}

// inherit runs a command that makes a data directory with another cluster's archive.
func inherit(t *testing.T, folder string, environment []string, line string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), strings.Fields(line)...)
	cmd.Dir, cmd.Env = folder, environment
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("only reads the archive")) {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	if want := strings.Contains(line, "--shards"); bytes.Contains(out, []byte("idempotency keys")) != want {
		t.Errorf("%s: printed %s, want a warning about idempotency keys: %v", line, out, want)
	}
}

// setArchive repeats the request while a node that has just started does not know the cluster time.
func setArchive(t *testing.T, c *node.Client, url string) {
	t.Helper()
	body := fmt.Sprintf(`{"url": %q, "after": "1d", "keep_local": "3d"}`, url)
	err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		r, err := c.Do(ctx, http.MethodPut, "/cluster/archive", body)
		if err != nil || r.Status == http.StatusOK {
			return err
		}
		return fmt.Errorf("status %d: %s", r.Status, r.Body)
	})
	if err != nil {
		t.Fatalf("set the archive: %v", err)
	}
}

type archiveStatus struct {
	Role             archive.Role `json:"role"`
	WrittenBefore    string       `json:"written_before"`
	DroppedBefore    string       `json:"dropped_before"`
	DaysBehind       int          `json:"days_behind"`
	PendingDeletions int          `json:"pending_deletions"`
}

func awaitArchive(t *testing.T, c *node.Client, what string, reached func(archiveStatus) bool) {
	t.Helper()
	err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		var status archiveStatus
		if err := c.Get(ctx, "/cluster/archive", &status); err != nil || reached(status) {
			return err
		}
		return fmt.Errorf("the archive is %+v", status)
	})
	if err != nil {
		t.Fatalf("wait for %s: %v", what, err)
	}
}

// splice returns the backup of two shards that results if days are dropped between their snapshots.
func splice(t *testing.T, backups ...string) []byte {
	t.Helper()
	var out bytes.Buffer
	var b outbound.Backup
	var shards []outbound.BackupShard
	w := backupfile.NewWriter(&out)
	for i, content := range backups {
		r, err := backupfile.Open(strings.NewReader(content))
		if err != nil {
			t.Fatal(err)
		}
		b = r.Backup()
		shards = append(shards, b.Shards[i])
		err = r.EachShard(func(s outbound.BackupShard, data io.Reader) error {
			if int(s.Shard) != i {
				return nil
			}
			return w.WriteShard(s, data)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	b.Shards = shards
	if err := w.Finish(b); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// typeArchive sets an archive up in a directory, corrects and moves it, and leaves it with all samples.
func typeArchive(t *testing.T) {
	s := newSite(t)
	s.write(40, 0)
	s.check(os.Remove(s.path("store")))
	s.check(os.Remove(s.path("new")))
	_, page := cutSection(t, readOperation(t, "archive"), "Archive to a bucket")
	s.follow(page)
	if all, corrected := s.count("m"), s.count("m&where=value>1"); all != "960" || corrected != "1" {
		t.Errorf("%s of %s samples are corrected, want 1 of 960", corrected, all)
	}
}

// typeBucket sets an archive up as docs/operations/archive.md does, in the test's bucket.
func typeBucket(t *testing.T) {
	m, s3 := newMachine(t), s3test.Start(t)
	section, _ := cutSection(t, readOperation(t, "archive"), "Archive to a bucket")
	found := examples(substitute(t, section, "s3://metrics/", s3.URL("")))
	environment := []string{"PORT=" + m.port}
	for name, value := range s3.Env() {
		environment = append(environment, name+"="+value)
	}
	c := connect(t, start(t, t.TempDir(), environment...))
	// The node learns the cluster time from its first heartbeat, and rejects this request until then.
	if err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		a, err := c.Do(ctx, http.MethodGet, "/cluster/retention/confirm", "")
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	m.typeAll(t, found, shows)
	awaitArchive(t, c, "the writer's role", func(s archiveStatus) bool { return s.Role == archive.Writer })
}
