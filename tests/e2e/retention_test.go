package e2e

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestRetentionLengthened changes the retention from a day to unlimited. After the response, older samples are accepted
// by every protocol, and expired samples stay deleted across kills, flushes and compactions.
func TestRetentionLengthened(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	p := start(t, folder, "SHARDS=2")
	c := connect(t, p)
	old := time.Now().Add(-9 * 24 * time.Hour).UTC().Truncate(time.Second)
	stored, keys := map[string]int{}, 0
	write := func(metric string, ago time.Duration) {
		t.Helper()
		at := old.Add(-ago)
		sample := fmt.Sprintf(`{"metric_name":%q,"value":1,"timestamp":%q}`, metric, at.Format(time.RFC3339))
		line := fmt.Sprintf("%s value=1 %d\n", metric, at.Add(time.Second).Unix())
		do(t, c, http.StatusCreated, http.MethodPost, "/metrics", sample)
		do(t, c, http.StatusCreated, http.MethodPost, "/metrics", "["+sample+","+sample+"]", "Idempotency-Key",
			fmt.Sprint("write ", keys))
		keys++
		do(t, c, http.StatusNoContent, http.MethodPost, "/write?precision=s", line)
		stored[metric] += 4
	}
	rejected := func(metric string) {
		t.Helper()
		sample := fmt.Sprintf(`{"metric_name":%q,"value":1,"timestamp":%q}`, metric, old.Format(time.RFC3339))
		for _, key := range [][]string{nil, {"Idempotency-Key", metric}} {
			a := do(t, c, http.StatusUnprocessableEntity, http.MethodPost, "/metrics", sample, key...)
			if !strings.Contains(a.Body, "timestamp_expired") {
				t.Errorf("rejected with %s, want timestamp_expired", a.Body)
			}
		}
		do(t, c, http.StatusUnprocessableEntity, http.MethodPost, "/write?precision=s",
			fmt.Sprintf("%s value=1 %d\n", metric, old.Unix()))
	}
	check := func(when string) {
		t.Helper()
		for metric, want := range stored {
			if want == 0 {
				do(t, c, http.StatusNotFound, http.MethodGet, "/metrics/"+metric, "")
				continue
			}
			var got node.Aggregate
			getAggregate(t, c, &got, "metric", metric, "agg", "count")
			if n := *got.Aggregations["count"]; int(n) != want {
				t.Errorf("%s: %v samples of %s, want %d", when, n, metric, want)
			}
		}
	}
	retention := func(text string) {
		t.Helper()
		do(t, c, http.StatusOK, http.MethodPut, "/cluster/retention", text)
	}

	write("known", 0)
	do(t, c, http.StatusOK, http.MethodPost, "/cluster/flush", "")
	write("known", time.Minute)
	retention(`{"default":"1d"}`)
	stored["known"] = 0
	check("with a day")
	rejected("known")
	retention(`{"default":"0"}`)
	check("with everything again")
	write("known", 0)
	write("new", 0)
	check("written once more")
	p.Kill()
	p = start(t, folder)
	c = connect(t, p)
	check("after a kill")
	do(t, c, http.StatusOK, http.MethodPost, "/cluster/flush", "")
	check("after a flush")
	retention(`{"default":"0","rules":[{"metric":"n*","keep":"1d"}]}`)
	stored["new"] = 0
	check("with a rule")
	rejected("new")
	rejected("next")
	write("known", time.Hour)
	retention(`{"default":"10d"}`)
	write("new", 0)
	write("next", 0)
	check("with ten days")
	do(t, c, http.StatusOK, http.MethodPost, "/cluster/flush", "")
	stop(t, p)
	c = connect(t, start(t, folder))
	check("after an orderly stop")
}

// TestRetryAfterCutoff checks that a retry gets the original response even if its samples have expired since.
func TestRetryAfterCutoff(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir()))
	at := time.Now().Add(-48 * time.Hour).UTC().Format(time.RFC3339)
	one := fmt.Sprintf(`{"metric_name":"a","value":1,"timestamp":%q}`, at)
	bodies := []string{one, "[" + one + strings.Replace(","+one+","+one, `"a"`, `"b"`, 1) + "]"}
	var responses []string
	for i, body := range bodies {
		responses = append(responses,
			do(t, c, http.StatusCreated, http.MethodPost, "/metrics", body, "Idempotency-Key", strconv.Itoa(i)).Body)
	}
	do(t, c, http.StatusOK, http.MethodPut, "/cluster/retention", `{"default":"1d"}`)
	for i, body := range bodies {
		again := do(t, c, http.StatusCreated, http.MethodPost, "/metrics", body, "Idempotency-Key", strconv.Itoa(i))
		if again.Body != responses[i] {
			t.Errorf("returned %s, at first %s", again.Body, responses[i])
		}
		do(t, c, http.StatusUnprocessableEntity, http.MethodPost, "/metrics", body, "Idempotency-Key", "another")
	}
	do(t, c, http.StatusNotFound, http.MethodGet, "/metrics/a", "")
}
