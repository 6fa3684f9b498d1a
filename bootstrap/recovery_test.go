package bootstrap

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestSingleNodeRecoversWithoutItsLog corrupts the log of a node whose samples are all flushed.
func TestSingleNodeRecoversWithoutItsLog(t *testing.T) {
	t.Parallel()
	for how, damage := range map[string]func(t *testing.T, log string){
		"removed": func(t *testing.T, log string) {
			t.Helper()
			if err := os.RemoveAll(log); err != nil {
				t.Fatal(err)
			}
		},
		"table cut": func(t *testing.T, log string) {
			t.Helper()
			resizeTables(t, log, func(size int64) int64 { return size / 2 })
		},
		"table longer": func(t *testing.T, log string) {
			t.Helper()
			resizeTables(t, log, func(size int64) int64 { return size + 1 })
		},
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			environment := map[string]string{"DATA_DIR": t.TempDir(), "SHARDS": "2"}
			write := func(n *Node, metric int) {
				t.Helper()
				if status, body := doRequest(t, n, http.MethodPost, "/metrics",
					fmt.Sprintf(`{"metric_name":"m%d","value":1}`, metric)); status != http.StatusCreated {
					t.Errorf("POST: %d %s", status, body)
				}
			}
			for metric := range 2 { // the second start writes what the first one logged to a table
				n := newNode(t, environment)
				if err := during(t, n, func() { write(n, metric) }); err != nil {
					t.Fatal(err)
				}
			}
			damage(t, filepath.Join(environment["DATA_DIR"], "raftlog"))
			err := newNode(t, environment).Run(t.Context())
			if err == nil || fault.From(err).Code() != "log_lost" ||
				!strings.Contains(fault.From(err).Message(), "samples and deletions") ||
				!strings.Contains(fault.From(err).Message(), "RECOVER_WITHOUT_LOG=true") {
				t.Fatalf("Run=%v, want what is lost and what to do", err)
			}
			environment["RECOVER_WITHOUT_LOG"] = "true"
			n := newNode(t, environment)
			if err := during(t, n, func() { write(n, 2) }); err != nil {
				t.Fatal(err)
			}
			delete(environment, "RECOVER_WITHOUT_LOG")
			n = newNode(t, environment)
			err = during(t, n, func() {
				for metric := range 3 {
					if status, body := doRequest(t, n, http.MethodGet, fmt.Sprintf("/metrics/m%d", metric),
						""); status != http.StatusOK {
						t.Errorf("m%d: %d %s", metric, status, body)
					}
				}
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestRecoveryKeepsTheLogBeforeItsDamage damages the log of a node that has flushed nothing.
func TestRecoveryKeepsTheLogBeforeItsDamage(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	environment := map[string]string{"DATA_DIR": t.TempDir(), "SHARDS": "1"}
	n := newNode(t, environment)
	check(during(t, n, func() {
		for _, name := range []string{"intact", "damaged", "later", "last"} {
			doRequest(t, n, http.MethodPost, "/metrics", `{"metric_name":"`+name+`","value":1}`)
		}
		for _, name := range []string{"raftlog", "shards"} { // as a kill leaves them
			check(os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join(environment["DATA_DIR"], name))))
		}
	}))
	logs, err := filepath.Glob(filepath.Join(dir, "raftlog", "*.log"))
	check(err)
	content, err := os.ReadFile(slices.Max(logs))
	check(err)
	content[bytes.Index(content, []byte("damaged"))] ^= 1
	check(os.WriteFile(slices.Max(logs), content, 0o600))
	for _, name := range []string{"raftlog", "shards"} {
		check(os.RemoveAll(filepath.Join(environment["DATA_DIR"], name)))
		check(os.Rename(filepath.Join(dir, name), filepath.Join(environment["DATA_DIR"], name)))
	}
	environment["RECOVER_WITHOUT_LOG"] = "true"
	n = newNode(t, environment)
	check(during(t, n, func() {
		for name, want := range map[string]int{"intact": http.StatusOK, "damaged": http.StatusNotFound} {
			if status, body := doRequest(t, n, http.MethodGet, "/metrics/"+name, ""); status != want {
				t.Errorf("%s: %d %s, want %d", name, status, body, want)
			}
		}
	}))
}

// TestSingleNodeStartsWithATruncatedLog removes the last writes from the log of a node that has flushed its samples.
func TestSingleNodeStartsWithATruncatedLog(t *testing.T) {
	environment := map[string]string{"DATA_DIR": t.TempDir(), "SHARDS": "2"}
	for metric := range 2 { // the second start writes what the first one logged to a table
		n := newNode(t, environment)
		err := during(t, n, func() {
			if status, body := doRequest(t, n, http.MethodPost, "/metrics",
				fmt.Sprintf(`{"metric_name":"m%d","value":1}`, metric)); status != http.StatusCreated {
				t.Errorf("POST: %d %s", status, body)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	logs, err := filepath.Glob(filepath.Join(environment["DATA_DIR"], "raftlog", "*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatalf("the Raft log has no files: %v", err)
	}
	if err := os.Truncate(slices.Max(logs), 0); err != nil {
		t.Fatal(err)
	}
	n := newNode(t, environment)
	err = during(t, n, func() {
		for metric := range 2 {
			if status, body := doRequest(t, n, http.MethodGet, fmt.Sprintf("/metrics/m%d", metric),
				""); status != http.StatusOK {
				t.Errorf("m%d: %d %s", metric, status, body)
			}
		}
		if found := n.find("log_shortened"); !strings.Contains(found,
			"samples from just before the node ended may be missing") {
			t.Errorf("the problem is %q, want what may be missing", found)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// resizeTables changes the size of every table of the log.
func resizeTables(t *testing.T, log string, to func(size int64) int64) {
	t.Helper()
	tables, err := filepath.Glob(filepath.Join(log, "*.sst"))
	if err != nil || len(tables) == 0 {
		t.Fatalf("the log has no table: %v", err)
	}
	for _, table := range tables {
		info, err := os.Stat(table)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(table, to(info.Size())); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStartingNodeDoesNotKnowWhoWasRemoved(t *testing.T) {
	if err := new(Node).refreshMembers(t.Context()); err == nil {
		t.Error("a node that has not opened its data claims to have the newest list of members")
	}
}
