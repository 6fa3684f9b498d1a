package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var (
	// changingCommands succeed in this order on a single node.
	changingCommands = []string{
		"write m=1 host=a", "import m.csv", "rules set r r.yml --history 1h", "demo", "rules rm r",
		"monitor", "monitor --off", "dashboards import d.json", "dashboards rm d", "retention set 30d --yes",
		"retention set --size 100GiB --yes", "rebalance", "flush", "backup create --incremental backups",
		"sql SELECT(1)", "rm --tag host=a --yes", "rm m --yes", "demo --remove", "archive set off",
		"rules add-host-alerts", "retention confirm --yes",
	}
	// otherChangingCommands need more than that.
	otherChangingCommands = []string{
		"node add 127.0.0.1:1", "node rm node-1 --yes", "queries kill 1", "alerts test", "upgrade --yes",
		"archive set store --yes", "archive verify", "archive adopt --yes", "archive detach --yes",
		"archive reopen 2025-11-27 --yes", "archive forget 2025-11-27 --yes",
	}
	readingCommands = []string{
		"export m", "export m --tag host=none", "export m -o csv", "export m -o parquet", "export --all -o native",
		"export m -o openmetrics", "export --silences", "backup create b.tar", "verify", "health", "tokens",
		"rules show r",
	}
)

// TestCommandsBelieveOnlyTheNode runs the commands through proxies that redirect them, or respond by themselves.
func TestCommandsBelieveOnlyTheNode(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.write(t, "m.csv", fmt.Sprintf("time,m\n%d,1\n", time.Now().Unix()))
	m.write(t, "r.yml", "groups: [{name: g, rules: [{record: r, expr: m}]}]")
	m.write(t, "d.json", `{"title":"d","panels":[{"type":"timeseries","targets":[{"expr":"m"}]}]}`)
	target, err := url.Parse(start(t, t.TempDir(), "SHARDS=1").URL)
	if err != nil {
		t.Fatal(err)
	}
	f := func(proxy http.Handler, lines []string, wantCode int, want string) {
		t.Helper()
		server := httptest.NewServer(proxy)
		defer server.Close()
		for _, line := range lines {
			args := append(strings.Fields(line), "--server", server.URL)
			cmd := exec.CommandContext(t.Context(), nodetest.Binary(), args...)
			cmd.Dir = m.folder
			cmd.Env = []string{"AUTH_TOKEN=" + node.Token}
			if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != wantCode ||
				!strings.Contains(string(out), want) {
				t.Errorf("%s: %v, want %d and %q in %.500q", line, cmd.ProcessState, wantCode, want, out)
			}
		}
	}
	redirect := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, target.String()+r.RequestURI, status)
		}
	}
	page := func(contentType, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			_, _ = io.WriteString(w, body)
		}
	}
	login := page("text/html", "<html>Sign in</html>")
	// A firewall lets the first requests of a command pass, and blocks the one that matters.
	firewall := http.NewServeMux()
	firewall.Handle("GET /", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }})
	for _, blocked := range []string{"/", "GET /samples", "GET /cluster/backup"} {
		firewall.Handle(blocked, login)
	}

	const foreign = "is not the API's"
	changing := slices.Concat(changingCommands, otherChangingCommands)
	all := slices.Concat(changing, readingCommands)
	f(redirect(http.StatusTemporaryRedirect), changingCommands[:4], 0, "")
	f(redirect(http.StatusMovedPermanently), changing, 1, "a redirect (301) to "+target.String())
	f(firewall, append(changing, "export m", "export m -o csv", "backup create b.tar"), 1, foreign)
	f(login, readingCommands, 1, foreign)
	f(page("application/json", `{"status":"healthy"}`), all, 1, foreign)
	f(page("", ""), all, 1, foreign)
	f(http.NotFoundHandler(), []string{"monitor --off", "demo --remove", "rm m --yes"}, 1, "404")
	f(redirect(http.StatusMovedPermanently), readingCommands, 0, "")
	f(redirect(http.StatusPermanentRedirect), changingCommands, 0, "")
}
