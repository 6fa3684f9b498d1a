package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestDashboardCommands follows docs/grafana.md.
func TestDashboardCommands(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f := func(code int, want string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), append([]string{"dashboards"}, args...)...)
		cmd.Dir = dir
		cmd.Env = []string{"RAFTMETRICS_SERVER=" + p.URL, "AUTH_TOKEN=" + node.Token}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("%q: %v\n%s\nwant exit code %d and %q", args, err, out, code, want)
		}
		return string(out)
	}
	const name = "Web / Überblick"
	const file = `{"title":"` + name + `","templating":{"list":[{"name":"v","type":"custom","query":"a,b"}]},"panels":[
		{"type":"row","title":"Row"},{"type":"stat","targets":[{"expr":"first"}]},{"type":"text","title":"\u001b[2J"}]}`
	write("first.json", file)
	write("second.json", strings.Replace(file, "first", "second", 1))
	write("page.json", "<html>")

	f(1, "page.json: the file is a web page", "import", "page.json", "first.json")
	exported := f(0, "promql=first", "export", name)
	f(0, "1 of 2 panels\n  omitted \"\\x1b[2J\": the panel type \"text\"", "import", "first.json")
	f(1, "--replace", "import", "second.json")
	f(0, exported, "export", name)
	f(0, `"Copy"`, "import", "second.json", "--name", "Copy")
	f(0, "Imported", "import", "second.json", "--replace")
	f(0, "promql=second", "export", name)
	f(0, "Copy,1,1", "ls", "-o", "csv")
	f(0, "removed", "rm", name)
	f(1, "there is no dashboard", "export", name)
	write("export.json", exported)
	f(0, "1 of 1 panel", "import", "export.json")
	f(0, exported, "export", name)

	readable := f(0, `"promql": "first"`, "export", name, "--readable")
	write("readable.json", "\ufeff"+strings.ReplaceAll(readable, "\n", "\r\n"))
	f(0, "1 of 1 panel", "import", "readable.json", "--replace")
	f(0, exported, "export", name)
	write("readable.json", strings.Replace(readable, `"promql": "first"`, `"promql": "a + b"`, 1))
	f(0, "1 of 1 panel", "import", "readable.json", "--replace")
	f(0, "promql=a+%2B+b", "export", name)
	write("readable.json", strings.Replace(readable, `"parameters"`, `"questions": "metric=a", "parameters"`, 1))
	f(1, "charts[0].parameters", "import", "readable.json", "--replace")
}
