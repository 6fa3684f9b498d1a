package commands

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/lineprotocol"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// decoders are the same as the program's.
var decoders = Decoders{
	Rules: func(file string, text []byte) ([]rule.Group, error) {
		if bytes.HasPrefix(text, []byte("wrong")) {
			return nil, errors.New(file + ": line 1 is wrong")
		}
		return []rule.Group{{Name: "g", Rules: []rule.Rule{{}, {}, {Alert: "Slow", Expression: string(text)}}}}, nil
	},
	JSON: func() (samplefile.Decoder, error) {
		cache, err := seriescache.New(seriescache.Config{})
		decoder := samplejson.NewDecoder(cache, nil)
		return func(text []byte) ([]metric.Observation, int, error) {
			decoder.Reset()
			samples, _, err := decoder.Decode(text)
			return samples, 0, err
		}, err
	},
	Influx: func(precision string) (samplefile.Decoder, error) {
		unit, _ := lineprotocol.ParsePrecision(precision)
		cache, err := lineprotocol.NewCache(seriescache.Config{})
		decoder := lineprotocol.NewDecoder(cache, nil)
		return func(text []byte) ([]metric.Observation, int, error) {
			decoder.Reset()
			samples, skipped, err := decoder.Decode(bytes.NewReader(text),
				lineprotocol.Options{Precision: unit, Assumed: precision == ""})
			return samples, skipped.Fields, err
		}, err
	},
}

// write returns the path of a new file.
func write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// store is an in-memory server for the requests of an import.
type store struct {
	closedBefore string // a date
	archiveDown  bool   // listings without a start fail
	rejectedHost string // its series exceed the limit

	mu struct {
		sync.Mutex
		samples []metric.Sample
		keys    map[string]string
		posts   int
		removed bool                                // whether the series of deleted samples are gone, too
		fail    func(post int) (before, after bool) // whether a request fails before or after it is stored
	}
}

