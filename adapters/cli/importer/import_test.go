package importer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/application/importing/overlap"
	"github.com/raftmetrics/raftmetrics/application/importing/upload"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// write returns the path of a new file.
func write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// store is a server that appends whatever is imported. tests/e2e imports into a real one.
type store struct {
	closedBefore string                                       // a date
	archiveDown  bool                                         // listings without a start fail
	respond      func(w http.ResponseWriter, r *http.Request) // to imports instead, unless nil

	mu struct {
		sync.Mutex
		samples []string
	}
}

// ServeHTTP implements http.Handler.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.URL.Path {
	case "/cluster/archive":
		_ = json.NewEncoder(w).Encode(map[string]any{
			"role": "writer", "closed_before": s.closedBefore, "dropped_before": s.closedBefore,
		})
	case "/api/v1/targets":
		_, _ = io.WriteString(w, `{"data":{"activeTargets":[]}}`)
	case "/series":
		if s.archiveDown && !r.URL.Query().Has("from") {
			http.Error(w, `{"error":{"code":"object_store","message":"it is down"}}`, http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, `{"truncated":false}`)
	case "/samples":
		w.Header().Set("Content-Type", "application/vnd.raftmetrics.samples")
		_, _ = io.WriteString(w, native.Magic+native.End)
	case "/cluster/retention":
		_, _ = io.WriteString(w, `{"default":"0","rules":[{"metric":"short*","keep":"30d"}]}`)
	case "/health":
		_, _ = io.WriteString(w, `{"node_id":"a","time":"2026-02-01T00:30:00Z"}`)
	case "/import":
		if s.respond != nil {
			s.respond(w, r)
			return
		}
		var added []string
		_ = native.EachInRequest(r.Body, 0, func(series metric.Series, rows []merge.Row) error {
			for _, row := range rows {
				added = append(added, fmt.Sprintf("%s@%d=%v%s", series.Key(), row.At/1e6, row.Value, row.ID))
			}
			return nil
		})
		if !r.URL.Query().Has("dry_run") {
			s.mu.samples = append(s.mu.samples, added...)
		}
		_, _ = fmt.Fprintf(w, `{"added":%d}`, len(added))
	}
}

// text returns the stored samples, sorted, one word each.
func (s *store) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(slices.Sorted(slices.Values(s.mu.samples)), " ")
}

func newStore() *store { return &store{} }

// run executes an import of a file with this content.
func (s *store) run(t *testing.T, content string, args ...string) (code int, out string) {
	t.Helper()
	server := httptest.NewServer(s)
	defer server.Close()
	var stdout, stderr bytes.Buffer
	program := cli.Program{
		Commands: []*cobra.Command{Command(func(cli.ConnectionFlags) (client.Server, error) {
			return client.Server{URL: server.URL}, nil
		}, upload.New, overlap.New)},
	}
	code = cli.Run(t.Context(), append([]string{"import", write(t, "file", content)}, args...), program,
		&stdout, &stderr)
	return code, stdout.String() + stderr.String()
}

