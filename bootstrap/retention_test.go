package bootstrap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestRetention starts a node with a retention policy, has it reject samples that are too old, and changes the policy.
func TestRetention(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "2", "RETENTION": "30d,debug_*=2h"})
	err := during(t, n, func() {
		write := func(name string, age time.Duration, status int, code string) {
			t.Helper()
			body := fmt.Sprintf(`{"metric_name":%q,"value":1,"timestamp":%q}`,
				name, time.Now().Add(-age).UTC().Format(time.RFC3339))
			if got, text := doRequest(t, n, http.MethodPost, "/metrics", body); got != status ||
				!strings.Contains(text, code) {
				t.Fatalf("%s of %v ago: %d %s, want %d %s", name, age, got, text, status, code)
			}
		}
		doRequest(t, n, http.MethodGet, "/readyz", "")
		for deadline := time.Now().Add(30 * time.Second); ; { // until the node knows the time, it accepts everything
			if _, known := n.member.Load().heartbeat.ClusterTime(); known {
				break
			}
			if time.Now().After(deadline) {
				t.Fatal("the node does not learn the time")
			}
			time.Sleep(10 * time.Millisecond)
		}
		write("cpu", 29*24*time.Hour, http.StatusCreated, "cpu")
		write("cpu", 31*24*time.Hour, http.StatusUnprocessableEntity, "timestamp_expired")
		write("debug_x", 4*time.Hour, http.StatusUnprocessableEntity, "timestamp_expired")
		if differ := n.member.Load().witness.Seen().Differ; differ != 2 {
			t.Errorf("%d rejected samples make the new cluster doubt its clocks, want 2", differ)
		}

		const day = `{"default":"0","rules":[{"metric":"c*","keep":"1d"}]}`
		if status, text := doRequest(t, n, http.MethodPost, "/cluster/retention/preview",
			day); status != http.StatusOK ||
			!strings.Contains(text,
				`"samples":1,"exact":true,"spans":[{"metric":"c*","keep":"1d","from":"0001-01-01T00:00:00Z"`) {
			t.Errorf("preview: %d %s", status, text)
		}
		if status, text := doRequest(t, n, http.MethodGet, "/metrics/cpu", ""); status != http.StatusOK {
			t.Errorf("after the preview: %d %s", status, text)
		}

		const hour = `{"default":"1h","rules":[]}`
		if status, text := doRequest(t, n, http.MethodPut, "/cluster/retention", hour); status != http.StatusOK ||
			strings.TrimSpace(text) != hour {
			t.Fatalf("PUT: %d %s", status, text)
		}
		if status, text := doRequest(t, n, http.MethodGet, "/cluster/retention", ""); status != http.StatusOK ||
			strings.TrimSpace(text) != hour {
			t.Fatalf("GET: %d %s", status, text)
		}
		if _, text := doRequest(t, n, http.MethodGet, "/cluster", ""); !strings.Contains(text, hour) {
			t.Fatalf("GET /cluster does not show %s: %s", hour, text)
		}
		write("debug_x", 4*time.Hour, http.StatusUnprocessableEntity, "kept for 1h")
		for deadline := time.Now().Add(30 * time.Second); ; { // the keeper deletes the stored samples
			status, text := doRequest(t, n, http.MethodGet, "/metrics/cpu", "")
			if status == http.StatusNotFound {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("the old sample is still there: %d %s", status, text)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if _, text := doRequest(t, n, http.MethodGet, "/metrics", ""); !strings.Contains(text,
			"raftmetrics_samples_expired_total 3") ||
			!strings.Contains(text, "raftmetrics_retention_cutoff_age_seconds") {
			t.Errorf("the node's metrics do not show what was rejected:\n%s", text)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestOperatorConfirmsAClockJump starts a node whose clock is forty days ahead of its last run. Neither time nor a new
// policy deletes anything until an operator confirms the clock.
func TestOperatorConfirmsAClockJump(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	folder := t.TempDir()
	environment := map[string]string{"DATA_DIR": folder, "SHARDS": "2", "RETENTION": "30d"}
	count := func(n *Node, want string) {
		t.Helper()
		if status, text := doRequest(t, n, http.MethodGet, "/aggregate?metric=cpu&agg=count",
			""); status != http.StatusOK || !strings.Contains(text, want) {
			t.Errorf("%d %s, want %s", status, text, want)
		}
	}
	n, log := logged(t, environment)
	if err := during(t, n, func() {
		log.await(t, "member of the cluster")
		for _, days := range []int{0, 10, 20} {
			body := fmt.Sprintf(`{"metric_name":"cpu","value":1,"timestamp":%q}`,
				time.Now().AddDate(0, 0, -days).UTC().Format(time.RFC3339))
			if status, text := doRequest(t, n, http.MethodPost, "/metrics", body); status != http.StatusCreated {
				t.Fatalf("%d %s", status, text)
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
	dir, err := datadir.Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	last := metric.Timestamp(time.Now().AddDate(0, 0, -40).UnixMicro())
	if err := errors.Join(dir.SaveRetentionTime(outbound.RetentionTime{At: last}), dir.Close()); err != nil {
		t.Fatal(err)
	}
	n, log = logged(t, environment)
	if err := during(t, n, func() {
		log.await(t, `"problem":"clock_jumped"`, "as if it were 40d earlier", "raftmetrics retention confirm")
		if status, text := doRequest(t, n, http.MethodPut, "/cluster/retention",
			`{"default":"0","rules":[{"metric":"c*","keep":"15d"}]}`); status != http.StatusOK {
			t.Fatalf("PUT: %d %s", status, text)
		}
		count(n, `"count":3`)
		var backlog struct {
			ClusterTime string `json:"cluster_time"`
			Samples     int
			Exact       bool
			Spans       []struct{ Metric string }
		}
		status, text := doRequest(t, n, http.MethodGet, "/cluster/retention/confirm", "")
		if err := json.Unmarshal([]byte(text), &backlog); err != nil || status != http.StatusOK ||
			backlog.Samples != 1 || !backlog.Exact ||
			len(backlog.Spans) != 1 || backlog.Spans[0].Metric != "c*" {
			t.Fatalf("GET: %d %s, %v, want one sample of the rule", status, text, err)
		}
		if status, text := doRequest(t, n, http.MethodPost, "/cluster/retention/confirm",
			`{"cluster_time":"2200-01-01T00:00:00Z"}`); status != http.StatusConflict {
			t.Errorf("another time: %d %s", status, text)
		}
		count(n, `"count":3`)
		if status, text := doRequest(t, n, http.MethodPost, "/cluster/retention/confirm",
			`{"cluster_time":"`+backlog.ClusterTime+`"}`); status != http.StatusNoContent {
			t.Fatalf("POST: %d %s", status, text)
		}
		count(n, `"count":2`)
		log.await(t, "a problem is over", "clock_jumped")
	}); err != nil {
		t.Fatal(err)
	}
}

func TestMistakenPatternInTheOption(t *testing.T) {
	t.Parallel()
	n, log := logged(t, map[string]string{"STORAGE": "memory", "SHARDS": "1", "RETENTION": "30d,db.*=1y,http_.*=5y"})
	if err := during(t, n, func() {
		log.await(t, "member of the cluster")
		problemAfter := func(method, path, body string) string {
			t.Helper()
			if status, text := doRequest(t, n, method, path, body); status >= http.StatusMultipleChoices {
				t.Fatalf("%d %s", status, text)
			}
			m := n.member.Load()
			m.retention.ReviewPatterns(t.Context())
			return n.find("retention_pattern")
		}
		if got := problemAfter(http.MethodPost, "/metrics", `{"metric_name":"db.queries","value":1}`); got != "" {
			t.Errorf("a good pattern and one without metrics: %s", got)
		}
		got := problemAfter(http.MethodPost, "/metrics", `{"metric_name":"http_requests","value":1}`)
		if !strings.Contains(got, `"http_*"`) {
			t.Errorf("the problem is %q, want the form that works", got)
		}
		log.await(t, `"problem":"retention_pattern"`)
		const corrected = `{"default":"30d","rules":[{"metric":"http_*","keep":"5y"}]}`
		if got := problemAfter(http.MethodPut, "/cluster/retention", corrected); got != "" {
			t.Errorf("after the correction: %s", got)
		}
	}); err != nil {
		t.Fatal(err)
	}
}

// TestRestartWithAnotherRetention changes the option of a node on disk.
func TestRestartWithAnotherRetention(t *testing.T) {
	tier.Slow(t)
	directory := t.TempDir()
	f := func(option, wantPolicy, wantProblem string) {
		t.Helper()
		n := newNode(t, map[string]string{"DATA_DIR": directory, "SHARDS": "1", "RETENTION": option})
		err := during(t, n, func() {
			doRequest(t, n, http.MethodGet, "/cluster/retention", "")
			err := fleet.Await(t.Context(), time.Minute, func(context.Context) error {
				policy, problem := n.member.Load().view.Retention().String(), n.find("option_changed")
				recorded, err := n.identity.Options()
				if policy != wantPolicy || !strings.HasSuffix(problem, wantProblem) ||
					(problem == "" && (wantProblem != "" || recorded["RETENTION"] != wantPolicy)) {
					return fmt.Errorf("the policy is %s, the problem %q, the record %v", policy, problem, recorded)
				}
				return err
			})
			if err != nil {
				t.Errorf("RETENTION=%s: %v", option, err)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	f("30d", "30d", "")
	f("1y,billing_*=0", "365d,billing_*=0", "")
	f("7d,billing_*=0", "365d,billing_*=0", "raftmetrics retention set 7d 'billing_*=0'")
}
