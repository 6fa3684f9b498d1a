package e2e

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// screenWait bounds the wait for output on a terminal.
const screenWait = 30 * time.Second

// screen is a terminal with a program in it.
type screen struct {
	t     *testing.T
	cmd   *exec.Cmd
	keys  *os.File
	ended chan struct{} // closed when everything was read

	mu struct {
		sync.Mutex
		text    bytes.Buffer
		changed chan struct{}
	}
}

// open runs the program with exactly this environment in a terminal of 100 columns.
func open(t *testing.T, environment []string, args ...string) *screen {
	t.Helper()
	s := &screen{t: t, cmd: exec.CommandContext(t.Context(), nodetest.Binary(), args...), ended: make(chan struct{})}
	s.mu.changed = make(chan struct{}, 1)
	s.cmd.Env = environment
	var err error
	if s.keys, err = pty.StartWithSize(s.cmd, &pty.Winsize{Rows: 40, Cols: 100}); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(s.ended)
		_, _ = io.Copy(s, s.keys) // ends with an error when the program has closed the terminal
	}()
	t.Cleanup(func() {
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait()
		<-s.ended
		_ = s.keys.Close()
	})
	return s
}

// Write implements io.Writer.
func (s *screen) Write(b []byte) (int, error) {
	s.mu.Lock()
	s.mu.text.Write(b)
	s.mu.Unlock()
	select {
	case s.mu.changed <- struct{}{}:
	default:
	}
	return len(b), nil
}

var colors = regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]|\r")

// text returns what was on the terminal, without colours.
func (s *screen) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return colors.ReplaceAllString(s.mu.text.String(), "")
}

// await waits for a text and returns all until then.
func (s *screen) await(want string) string {
	s.t.Helper()
	timeout := time.After(screenWait)
	for {
		if text := s.text(); strings.Contains(text, want) {
			return text
		}
		select {
		case <-s.mu.changed:
		case <-timeout:
			s.t.Fatalf("no %q on the terminal:\n%s", want, s.text())
		}
	}
}

// end waits for the program, and returns the exit code and all that was on the terminal.
func (s *screen) end() (int, string) {
	s.t.Helper()
	select {
	case <-s.ended:
	case <-time.After(screenWait):
		s.t.Fatalf("%v has not ended; on the terminal:\n%s", s.cmd.Args[1:], s.text())
	}
	_ = s.cmd.Wait() // the exit code says the same
	return s.cmd.ProcessState.ExitCode(), s.text()
}