// ServeHTTP implements http.Handler.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	from, to := metric.TimestampMin, metric.TimestampMax
	q := r.URL.Query()
	for name, at := range map[string]*metric.Timestamp{"from": &from, "to": &to} {
		if text := q.Get(name); text != "" {
			*at, _ = metric.ParseTimestamp(name, text)
		}
	}
	selected := slices.DeleteFunc(slices.Clone(s.mu.samples), func(one metric.Sample) bool {
		if host, _ := one.Series().Tags().Get("host"); q.Has("tag.host") && host != q.Get("tag.host") {
			return true
		}
		return q.Has("metric") && one.Series().Name().String() != q.Get("metric") || one.Timestamp() < from ||
			one.Timestamp() > to
	})
	switch r.Method + " " + r.URL.Path {
	case "GET " + archivePath:
		_ = json.NewEncoder(w).Encode(map[string]any{"closed_before": s.closedBefore, "dropped_before": s.closedBefore})
	case "GET /api/v1/targets":
		_, _ = io.WriteString(w, `{"data":{"activeTargets":[]}}`)
	case "GET /series":
		if s.archiveDown && !q.Has("from") {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"error":{"code":"object_store","message":"it is down"}}`)
			return
		}
		names := map[string]bool{}
		for _, one := range selected {
			names[one.Series().Name().String()] = true
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"metrics": sortedKeys(names)})
	case "GET /cluster/retention":
		_, _ = io.WriteString(w, `{"default":"0","rules":[{"metric":"short*","keep":"30d"}]}`)
	case "GET /health":
		_, _ = io.WriteString(w, `{"time":"2026-02-01T00:30:00Z"}`)
	case "GET /aggregate":
		_ = json.NewEncoder(w).Encode(map[string]any{"aggregations": map[string]int{"count": len(selected)}})
	case "GET /samples":
		slices.SortStableFunc(selected, func(a, b metric.Sample) int {
			return cmp.Compare(a.Timestamp(), b.Timestamp())
		})
		// A cursor is a timestamp, and how many of its samples were returned.
		firstAt := func(at metric.Timestamp) int {
			return slices.IndexFunc(selected, func(one metric.Sample) bool { return one.Timestamp() >= at })
		}
		done := 0
		if _, err := fmt.Sscanf(strings.Replace(q.Get("cursor"), "_", " ", 1), "%d %d", &from, &done); err == nil {
			done += firstAt(from)
		}
		limit, _ := strconv.Atoi(q.Get("limit"))
		if end := done + limit; end < len(selected) {
			at := selected[end].Timestamp()
			w.Header()["X-RaftMetrics-Next"] = []string{fmt.Sprintf("%d_%d", at, end-firstAt(at))}
			selected = selected[:end]
		}
		text, form := []byte(nil), jsonEncoding()
		for _, one := range selected[done:] {
			o, _ := metric.NewObservationAt(one.Series(), one.Timestamp(), one.Value())
			text, _ = form.add(text, o)
		}
		_, _ = w.Write(text)
	case "POST /metrics", "POST /write":
		s.mu.posts++
		before, after := s.mu.fail(s.mu.posts)
		key := r.Header.Get("Idempotency-Key")
		had, known := s.mu.keys[key]
		if known && had != string(body) {
			w.WriteHeader(http.StatusUnprocessableEntity)
			_, _ = io.WriteString(w, `{"error":{"code":"idempotency_key_reused","message":"it is"}}`)
			return
		}
		if known && s.mu.removed && len(s.mu.samples) == 0 {
			w.WriteHeader(http.StatusUnprocessableEntity)
			_, _ = io.WriteString(w, `{"error":{"code":"series_limit","message":"too many series"}}`)
			return
		}
		if !before && !known {
			s.mu.keys[key] = string(body)
			if q.Has("replace") {
				s.erase(body)
			}
			s.record(body, r.URL.Path == "/write")
		}
		if s.rejectedHost != "" && bytes.Contains(body, []byte(s.rejectedHost)) {
			s.mu.samples = slices.DeleteFunc(s.mu.samples, func(one metric.Sample) bool {
				return strings.Contains(one.Series().Key(), s.rejectedHost)
			})
			w.WriteHeader(http.StatusUnprocessableEntity)
			_, _ = io.WriteString(w, `{"error":{"code":"series_limit","message":"too many series"}}`)
		}
		if before || after {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}
}

// erase deletes the samples at the series and timestamps of a JSON body.
func (s *store) erase(body []byte) {
	decode, _ := decoders.JSON()
	for line := range bytes.Lines(body) {
		read, _, _ := decode(line)
		s.eraseAt(read[0].At(1))
	}
}

func (s *store) eraseAt(one metric.Sample) {
	s.mu.samples = slices.DeleteFunc(s.mu.samples, func(had metric.Sample) bool {
		return had.Series().Key() == one.Series().Key() && had.Timestamp() == one.Timestamp()
	})
}

func (s *store) record(body []byte, replace bool) {
	decode, _ := decoders.JSON()
	if replace {
		decode, _ = decoders.Influx("us")
	}
	for line := range bytes.Lines(body) {
		read, _, _ := decode(line)
		one := read[0].At(1)
		if replace {
			s.eraseAt(one)
		}
		s.mu.samples = append(s.mu.samples, one)
	}
}

// text returns the stored samples, sorted, one word each.
func (s *store) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]string, len(s.mu.samples))
	for i, one := range s.mu.samples {
		all[i] = fmt.Sprintf("%s@%d=%v", one.Series().Key(), one.Timestamp()/1e6, one.Value())
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func newStore() *store {
	s := &store{}
	s.mu.keys, s.mu.fail = map[string]string{}, func(int) (bool, bool) { return false, false }
	return s
}

// run executes an import of a file with this content.
func (s *store) run(t *testing.T, content string, args ...string) (code int, out string) {
	t.Helper()
	server := httptest.NewServer(s)
	defer server.Close()
	var stdout, stderr bytes.Buffer
	program := cli.Program{
		Groups: []string{Data, Cluster}, Commands: All(func(cli.ConnectionFlags) (client.Server, error) {
			return client.Server{URL: server.URL}, nil
		}, decoders, nil),
	}
	code = cli.Run(t.Context(), append([]string{"import", write(t, "file", content)}, args...), program,
		&stdout, &stderr)
	return code, stdout.String() + stderr.String()
}

func TestImport(t *testing.T) {
	s := newStore()
	f := func(content, args, want, stored string) {
		t.Helper()
		code, out := s.run(t, content, strings.Fields(args)...)
		if !strings.Contains(out, want) || (code == 0) != strings.Contains(out, "store") || s.text() != stored {
			t.Errorf("%q %s: exit code %d\n got %s\nwant %s\n got %s\nwant %s",
				content, args, code, out, want, s.text(), stored)
		}
	}
	const two = "timestamp,value,host\n1767323045,1.5,a\n1767323046,2,\n1767323047,,a\n"
	f(two, "--metric m --dry-run",
		"would store 2 samples of m in 2 series; tags: host; skipped: 1 row without a value\n", "")
	f(two, "--metric m", "stored 2 samples of m in 2 series; tags: host; skipped: 1 row without a value\n",
		`m@1767323046=2 m{host="a"}@1767323045=1.5`)
	f(two+"1767323048,3,\n", "--metric m", "stored 1 of 3 samples of m in 2 series; 2 were stored already;",
		`m@1767323046=2 m@1767323048=3 m{host="a"}@1767323045=1.5`)
	f("timestamp,value\n1767323046,4\n", "--metric m --replace",
		"stored 1 sample of m in 1 series; replacing 1 stored sample",
		`m@1767323046=4 m@1767323048=3 m{host="a"}@1767323045=1.5`)
	s = newStore()
	const phone, stored = "timestamp,value,host\n1767323045,", `m{host="+x"}@1767323045=1`
	f(phone+"1,+x\n", "--metric m", "stored 1", stored)
	f(phone+"2,+x\n", "--metric m --replace --dry-run", "replacing 1 stored sample", stored)
	f(phone+"2,'+x\n", "--metric m --replace", "export --spreadsheet", stored)
	s = newStore()
	for _, again := range []string{"", "", "--again"} {
		stored := "m@1767323045=1 m@1767323045=1"
		if again != "" {
			stored += " " + stored
		}
		f("timestamp,value\n1767323045,1\n1767323045,1\n", "--metric m "+again, "stored", stored)
	}
	for i := range 2 * roundsMax {
		s.mu.samples, s.mu.removed = nil, i%2 == 1 // deleted, but the server remembers the keys
		f("timestamp,value\n1767323045,1\n1767323045,1\n",
			"--metric m", "stored 2 samples", "m@1767323045=1 m@1767323045=1")
	}
	s = newStore()
	// line protocol replaces
	f("m value=1 1767323045\nm value=2 1767323045\n", "", "stored 2 samples", "m@1767323045=2")
	s = newStore()
	f("timestamp,value\n2026-01-01,1\n2026-01-02,2\n2026-01-03,3\n", "--metric shorter",
		"stored 2 of 3 samples of shorter in 1 series; skipped: 1 sample outside the retention;",
		"shorter@1767312000=2 shorter@1767398400=3")
	s = newStore()
	f("m value=2 1767323045\n", "", "stored", "m@1767323045=2")
	s.mu.fail = func(int) (bool, bool) { return true, false }
	f("timestamp,value\n2026-01-01,1\n2026-01-02,2\n", "--metric m --again",
		"raftmetrics: lines 2 to 3: 500 Internal Server Error", "m@1767323045=2")
	f("ts,a,b\n2026-01-02,1,2\n", "--time ts --value a --value b --metric m",
		"--metric: is given with several --value", "m@1767323045=2")
	f("timestamp,value\n2026-01-02,1\nnoon,1\n2026-01-03,1\n", "--metric m", "line 3", "m@1767323045=2")
	f("x", "", "expected a table", "m@1767323045=2")
	f("{}", "--format xml", "ndjson, csv, influx or prometheus", "m@1767323045=2")
	f(two, "--time-zone Rome", "Europe/Rome", "m@1767323045=2")
	f(two, "--decimal-comma --decimal-point", "one of them", "m@1767323045=2")
}

func TestImportAtTheSeriesLimit(t *testing.T) {
	const file = "timestamp,value,host\n1767323045,1,known\n1767323045,2,further\n"
	s := newStore()
	s.rejectedHost = "further"
	for range 2 {
		code, out := s.run(t, file, "--metric", "m")
		if code != 1 || !strings.Contains(out, "too many series") || s.text() != `m{host="known"}@1767323045=1` {
			t.Fatalf("exit code %d, %s; stored %s, want the known series once", code, out, s.text())
		}
	}
	s.rejectedHost = ""
	if code, out := s.run(t, file, "--metric", "m"); code != 0 || len(s.mu.samples) != 2 {
		t.Errorf("without the limit: exit code %d, %s; stored %s", code, out, s.text())
	}
}

// TestImportsAddUp imports growing parts of a file, several at once, while requests fail and samples are deleted. In
// the end the server has each sample as often as the file has it.
func TestImportsAddUp(t *testing.T) {
	was := importLimits
	defer func() { importLimits = was }()
	rapid.Check(t, func(r *rapid.T) {
		importLimits.batch, importLimits.page, importLimits.segment = rapid.IntRange(1, 9).Draw(r, "batch"),
			rapid.IntRange(1, 9).Draw(r, "page"), rapid.IntRange(1, 20).Draw(r, "held")
		rows := rapid.SliceOfN(rapid.Custom(func(r *rapid.T) string {
			return fmt.Sprintf("%d,%d,%s\n", 1767323045+rapid.IntRange(0, 9).Draw(r, "at"),
				rapid.IntRange(0, 2).Draw(r, "value"), rapid.SampledFrom([]string{"a", "b"}).Draw(r, "host"))
		}), 1, 40).Draw(r, "rows")
		file := func(rows []string) string { return "timestamp,value,host\n" + strings.Join(rows, "") }
		want := newStore()
		if code, out := want.run(t, file(rows), "--metric", "m", "--again"); code != 0 {
			r.Fatal(out)
		}
		s := newStore()
		deleting, atOnce := false, rapid.IntRange(1, 2).Draw(r, "at once")
		if atOnce > 1 {
			importLimits.page = 1000 // what is stored between two pages would shift the second one here
		} else {
			deleting = rapid.Bool().Draw(r, "deleting")
		}
		times := 1 // several at once begin with an empty server
		if atOnce == 1 {
			times = rapid.IntRange(0, 3).Draw(r, "times")
		}
		for range times {
			size, failing, after := rapid.IntRange(1, len(rows)).Draw(r, "size"),
				rapid.IntRange(0, 9).Draw(r, "failing"), rapid.Bool().Draw(r, "after")
			s.mu.fail = func(post int) (bool, bool) { return post == failing && !after, post == failing && after }
			s.mu.posts = 0
			var both sync.WaitGroup
			for range atOnce {
				both.Go(func() { s.run(t, file(rows[:size]), "--metric", "m") })
			}
			both.Wait()
			if deleting {
				s.mu.samples = s.mu.samples[:rapid.IntRange(0, len(s.mu.samples)).Draw(r, "left")]
			}
		}
		s.mu.fail = func(int) (bool, bool) { return false, false }
		if code, out := s.run(t, file(rows), "--metric", "m"); code != 0 || s.text() != want.text() {
			r.Fatalf("exit code %d %s\n got %s\nwant %s", code, out, s.text(), want.text())
		}
	})
}

// TestReplaceTouchesOnlyWhatDiffers imports random events over others. Each timestamp of the file then has the file's
// rows, all others keep theirs, and the report counts what changed.
func TestReplaceTouchesOnlyWhatDiffers(t *testing.T) {
	was := importLimits
	defer func() { importLimits = was }()
	events := rapid.MapOfN(rapid.IntRange(0, 9), rapid.SliceOfN(rapid.IntRange(0, 1), 1, 3), 1, 10)
	rapid.Check(t, func(r *rapid.T) {
		importLimits.batch = rapid.IntRange(1, 9).Draw(r, "batch")
		importLimits.page = rapid.IntRange(1, 9).Draw(r, "page")
		importLimits.segment = rapid.IntRange(1, 20).Draw(r, "segment")
		run := func(s *store, values map[int][]int, flag string) string {
			var rows []string
			for _, key := range slices.Sorted(maps.Keys(values)) {
				slices.Sort(values[key])
				for _, value := range values[key] {
					rows = append(rows, fmt.Sprintf("%d,%d,h%d\n", 1767323045+key/2, value, key%2))
				}
			}
			file := "timestamp,value,host\n" + strings.Join(rapid.Permutation(rows).Draw(r, "order"), "")
			code, out := s.run(t, file, "--metric", "m", flag)
			if code != 0 {
				r.Fatal(out)
			}
			return out
		}
		model := events.Draw(r, "stored")
		edited := events.Draw(r, "file")
		got, want := newStore(), newStore()
		run(got, model, "--again")
		report := run(got, edited, "--replace")
		written, replaced := 0, 0
		for key, values := range edited {
			if !slices.Equal(values, model[key]) {
				written += len(values)
				replaced += len(model[key])
			}
			model[key] = values
		}
		run(want, model, "--again")
		if got.text() != want.text() || !strings.HasPrefix(report, fmt.Sprintf("stored %d ", written)) ||
			strings.Contains(report, fmt.Sprintf("replacing %d ", replaced)) != (replaced > 0) {
			r.Fatalf("%swant %d stored, %d replaced\n got %s\nwant %s",
				report, written, replaced, got.text(), want.text())
		}
		got.mu.posts = 0
		if run(got, edited, "--replace"); got.mu.posts > 0 {
			r.Fatalf("the same import again made %d writes, want none", got.mu.posts)
		}
	})
}

func TestDryRunKnowsClosedDays(t *testing.T) {
	const unchanged = "timestamp,value\n1767323045,1\n"
	s := newStore()
	s.run(t, unchanged+"1767323046,2\n", "--metric=m")
	s.closedBefore = "2026-01-03"
	code, out := s.run(t, unchanged+"1767323046,3\n1767523046,4\n", "--metric=m", "--replace", "--dry-run")
	if code != 0 || strings.Contains(out, "replacing") || !strings.Contains(out, "would store 1 of 3") ||
		!strings.Contains(out, "not stored: 1 sample") {
		t.Errorf("exit code %d\n%swant one row stored, and one rejected", code, out)
	}
	if code, out := s.run(t, unchanged, "--metric=m", "--dry-run"); code != 0 || strings.Contains(out, "not stored") {
		t.Errorf("exit code %d\n%swant no rejection of a row that is stored already", code, out)
	}
}

func TestImportNeedsNoArchive(t *testing.T) {
	s := newStore()
	s.closedBefore, s.archiveDown = "2026-01-01", true
	code, out := s.run(t, "timestamp,value\n1767323045,1\n", "--metric=m")
	if code != 0 || s.text() != "m@1767323045=1" || strings.Contains(out, "unknown") {
		t.Errorf("exit code %d\n%sstored %q, want the sample and no warning", code, out, s.text())
	}
}
