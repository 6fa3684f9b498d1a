package history_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/application/importing/overlap"
	"github.com/raftmetrics/raftmetrics/application/importing/upload"
)

// receiver accepts imports and records the value of each series and timestamp.
type receiver struct {
	now    time.Time
	deltas string           // quoted names of metrics
	read   http.HandlerFunc // if nil, the token may only write
	mu     struct {
		sync.Mutex
		stored  map[string]uint64
		respond func(request int) string // the response, if not empty
		count   int
		labels  int // the most label bytes in a request
	}
}

// ServeHTTP implements http.Handler.
func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch request.URL.Path {
	case "/cluster/retention":
		_, _ = io.WriteString(w, `{"default":"0","rules":[{"metric":"short","keep":"1h"}]}`)
	case "/health":
		_, _ = fmt.Fprintf(w, `{"node_id":"a","time":%q}`, cmp.Or(r.now, time.Unix(8*3600, 0)).Format(time.RFC3339))
	case "/api/v1/label/__name__/values":
		if request.FormValue("start") == "" { // That needs the whole archive.
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = fmt.Fprintf(w, `{"data":[%s]}`, r.deltas)
	case "/api/v1/query", "/api/v1/targets", "/api/v1/rules":
		if r.read == nil {
			http.Error(w, `{"errorType":"forbidden","error":"no","scope":"read"}`, http.StatusForbidden)
			return
		}
		r.read(w, request)
	case "/import":
		r.mu.count++
		packed, _ := io.ReadAll(request.Body)
		body, _ := snappy.Decode(nil, packed)
		var all prompb.WriteRequest
		if err := all.Unmarshal(body); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if text := r.mu.respond(r.mu.count); text != "" {
			if strings.Contains(text, `"error"`) {
				w.WriteHeader(http.StatusBadRequest)
			}
			_, _ = io.WriteString(w, text)
			return
		}
		stored, before := r.mu.stored, len(r.mu.stored)
		if request.URL.Query().Has("dry_run") {
			stored = maps.Clone(stored)
		}
		size, samples := 0, 0
		for _, s := range all.Timeseries {
			for _, l := range s.Labels {
				size += len(l.Name) + len(l.Value)
			}
			samples += len(s.Samples)
			for _, one := range s.Samples {
				stored[fmt.Sprint(s.Labels, one.Timestamp)] = math.Float64bits(one.Value)
			}
		}
		r.mu.labels = max(r.mu.labels, size)
		added := len(stored) - before
		_, _ = fmt.Fprintf(w, `{"added":%d,"present":%d}`, added, samples-added)
	}
}

// run executes an import, and returns what the receiver has then.
func (r *receiver) run(t *testing.T, args ...string) (code int, out string, stored map[string]uint64) {
	t.Helper()
	server := httptest.NewServer(r)
	defer server.Close()
	var stdout, stderr bytes.Buffer
	program := cli.Program{
		Groups: []string{commands.Data, commands.Cluster},
		Commands: commands.All(func(cli.ConnectionFlags) (client.Server, error) {
			return client.Server{URL: server.URL}, nil
		}, commands.ParseRules, upload.New, overlap.New, nil),
	}
	code = cli.Run(t.Context(), append([]string{"import"}, args...), program, &stdout, &stderr)
	r.mu.Lock()
	defer r.mu.Unlock()
	return code, stdout.String() + stderr.String(), maps.Clone(r.mu.stored)
}

