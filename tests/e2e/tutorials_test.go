package e2e

import (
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

// typeSenders follows the tutorial in each of its languages.
func typeSenders(t *testing.T) {
	for language, command := range tool.Senders(t) {
		t.Run(language, func(t *testing.T) {
			page := readPage(t, "docs/tutorials/send-from-your-program.md")
			page += "```console\n$ sed s/1002/null/ orders.json | python3 send.py || echo failed\n…number…\nfailed\n```\n"
			page = substitute(t, page, "python3 send.py", "'"+strings.Join(command, "' '")+"'")
			m := newMachine(t)
			start(t, t.TempDir(), "PORT="+m.port)
			m.typeAll(t, examples(page), shows)
		})
	}
}
