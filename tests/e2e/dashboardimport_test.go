package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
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

	// The console writes parameters in another order than an import.
	write("own.json", `{"name":"Own","charts":[{"title":"A","questions":"view=stat&metric=a"}]}`)
	f(0, "1 of 1 panel", "import", "own.json")
	f(2, "--dir", "export", "Own", "Copy")
	f(0, "web-überblick.json", "export", "--readable", "--dir", "all")
	f(0, `Imported "Copy"`, "import", "all/own.json", "all/copy.json", "all/web-überblick.json")
	write("own.json", `{"name":"Own","charts":[{"title":"A","parameters":{"metric":"a","span":"1mo"}}]}`)
	f(1, "--replace", "import", "own.json")
	f(0, `note on "A": the span "1mo" cannot be read`, "import", "own.json", "--replace")
}

func TestDemoDashboard(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	const writer = "a-token-that-only-writes"
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("agent write "+writer+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, t.TempDir(), "BIND_ADDR=127.0.0.1", "AUTH_TOKEN="+node.Token, "TOKENS_FILE="+tokens)
	f := func(token, line, input, want string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), nodetest.Binary(), strings.Fields(line)...)
		cmd.Env = []string{"RAFTMETRICS_SERVER=" + p.URL, "AUTH_TOKEN=" + token}
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v\n%s\nwant %q", line, err, out, want)
		}
		return string(out)
	}
	f(writer, "demo", "", "/ui/#/explore?")
	f(node.Token, "demo", "", p.URL+"/ui/#/dashboards?name=Demo")
	exported := f(node.Token, "dashboards export Demo --readable", "", "Requests")
	f(node.Token, "dashboards import -", exported, "11 of 11 panels\n  http") // without notes
	f(node.Token, "demo --remove", "", `So is the dashboard "Demo"`)
	f(node.Token, "dashboards import -", strings.Replace(exported, "Requests", "Mine", 1), "Imported")
	f(node.Token, "demo", "", "stays as it is")
	f(node.Token, "demo --remove", "", "stays")
	f(node.Token, "dashboards export Demo", "", "Mine")
}