// dataDirectory creates 8 hours of two series, one sample a minute, in blocks and the WAL.
func dataDirectory(t *testing.T) string {
	t.Helper()
	db, err := tsdb.Open(t.TempDir(), nil, nil, tsdb.DefaultOptions(), nil)
	if err != nil {
		t.Fatal(err)
	}
	db.DisableCompactions()
	for at := int64(0); at < 8*3_600_000; at += 60_000 {
		a := db.Appender(t.Context())
		for _, name := range []string{"long", "short"} {
			v := float64(at)
			if at == 0 {
				v = math.Float64frombits(value.StaleNaN)
			}
			if _, err := a.Append(0, labels.FromStrings("__name__", name, "host", "a"), at, v); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.Commit(); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return db.Dir()
}

func TestImportOfPrometheusData(t *testing.T) {
	r := &receiver{}
	r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
	path := dataDirectory(t)
	f := func(args, want string, samples int) {
		t.Helper()
		code, out, stored := r.run(t, append([]string{path}, strings.Fields(args)...)...)
		succeeds := strings.HasPrefix(want, "stored") || strings.HasPrefix(want, "would store")
		if !strings.Contains(out, want) || len(stored) != samples || (code == 0) != succeeds {
			t.Errorf("%s: exit code %d, %d samples, want %d\n%swant\n%s", args, code, len(stored), samples, out, want)
		}
	}
	f("--dry-run", "would store 540 samples of 2 metrics in 2 series; "+
		"from 1970-01-01T00:00:00Z to 1970-01-01T07:59:00Z; skipped: 420 samples outside the retention\n", 0)
	f("--from 1970-01-01T02:00 --to 1970-01-01T02:59:59",
		"stored 60 samples of 1 metric in 1 series; "+
			"from 1970-01-01T02:00:00Z to 1970-01-01T02:59:00Z; skipped: 60 samples", 60)
	f("", "stored 480 of 540 samples of 2 metrics in 2 series; 60 were stored already", 540)
	r.mu.count, r.mu.respond = 0, func(request int) string {
		if request > 1 {
			return ""
		}
		return `{"error":{"code":"token_requests","message":"wait"}}`
	}
	f("", "stored 0 of 540 samples", 540)
	if got := r.mu.stored[fmt.Sprint([]prompb.Label{{Name: "__name__", Value: "long"}, {Name: "host", Value: "a"}},
		0)]; got != value.StaleNaN {
		t.Errorf("the stale marker is %x", got)
	}
	r.mu.respond = func(int) string {
		return `{"stored":0,"rejected":7,"rejection":{"code":"series_limit","message":"too many series"}}`
	}
	f("", "can't be stored; first error: too many series", 540)
	// The second part fails.
	r.mu.count, r.mu.respond = 0, func(request int) string {
		if request < 2 {
			return ""
		}
		return `{"error":"no"}`
	}
	f("", "older samples are stored; resume the import with --from 1970-01-01T0", 540)

	found, err := filepath.Glob(filepath.Join(path, "*", "index"))
	if err != nil || len(found) == 0 {
		t.Fatal(err)
	}
	if err := os.WriteFile(slices.Min(found), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.mu.respond = func(int) string { return "" }
	code, out, _ := r.run(t, path)
	if code != 1 || !strings.Contains(out, "is damaged") || !strings.Contains(out, "stored ") {
		t.Errorf("with a damaged block: exit code %d\n%s", code, out)
	}
}

func TestImportReportsIgnoredFlags(t *testing.T) {
	f := func(path, args, want string) {
		t.Helper()
		r := &receiver{}
		r.mu.respond = func(int) string { return `{"error":"no"}` }
		code, out, _ := r.run(t, append(strings.Fields(args), path, "--dry-run")...)
		if code != 0 || !strings.Contains(out, want) ||
			strings.Count(out, "ignored") != strings.Count(want, "ignored") {
			t.Errorf("%s: exit code %d\n%swant %s", args, code, out, want)
		}
	}
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "input")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	directory := dataDirectory(t)
	f(directory, "--metric long --tag a=b", "--metric is ignored")
	f(directory, "--tag host", "--tag host is ignored")
	reversed := []string{"--from", "1970-01-01T03:00", "--to", "1970-01-01T02:30", directory, "--dry-run"}
	if code, out, _ := new(receiver).run(t, reversed...); code != 2 || !strings.Contains(out, "is after --to") {
		t.Errorf("a reversed range: exit code %d\n%s", code, out)
	}
	f(file("m,a=b value=1 1700000000\n"), "--precision s --metric m", "--metric is ignored")
	f(file("time,v\n2025-01-01,1\n"), "--precision s --metric m --value v", "--precision is ignored")
	f(file(`{"metric_name":"m","value":1}`), "--time-zone UTC --value v", "--value is ignored")
}

// TestImportOfManySeries uses few samples and long labels, of which a request may have only so many.
func TestImportOfManySeries(t *testing.T) {
	db, err := tsdb.Open(t.TempDir(), nil, nil, tsdb.DefaultOptions(), nil)
	if err != nil {
		t.Fatal(err)
	}
	a := db.Appender(t.Context())
	for i := range 25_000 {
		if _, err := a.Append(0,
			labels.FromStrings("__name__", "long", "pod", fmt.Sprint(i, strings.Repeat("x", 1000))), 0, 1); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(a.Commit(), db.Close()); err != nil {
		t.Fatal(err)
	}
	r := &receiver{}
	r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
	if code, out, stored := r.run(t, db.Dir()); code != 0 || len(stored) != 25_000 {
		t.Errorf("exit code %d, %d samples\n%s", code, len(stored), out)
	}
	if r.mu.labels > 300<<10 {
		t.Errorf("a request has labels of %d bytes", r.mu.labels)
	}
}

func TestImportAfterFailedRead(t *testing.T) {
	path := dataDirectory(t)
	f := func(failing string, status, samples int) {
		t.Helper()
		r := &receiver{deltas: `"long","short"`, read: func(w http.ResponseWriter, request *http.Request) {
			if strings.Contains(request.FormValue("query"), failing) {
				w.WriteHeader(status)
				return
			}
			_, _ = io.WriteString(w, `{"data":{"result":[
				{"metric":{"__name__":"short","host":"a"},"values":[[27000,"27000000"]]}]}}`)
		}}
		r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
		if code, out, stored := r.run(t, path); len(stored) != samples || (code == 0) != (samples > 0) {
			t.Errorf("status %d: exit code %d, %d samples, want %d\n%s", status, code, len(stored), samples, out)
		}
	}
	f("long", http.StatusInternalServerError, 0)
	f("long", http.StatusForbidden, 0)                   // by a proxy
	f("long", http.StatusOK, 0)                          // truncated
	f("long|short", http.StatusUnprocessableEntity, 539) // too large
}

func TestImportKeepsBoundsOfUntypedMetrics(t *testing.T) {
	db, err := tsdb.Open(t.TempDir(), nil, nil, tsdb.DefaultOptions(), nil)
	if err != nil {
		t.Fatal(err)
	}
	a := db.Appender(t.Context())
	for _, of := range [][2]string{{"typed"}, {"typed", "far"}, {"untyped"}, {"ended"}} {
		series := labels.FromStrings("__name__", "m", "job", of[0], "dc", of[1], "le", "1")
		if _, err := a.Append(0, series, 0, 1); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(a.Commit(), db.Close()); err != nil {
		t.Fatal(err)
	}
	f := func(pool string, want ...string) {
		t.Helper()
		r := &receiver{read: func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"data":{"activeTargets":[{"scrapePool":%q}],"result":[
				{"metric":{"__name__":"m","job":"typed","le":"1"}},
				{"metric":{"__name__":"m","job":"typed","le":"1","dc":"far"}},
				{"metric":{"__name__":"m","job":"typed","le":"1.0"}},
				{"metric":{"__name__":"m","job":"untyped","le":"1"}}]}}`, pool)
		}}
		r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
		_, out, stored := r.run(t, db.Dir(), "--normalize-bounds")
		if !slices.EqualFunc(slices.Sorted(maps.Keys(stored)), want, strings.Contains) {
			t.Errorf("stored %q, want %q\n%s", slices.Sorted(maps.Keys(stored)), want, out)
		}
	}
	f("federate", "le 1 ", "le 1.0 ", "le 1.0 ", "le 1 ")
	f("raftmetrics", "le 1.0 ", "le 1.0 ", "le 1.0 ", "le 1.0 ")
}
