package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// TestLocalWorkWhileTheStoreHangs also checks what set-up and queries report about the store.
func TestLocalWorkWhileTheStoreHangs(t *testing.T) {
	t.Parallel()
	s3 := s3test.Start(t)
	environment := []string{"DUCKDB_THREADS=1", "SHARDS=2"}
	for name, value := range s3.Env() {
		environment = append(environment, name+"="+value)
	}
	folder := t.TempDir()
	p := start(t, folder, environment...)
	c := connect(t, p)
	f := func(status int, method, path, body, want string) {
		t.Helper()
		if got := do(t, c, status, method, path, body).Body; !strings.Contains(got, want) {
			t.Errorf("%s %s: %s, want %s", method, path, got, want)
		}
	}
	command := func(want string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), args...)
		cmd.Env = []string{"AUTH_TOKEN=" + node.Token, "RAFTMETRICS_SERVER=" + p.URL}
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%q: %v, %s; want %s", args, err, out, want)
		}
	}
	today := archive.DayOf(metric.Timestamp(time.Now().UnixMicro()))
	for _, day := range []archive.Day{today - 8, today - 7, today} {
		f(http.StatusNoContent, http.MethodPost, "/write?precision=s", fmt.Sprintf(
			"m,host=a value=1 %[1]d\nm,host=b value=2 %[1]d\ngone value=1 %[1]d", day.Start().Time().Unix()), "")
	}
	s3.Inject(s3test.Fault{Effect: s3test.RefuseConditions})
	f(http.StatusUnprocessableEntity, http.MethodPut, "/cluster/archive", `{"url":"`+s3.URL("a")+`"}`, "If-None-Match")
	s3.Heal()
	s3.Inject(s3test.Fault{Effect: s3test.IgnoreConditions, Key: "probes/"})
	setArchive(t, c, s3.URL("a"))
	awaitArchive(t, c, "the drop", func(s archiveStatus) bool { return s.DroppedBefore >= (today - 3).String() })
	awaitStoreProblem(t, c, "archive_unconditional")

	lost := s3.Keys("a/day=" + (today - 8).String())[1]
	saved := s3.Object(lost)
	s3.RemoveObject(lost)
	f(http.StatusServiceUnavailable, http.MethodGet, archiveQuery, "", "is missing")
	awaitStoreProblem(t, c, "archive_damaged")
	s3.SetObject(lost, saved)
	command("all objects match", "archive", "verify")

	s3.Inject(s3test.Fault{Effect: s3test.Hang})
	r := do(t, c, http.StatusOK, http.MethodPost, "/sql",
		"SELECT sum(value) AS s FROM m WHERE time >= '"+today.String()+"'", "Content-Type", "text/plain")
	if !strings.Contains(r.Body, "3") || !strings.Contains(r.Header.Get("X-RaftMetrics-Warning"), s3.URL("a")) {
		t.Errorf("SQL: %+v, want 3 and a warning", r)
	}
	f(http.StatusOK, http.MethodGet, "/sql?q=SELECT+sum(value)+FROM+m+WHERE+time::DATE='"+today.String()+"'", "", "3")
	f(http.StatusOK, http.MethodGet, "/sql?q=FROM+information_schema.columns+WHERE+table_schema='public'", "", "host")
	f(http.StatusGatewayTimeout, http.MethodGet, archiveQuery+"&timeout=4s", "", s3.URL("a"))
	f(http.StatusOK, http.MethodGet, "/api/v1/labels?start="+today.Start().String(), "", "host")
	f(http.StatusOK, http.MethodGet, "/samples?metric=m&format=csv&limit=9&from="+today.Start().String(), "", "host")
	command("gone", "ls", "--from", today.Start().String())
	rules := filepath.Join(t.TempDir(), "rules.yml")
	if err := os.WriteFile(rules, []byte("groups: [{name: g, rules: [{record: r, expr: '1'}]}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	command("backfilled", "rules", "set", "g", rules, "--history", "1h", "--yes")
	command("Warning: the backup is complete", "backup", "create", filepath.Join(t.TempDir(), "backup.tar"))
	awaitStoreProblem(t, c, "archive_pins_owed")
	command("at least 1 sample", "rm", "m", "--tag", "host=a", "--yes")
	command("at least 1 sample from the oldest to the newest.\nThe count is incomplete", "rm", "gone", "--yes")

	p.Kill()
	s3.Heal()
	c = connect(t, start(t, folder, environment...))
	awaitArchive(t, c, "the pin", func(archiveStatus) bool { return len(s3.Keys("a/pins/manual-")) == 1 })
	f(http.StatusOK, http.MethodGet, "/aggregate?metric=m&agg=sum", "", `"sum":6`)
	f(http.StatusNotFound, http.MethodGet, "/aggregate?metric=gone&agg=sum", "", "metric_not_found")
}

func awaitStoreProblem(t *testing.T, c *node.Client, code string) {
	t.Helper()
	if err := fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		health, err := c.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && !strings.Contains(health.Body, code) {
			err = fmt.Errorf("the health is %s, want %s", health.Body, code)
		}
		return err
	}); err != nil {
		t.Error(err)
	}
}
