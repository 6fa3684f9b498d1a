package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// site is a node with an archive in a directory, and hourly samples of the metric m.
type site struct {
	t       *testing.T
	folder  string
	ahead   time.Duration // of the nodes' clocks
	today   archive.Day
	process *node.Process
	client  *node.Client
}

// siteTestMax is how long a test of a site may take. Further days become due at midnight, so if that is nearer, the
// site's clock is set past it.
const siteTestMax = 10 * time.Minute

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t, folder: t.TempDir()}
	if time.Until(time.Now().Truncate(24*time.Hour).Add(24*time.Hour)) < siteTestMax {
		s.ahead = siteTestMax
	}
	s.today = archive.DayOf(metric.Timestamp(s.now().UnixMicro()))
	s.check(os.Mkdir(s.path("store"), 0o700))
	s.check(os.Mkdir(s.path("new"), 0o700))
	s.start("data")
	return s
}

func (s *site) now() time.Time { return time.Now().Add(s.ahead) }

// clock returns the environment variable that sets a node's clock.
func (s *site) clock() string { return nodetest.ClockAt(s.t, s.now()) }

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.folder, name) }

// start returns once the node knows the cluster time.
func (s *site) start(directory string, environment ...string) {
	s.process = start(s.t, s.path(directory), append(environment, s.clock(), "SHARDS=2", "DUCKDB_THREADS=1")...)
	s.client = connect(s.t, s.process)
	s.check(fleet.Await(s.t.Context(), time.Minute, func(ctx context.Context) error {
		r, err := s.client.Do(ctx, http.MethodGet, "/cluster/retention/confirm", "")
		if err == nil && strings.Contains(r.Body, "time_unknown") {
			err = errors.New(r.Body)
		}
		return err
	}))
}

// hours formats the Unix time of each hour, from the day that was first days ago until before the day end days ago.
func (s *site) hours(format string, first, end archive.Day) string {
	var lines strings.Builder
	for at := (s.today - first).Start() / 1e6; at < (s.today-end).Start()/1e6; at += 3600 {
		fmt.Fprintf(&lines, format+"\n", int64(at))
	}
	return lines.String()
}

func (s *site) write(first, end archive.Day) {
	do(s.t, s.client, http.StatusNoContent, http.MethodPost, "/write?precision=s", s.hours("m value=1 %d", first, end))
}

func (s *site) awaitDrop(age archive.Day) {
	s.t.Helper()
	awaitArchive(s.t, s.client, "the drop", func(a archiveStatus) bool {
		return a.Role == archive.Writer && a.DroppedBefore >= (s.today-age).String() && a.DaysBehind == 0
	})
}

// count returns the number of a metric's samples, or "error". With first, monthly files cannot stand in for a lost day.
func (s *site) count(name string) string {
	var result struct{ Aggregations struct{ Count int } }
	r, err := s.client.Do(s.t.Context(), http.MethodGet, "/aggregate?agg=count,first&metric="+name, "")
	if err != nil || r.Status != http.StatusOK || json.Unmarshal([]byte(r.Body), &result) != nil {
		return "error"
	}
	return strconv.Itoa(result.Aggregations.Count)
}

// run runs a command in which URL stands for the store and DAY for the first day, and returns its output.
func (s *site) run(wantCode int, line, stdin string) string {
	s.t.Helper()
	line = strings.NewReplacer("URL", s.path("store"), "DAY", (s.today - 40).String()).Replace(line)
	line, file, redirected := strings.Cut(line, " > ")
	if strings.HasPrefix(line, "archive") {
		line += " --yes"
	}
	var stdout, stderr bytes.Buffer
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, nodetest.Binary(), strings.Fields(line)...)
	cmd.Dir, cmd.Env = s.folder, []string{"RAFTMETRICS_SERVER=" + s.process.URL, "AUTH_TOKEN=" + node.Token}
	cmd.Env = append(cmd.Env, "TMPDIR="+s.folder)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != wantCode {
		s.t.Fatalf("%s: %v, want exit code %d\n%s%s", line, err, wantCode, &stdout, &stderr)
	}
	if redirected {
		s.check(os.WriteFile(s.path(file), stdout.Bytes(), 0o600))
	}
	return stdout.String() + stderr.String()
}

