package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// documentedChat is the address that the manual gives for a chat.
const documentedChat = "https://hooks.slack.com/services/…"

// substitute replaces a text that a page must have, such as an address that no test may contact.
func substitute(t *testing.T, page, documented, own string) string {
	t.Helper()
	if !strings.Contains(page, documented) {
		t.Fatalf("the page does not name %s", documented)
	}
	return strings.ReplaceAll(page, documented, own)
}

func typeMonitorHost(t *testing.T) {
	const exporter = "prometheus-node-exporter"
	tool.Find(t, exporter, exporter)
	in, r := newInbox(t), newReader(t)
	page := substitute(t, readPage(t, "docs/tutorials/monitor-a-host.md"), documentedChat, in.url+"/slack")
	// Some default collectors query the machine's services.
	page = substitute(t, page, exporter+" --", exporter+" --collector.disable-defaults --collector.uname --")
	cleanUp, steps := cutSection(t, page, "7. Clean up")
	r.follow(steps)
	for _, want := range []string{"TestAlert", "[FIRING:1] HostDown", r.ports.Replace("localhost:9101 is down")} {
		awaitText(t, want, func() string { return strings.Join(in.await(t, 1), "") })
	}
	r.follow(cleanUp)
}

func typeThreeNodes(t *testing.T) {
	newReader(t).follow(readPage(t, "docs/tutorials/three-nodes.md"))
}

// invalidOrders continues the tutorial, which has stored 4 orders. A response names at most 10 invalid events.
const invalidOrders = `$ sed s/1002/null/ orders.json | python3 send.py || echo failed
set aside …null…number…
4 orders, 3299 cents
failed
$ printf '\374\n' | cat - orders.json | PYTHONIOENCODING=utf-8 python3 send.py 2> log || grep -ac '^set aside' log
4 orders, 3299 cents
1
$ printf '%s\n' '{' 7 null '{}' '{"number":1,"time":"2025-10-01T09:00:00Z","customer":"c","cents":NaN}' > bad.json
$ printf '{"number":%s,"time":null,"customer":"c","cents":1}\n' $(seq 25) > timeless.json
$ sed 's/null/"2025-10-01T09:00:00Z"/' timeless.json | paste -d '\n' - timeless.json bad.json > mixed.json
$ python3 send.py < mixed.json 2> log || grep -c '^set aside' log
29 orders, 3324 cents
30
$ python3 send.py < timeless.json 2> log || grep -c '^set aside' log
29 orders, 3324 cents
25
$ AUTH_TOKEN=wrong python3 send.py < timeless.json 2>&1 | cut -c 1-3 | xargs echo only
only 401
`

// TestSendersPrintWarnings gives each sender a response with two warnings.
func TestSendersPrintWarnings(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Add("X-RaftMetrics-Warning", "first")
		w.Header().Add("X-RaftMetrics-Warning", "second")
		_, _ = io.WriteString(w, `{"aggregations":{"count":0,"sum":0}}`) // the sender reports a failure
	}))
	defer server.Close()
	for language, command := range tool.Senders(t) {
		sender := exec.CommandContext(t.Context(), command[0], command[1:]...)
		sender.Env = []string{"RAFTMETRICS_NODES=" + server.URL, "AUTH_TOKEN=any"}
		printed, err := sender.CombinedOutput()
		if err != nil || !shows(string(printed), "warning: first…second 0 orders, 0 cents") {
			t.Errorf("%s: %v, printed %s, want both warnings", language, err, printed)
		}
	}
}

// typeSenders follows the tutorial in each of its languages.
func typeSenders(t *testing.T) {
	for language, command := range tool.Senders(t) {
		t.Run(language, func(t *testing.T) {
			page := readPage(t, "docs/tutorials/send-from-your-program.md")
			page += "```console\n" + invalidOrders + "```\n"
			page = substitute(t, page, "python3 send.py", "'"+strings.Join(command, "' '")+"'")
			m := newMachine(t)
			start(t, t.TempDir(), "PORT="+m.port)
			m.typeAll(t, examples(page), shows)
		})
	}
}