// TestSession runs the commands of a first-time user.
func TestSession(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	server := open(t, []string{"DATA_DIR=" + filepath.Join(folder, "data"), "PORT=0"})
	first := server.await("Ctrl-C stops it")
	address := regexp.MustCompile(`Console +(http://localhost:\d+)\n`).FindStringSubmatch(first)
	if address == nil || !strings.Contains(first, "a single node") || strings.Contains(first, "INF") {
		t.Fatalf("the first screen is\n%s", first)
	}
	environment := []string{"RAFTMETRICS_SERVER=" + address[1]}

	f := func(line, want string) {
		t.Helper()
		code, text := open(t, environment, strings.Fields(line)...).end()
		if code != 0 || !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("%s: exit code %d, want 0 and %q in\n%s", line, code, want, text)
		}
	}
	f("status", `HEALTHY +1 node, 8 shards with 1 replica, unlimited retention\n\nNODE`)
	f("write cpu_usage=75.5 host=web-1", `stored cpu_usage=75.5 host=web-1`)
	f("query cpu_usage", `AVG +MIN +MAX +COUNT\n75\.5 +75\.5 +75\.5 +1\n`)
	f("demo", `Stored 28922 samples`)
	f("ls --top", `METRIC +SERIES\ndemo_cpu_utilization +4\n`)
	f("query demo_request_count --agg sum --window 1h --since 3d",
		`(?s)┤.*└┬.*windows of 1h.*■ sum of demo_request_count.*SUM\n *\d+\n`)
	f("query demo_cpu_utilization --by instance --since 7d", `(?s)■ 24ae8d.*INSTANCE +AVG +MIN +MAX +COUNT\n24ae8d`)
	f("query demo_request_count --agg sum,count --window 1mo --time-zone Europe/Rome",
		`^START +SUM +COUNT( +NOTE)?\n(\d+-\d+-01 00:00:00 +\d+ +\d+( +partial)?\n){1,2}\n *SUM +COUNT\n`)
	f("query cpu_usage --agg max --since 1h", `^START +MAX( +NOTE)?\n.* 75\.5( +partial)?\n\n *MAX\n75\.5\n`)
	f("promql 7 --from 2025-10-01 --to 2025-10-02 --step 1d --timezone Europe/Rome",
		`^TIME +VALUE\n2025-10-01 00:00:00 +7\n2025-10-02 00:00:00 +7\n$`)
	f("promql time() --since 1h", `┤`)
	f("retention set 5w demo_*=3w", `(?s)METRICS +RETENTION\ndemo_\* +21d\nall others +35d`)
	f("queries --slow", `(?s)ID +NODE +CALLER +STARTED.*metric=demo_cpu_utilization`)
	f("verify", `(?s)SHARD +RESULT.*0 +equal +1`)
	f("flush", `all samples are in the files`)

	exported := export(t, environment, filepath.Join(folder, "cpu.ndjson"), "demo_cpu_utilization")
	if samples := strings.Count(exported, "\n"); samples != 4*4032 {
		t.Errorf("%d samples exported, want %d", samples, 4*4032)
	}
	f("rm demo_cpu_utilization --yes",
		`(?s)demo_cpu_utilization has 16128 samples from the oldest at 20.*deleted 16128 samples of `+
			`demo_cpu_utilization`)
	for range 2 { // the second one changes nothing
		f("import "+filepath.Join(folder, "cpu.ndjson"), `stored (0 of )?16128 samples of demo_cpu_utilization`)
	}
	if again := export(t, environment, filepath.Join(folder, "again.ndjson"),
		"demo_cpu_utilization"); again != exported {
		t.Errorf("%d bytes after export and import, want the same %d", len(again), len(exported))
	}
	f("rm demo_cpu_utilization --yes", `deleted`)
	f("import --again "+filepath.Join(folder, "cpu.ndjson"), `stored (0 of )?16128 samples of demo_cpu_utilization`)
	if again := export(t, environment, filepath.Join(folder, "again.ndjson"),
		"demo_cpu_utilization"); again != exported {
		t.Errorf("%d bytes after a deletion and import --again, want the same %d", len(again), len(exported))
	}
	f("backup create "+filepath.Join(folder, "backup.tar"), `8 shards with 28923 samples`)

	query := open(t, environment, "rm", "cpu_usage")
	query.await("[y/N]")
	if _, err := query.keys.WriteString("n\n"); err != nil {
		t.Fatal(err)
	}
	if code, text := query.end(); code != 1 || !strings.Contains(text, "nothing was deleted") {
		t.Errorf("rm with the answer n: exit code %d\n%s", code, text)
	}
	query = open(t, environment, "rm", "cpu_usage")
	query.await("[y/N]")
	if err := query.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code, text := query.end(); code != 1 || !strings.Contains(text, "nothing was deleted") {
		t.Errorf("rm with Ctrl-C: exit code %d\n%s", code, text)
	}
	f("demo --remove", `The demo data is deleted`)
	f("ls", `^METRIC\ncpu_usage\n$`)

	live := open(t, environment, "demo", "--live")
	live.await("for each server every second")
	if err := live.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if code, text := live.end(); code != 0 {
		t.Errorf("demo --live after Ctrl-C: exit code %d\n%s", code, text)
	}
	if err := server.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code, text := server.end(); code != 0 {
		t.Errorf("the server: exit code %d\n%s", code, text)
	}
}

// export stores a metric in a file and returns its content.
func export(t *testing.T, environment []string, path, name string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), "export", name)
	cmd.Env = environment
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("export %s: %v", name, err)
	}
	if err := os.WriteFile(path, out, 0o600); err != nil {
		t.Fatal(err)
	}
	return string(out)
}