// lose removes files while the node is down, and its cache.
func (s *site) lose(names ...string) {
	s.process.Kill()
	for _, name := range append(names, "data/archive-cache") {
		s.check(os.RemoveAll(s.path(name)))
	}
	s.start("data")
}

// follow types a guide to the archive, with the site's names and dates in place of the documented ones.
func (s *site) follow(text string) {
	s.t.Helper()
	documentedToday := time.Date(2026, time.December, 29, 0, 0, 0, 0, time.UTC)
	text = regexp.MustCompile(`\d{4}-\d\d-\d\d`).ReplaceAllStringFunc(text, func(date string) string {
		day, err := time.Parse(time.DateOnly, date)
		s.check(err)
		return (s.today - archive.Day(documentedToday.Sub(day)/(24*time.Hour))).String()
	})
	text = strings.NewReplacer("/srv/archive-2", "/srv/new", "/srv/archive", "/srv/store", "orders", "m").Replace(text)
	r := newReader(s.t)
	r.folder = s.folder
	select {
	case <-s.process.Exited(): // the guide starts its successor
		r.follow(text)
		s.process = r.servers[r.port]
		s.client = connect(s.t, s.process)
	default:
		r.environment = append(r.environment, "RAFTMETRICS_SERVER="+s.process.URL, "AUTH_TOKEN="+node.Token)
		r.follow(text)
	}
}

const wrongURL = "A new cluster has the wrong URL"

// accidents has, for each heading of the guide, the cause and the counts that survive must return.
var accidents = map[string]struct {
	cause  func(*site)
	counts string
}{
	"A day is lost":     {func(s *site) { s.lose("store/day=" + (s.today - 40).String()) }, "960 error 936"},
	"The store is lost": {func(s *site) { s.lose("store") }, "960 error 720"},

	"The store has lost its index": {func(s *site) { s.lose("store/writers", "store/index") }, "960 960 960"},

	"The cluster is lost": {func(s *site) { s.process.Kill() }, "960 error 792"},
	wrongURL: {func(s *site) {
		s.process.Kill()
		s.start("other", "ARCHIVE_URL="+s.path("store"))
		awaitArchive(s.t, s.client, "the attachment", func(a archiveStatus) bool { return a.Role == archive.Reader })
	}, "24 816 24"},
	"The archive was detached by mistake": {func(s *site) { s.run(0, "archive detach", "") }, "960 720 960"},
	"A metric was deleted by mistake": {func(s *site) {
		s.run(0, "rm m --yes --to "+((s.today-30).Start()-1).String(), "")
	}, "960 720 960"},
	// Followed on intact shards, the steps must neither lose nor double a sample.
	"The shards lack archived samples": {func(*site) {}, "960 960 960"},
}

// TestAccidents follows the runbooks, and each procedure of docs/operations/archive-recovery.md.
func TestAccidents(t *testing.T) {
	t.Parallel()
	for name, r := range runbooks {
		t.Run(name, r.test)
	}
	page := readOperation(t, "archive-recovery")
	for name, accident := range accidents {
		var steps string
		steps, page = cutSection(t, page, name)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := newSite(t).survive(name, steps); !slices.Equal(got, strings.Fields(accident.counts)) {
				t.Errorf("samples: %v, want %s", got, accident.counts)
			}
		})
	}
	if left := examples(page); len(left) > 0 {
		t.Errorf("no accident has the step %s", left[0].typed)
	}
}