func TestImport(t *testing.T) {
	f := func(content, args string, wantCode int, want, stored string) {
		t.Helper()
		s := newStore()
		code, out := s.run(t, content, strings.Fields(args)...)
		if !strings.Contains(out, want) || code != wantCode || s.text() != stored {
			t.Errorf("%q %s: exit code %d\n got %s\nwant %s\n got %s\nwant %s",
				content, args, code, out, want, s.text(), stored)
		}
	}
	const two = "timestamp,value,host\n1767323045,1.5,a\n1767323046,2,\n1767323047,,a\n"
	const summary = " 2 samples of m in 2 series; from 2026-01-02T03:04:05Z to 2026-01-02T03:04:06Z; tags: host; " +
		"skipped: 1 row without a value\ncolumns: time: timestamp; value: value; tags: host\nsum of value: 3.5\n" +
		"first row without a value: line 4\n"
	f(two, "--metric m --dry-run", 0, "would store"+summary, "")
	f(two, "--metric m", 0, "stored"+summary, `m@1767323046=2 m{host="a"}@1767323045=1.5`)
	f("timestamp,value\n2026-01-01,1\n2026-01-02,2\n", "--metric shorter", 0,
		"skipped: 1 sample outside the retention;", "shorter@1767312000=2")
	f("ts,a,b\n2026-01-02,1,2\n", "--time ts --value a --value b --metric m", 0, "tags: column",
		`m{column="a"}@1767312000=1 m{column="b"}@1767312000=2`)
	f("ts,a,b\n2026-01-02,1,2\n2026-01-03,,\n", "", 0, "2 cells without a value", "a@1767312000=1 b@1767312000=2")
	f(two, write(t, "bad", "timestamp,value\n2026-01-02,1\nnoon,1\n2026-01-03,1\n")+" --metric m", 2, "bad: line 3", "")
	f("time,of,value\n1767323045,till,($2.50)\n1767323045,door,open\n", "--metric m", 0,
		`skipped the series that have text instead of numbers: m{of="door"}`,
		`m{of="till"}@1767323045=-2.5`)
	f("time,m\n1767323045,1\n#1767323046,2\n", "", 0, "\nskipped 1 comment below the header, the first on line 3;",
		"m@1767323045=1")
	f("time,tz,m\n2026-01-02 03:04:05,CET,1\n", "--tag a=b --dry-run --token secret", 2,
		"file --dry-run --tag a=b --time-zone Europe/Berlin\n", "")
	f("time,order,m\n1767323045,7,1\n1767323045,7,2\n", "--id order --replace", 2,
		`line 2: m at 2026-01-02T03:04:05Z is 1, with the ID "7"`+"\n  line 3: m", "")
	f("x", "", 2, "expected a table", "")
	f("{}", "--format xml", 2, "ndjson, csv, influx or prometheus", "")
	f(two, "--time-zone Rome", 2, "Europe/Rome", "")
	f(two, "--timezone Rome", 2, "Europe/Rome", "")
	f(two, "--decimal-comma --decimal-point", 2, "one of them", "")

	const at = "@1767323045="
	f("m value=1 1767323045000000001\nm value=2 1767323045000000002\nm value=3 1767323045000000001\n", "", 0,
		"1 sample that later lines replace", "m"+at+"2 m"+at+"3")
	const eu = "# CONTEXT-DATABASE:eu\n# CONTEXT-RETENTION-POLICY:autogen\nm value=1 1767323045\n"
	f(eu+"# CONTEXT-DATABASE:us\nm value=2 1767323045\n", "", 2, "two databases", "")
	f(eu+"# CONTEXT-DATABASE:us\nm value=2 1767323046\n", "", 0, "eu, us become one", "m"+at+"1 m@1767323046=2")
	f(eu+"# CONTEXT-RETENTION-POLICY:year\nm value=2 1767323045\n", "--tag db={database}", 0, "stored 2",
		`m{db="eu"}`+at+`1 m{db="eu/year"}`+at+"2")
	const exported = `{"metric":{"__name__":"m"},"values":[1],"timestamps":[%s]}`
	for zeros := range 4 {
		f(fmt.Sprintf(exported, "1767323045"+strings.Repeat("000", zeros)), "", 0, "stored 1", "m"+at+"1")
	}
	f(fmt.Sprintf(exported, "157766400000"), "", 0, "from 1975", "m@157766400=1")

	f("timestamp,value,id,__id__\n1767323045,1,a,x\n1767323045,2,a,\n", "--metric m", 0, "stored 2",
		`m{id="a"}`+at+`1x m{id="a"}`+at+"2")
	f("timestamp,value,__id__\n1767323045,1,x\n", "--metric m --tag __id__", 0, "stored 1", `m{__id__="x"}`+at+"1")
	f("order,time,m\n007,1767323045,1\n#8,1767323045,2\n", "--id order", 0, "stored 2", "m"+at+"1007 m"+at+"2#8")
	f("order,time,m\n#7,1767323045,1\n#8,1767323045,2\n", "--id order", 0, "stored 2", "m"+at+"1#7 m"+at+"2#8")
	f(`{"order":"x","time":1767323045,"m":1}`, "--id order", 0, "stored 1", "m"+at+"1x")
	f(`{"metric_name":"m","value":1,"timestamp":"2026-01-02 03:04:05","id":"x"}`, "", 0, "stored 1", "m"+at+"1x")
	f(two, "--metric m --id order", 2, "one of the columns", "")
	f("time,m,__id__\n1767323045,1,"+strings.Repeat("x", 129), "", 2, "line 2: id", "")
}

func TestImportReportsTheResponse(t *testing.T) {
	f := func(wantCode int, want string, statuses []int, response string) {
		t.Helper()
		s := &store{respond: func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, response, statuses[0])
			statuses = statuses[1:]
		}}
		if code, out := s.run(t, "time,m\n1767323045,1\n"); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("exit code %d, %swant %d, %s", code, out, wantCode, want)
		}
	}
	f(0, "stored 0 of 1 sample of m in 1 series; 1 were stored already", []int{200}, `{"present":1}`)
	f(0, "stored 1 sample of m in 1 series; 1 may have been stored already", []int{503, 200}, `{"present":1}`)
	f(1, "not stored: 1 sample; first error: too many", []int{200},
		`{"stored":0,"rejected":1,"rejection":{"code":"series_limit","message":"too many"}}`)
}

func TestDryRunKnowsClosedDays(t *testing.T) {
	s := &store{closedBefore: "2026-01-03"}
	code, out := s.run(t, "time,m\n1767323046,3\n1767523046,4\n", "--dry-run")
	if code != 0 || !strings.Contains(out, "would store 1 of 2") || !strings.Contains(out, "not stored: 1 sample") {
		t.Errorf("exit code %d\n%swant one row stored, and one rejected", code, out)
	}
	s.respond = func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"present":1}`) }
	if code, out := s.run(t, "time,m\n1767323046,3\n", "--dry-run"); code != 0 || strings.Contains(out, "not stored") {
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