// survive returns the samples before an accident, after it, and after the steps.
func (s *site) survive(accident, steps string) (counts []string) {
	s.write(40, 30)
	s.run(0, "archive set URL --after 33d --keep-local 35d", "")
	s.awaitDrop(35)
	s.run(0, "backup create nightly.tar", "")
	s.write(30, 0)
	s.run(0, "archive set --after 7d --keep-local 30d", "")
	s.awaitDrop(30)
	if accident == wrongURL {
		s.start("other")
		s.write(1, 0)
	}
	counts = append(counts, s.count("m"))
	accidents[accident].cause(s)
	counts = append(counts, s.count("m"))
	s.follow(steps)
	counts = append(counts, s.count("m"))
	s.run(0, "archive set --after 5d --keep-local 5d --start", "")
	s.awaitDrop(5)
	if got := s.count("m"); got != counts[2] {
		s.t.Errorf("%s samples after further days were archived, want %s", got, counts[2])
	}
	return counts
}

// TestLateData runs the commands that write history while a part of it is closed, and again after it was reopened.
func TestLateData(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write(10, 0)
	s.run(0, "archive set URL --after 3d --keep-local 5d", "")
	s.awaitDrop(5)
	table := "time,value\n" + s.hours("%d,2", 10, 0)
	for name, content := range map[string]string{
		"t.csv": table, "l.lp": s.hours("lines value=1 %d", 10, 0),
		"r.yml": "groups: [{name: g, interval: 1h, rules: [{record: doubled, expr: '2 * last_over_time(m[1h])'}]}]",
	} {
		s.check(os.WriteFile(s.path(name), []byte(content), 0o600))
	}
	f := func(wantCode int, wantOut, wantCount string) {
		t.Helper()
		for line, selected := range map[string]string{
			"import t.csv --metric rows":        "rows",
			"import l.lp":                       "lines",
			"import t.csv --metric m --replace": "m&where=value>1",
			"rules set r r.yml --history 11d":   "doubled&to=" + (s.today.Start() - 1).String(),
		} {
			if out, got := s.run(wantCode, line, ""), s.count(selected); got != wantCount ||
				!strings.Contains(out, wantOut) {
				t.Errorf("%s: %s samples, want %s and %q in: %s", line, got, wantCount, wantOut, out)
			}
		}
		if out := s.run(wantCode, "demo", ""); s.count("demo_request_count") == "error" {
			t.Errorf("demo has stored nothing: %s", out)
		}
		if out := s.run(wantCode, "import - --once --metric piped", table); s.count("piped") != wantCount {
			t.Errorf("%s samples of a pipe, want %s: %s", s.count("piped"), wantCount, out)
		}
	}
	if out := s.run(1, "import - --metric piped", table); s.count("piped") != "72" {
		t.Errorf("%s samples of a pipe, want the 72 of open days: %s", s.count("piped"), out)
	}
	f(1, "raftmetrics archive reopen 2", "72")
	f(1, "raftmetrics archive reopen 2", "72")
	s.run(0, "archive reopen DAY", "")
	f(0, "", "240")
	s.lose()
	s.run(0, "archive set --start", "")
	s.awaitDrop(5)
	if all, corrected := s.count("m"), s.count("m&where=value>1"); all != "240" || corrected != all {
		t.Errorf("%s of %s samples are corrected, want all of 240", corrected, all)
	}
}

func TestConfirmationCountsAnAttachedArchive(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write(40, 38)
	s.run(0, "archive set URL", "")
	s.awaitDrop(30)
	s.start("other")
	s.run(0, "retention set 10d --yes", "")
	s.run(0, "archive set URL", "")
	awaitArchive(t, s.client, "the attachment", func(a archiveStatus) bool { return a.Role == archive.Reader })
	preview := do(t, s.client, http.StatusOK, http.MethodGet, "/cluster/retention/confirm", "").Body
	// At a full hour, the samples expire without a confirmation.
	if left := s.count("m"); left == "48" && !strings.Contains(preview, `"samples":48`) {
		t.Errorf("the preview lacks 48 samples: %s", preview)
	} else {
		t.Logf("%s samples are left", left)
	}
}
