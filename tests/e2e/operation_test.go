package e2e

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/certs"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const listeningMax = 30 * time.Second

// portOf returns the port of the server that a command starts.
func (m *machine) portOf(typed string) string {
	option := regexp.MustCompile(`(?:PORT=|--port |listen-address localhost:)(\d+)`)
	if named := option.FindStringSubmatch(m.ports.Replace(typed)); named != nil {
		return named[1]
	}
	return m.port
}

// serve runs the server of an example as in a terminal of its own, with the commands above it, and waits until it
// listens.
func (m *machine) serve(t *testing.T, e example) *node.Process {
	t.Helper()
	script := m.ports.Replace(e.before + "exec env " + e.typed)
	p, err := node.Spawn(t.Context(), "sh", m.environment, "-c", "cd '"+m.folder+"'\n"+script)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("the log of %s\n%s", e.typed, p.Log())
		}
	})
	c := node.NewClient("http://localhost:"+m.portOf(e.typed), 1)
	defer c.Close()
	if err := fleet.Await(t.Context(), listeningMax, func(ctx context.Context) error {
		_, err := c.Do(ctx, "GET", "/livez", "")
		return err
	}); err != nil {
		t.Fatalf("%s: %v", e.typed, err)
	}
	return p
}

func readOperation(t *testing.T, name string) string {
	t.Helper()
	return readPage(t, "docs/operations/"+name+".md")
}

// typeOperation starts the processes of the cluster in docs/operations/deploy.md and runs other pages of that folder
// on it. TestAccidents has the procedures that need a situation.
func typeOperation(t *testing.T) {
	r := newReader(t)
	r.follow(readOperation(t, "deploy"))
	r.follow(readPage(t, "docs/operations.md"))
	for _, name := range []string{"replication", "sizing"} {
		r.follow(readOperation(t, name))
	}
	r.same = showsWords
	r.follow(readOperation(t, "status"))
	_, retention := cutSection(t, readOperation(t, "retention"), "Downsampling")
	r.follow(retention)
	r.follow(readOperation(t, "backup"))
}

// newSingleNode returns a reader whose node has flushed an old and a recent sample.
func newSingleNode(t *testing.T) *reader {
	t.Helper()
	r := newReader(t)
	r.startServer("raftmetrics serve\n")
	r.typeBatch([]example{
		{typed: "raftmetrics write cpu_usage=70 --time 2025-11-27T10:00:00Z\n"},
		{typed: "raftmetrics write cpu_usage=75.5\n"},
		{typed: "raftmetrics flush\n"},
	})
	return r
}

// typeSingleNode follows the guides that need no cluster.
func typeSingleNode(t *testing.T) {
	r := newSingleNode(t)
	r.follow(readOperation(t, "monitoring"))
	recovery, running := cutSection(t, readOperation(t, "node"), "WAL corruption on a single node")
	_, running = cutSection(t, running, "Too many series")
	_, running = cutSection(t, running, "Full disk")
	_, running = cutSection(t, running, "Empty a node")
	r.follow(running)
	r.killServers()
	logs, err := filepath.Glob(filepath.Join(r.folder, "data", "raftlog", "*.log"))
	r.check(err)
	for _, name := range logs {
		r.check(os.Remove(name))
	}
	r.follow(recovery)
}

// typeAccess starts the servers of docs/access.md. The tokens of the first allow what the document says.
func typeAccess(t *testing.T) {
	secure, page := cutSection(t, readPage(t, "docs/access.md"), "TLS")
	typeAuthority(t, examples(secure))
	r := newReader(t)
	r.follow(page)
	r.await(example{typed: "AUTH_TOKEN=$agent raftmetrics write m=1\n", printed: "raftmetrics: …token…\n"})
	tokens, err := os.ReadFile(filepath.Join(r.folder, "tokens"))
	if err != nil {
		t.Fatal(err)
	}
	c := node.NewClient("http://localhost:"+r.port, 1)
	defer c.Close()
	for name, allowed := range map[string]struct{ writes, reads int }{
		"me": {201, 200}, "agent": {201, 403}, "grafana": {403, 200},
	} {
		token := regexp.MustCompile(`(?m)^` + name + ` +\w+ +(\w+)$`).FindStringSubmatch(string(tokens))
		if token == nil {
			t.Fatalf("no token of %s in\n%s", name, tokens)
		}
		do(t, c, allowed.writes, "POST", "/metrics", `{"metric_name":"m","value":1}`, "Authorization",
			"Bearer "+token[1])
		do(t, c, allowed.reads, "GET", "/series", "", "Authorization", "Bearer "+token[1])
	}
}

// typeAuthority has a node use a certificate signed by a private CA, and queries it with clients that trust the CA.
func typeAuthority(t *testing.T, typed []example) {
	t.Helper()
	expires := time.Now().AddDate(1, 0, 0)
	authority := certs.New(t, "Company", expires, nil)
	pair := certs.New(t, "db-1", expires, authority)
	m := newMachine(t)
	m.environment = append(m.environment, "AUTH=Authorization: Bearer "+node.Token)
	for name, content := range map[string][]byte{
		"company-ca.pem": authority.Certificate, "db-1.pem": pair.Certificate, "db-1.key": pair.Key,
	} {
		m.write(t, name, string(content))
	}
	m.serve(t, typed[0])
	client := http.Client{Transport: &http.Transport{TLSClientConfig: certs.Client(t, nil, authority)}}
	defer client.CloseIdleConnections()
	if err := fleet.Await(t.Context(), listeningMax, func(ctx context.Context) error {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://localhost:"+m.port+"/readyz", http.NoBody)
		if err != nil {
			return err
		}
		response, err := client.Do(r)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	m.typeAll(t, typed[1:], shows)
}

// typeAlerts follows docs/alerts.md with a chat and a mail server of its own, which get the documented messages.
func typeAlerts(t *testing.T) {
	in := newInbox(t)
	page := substitute(t, readPage(t, "docs/alerts.md"), documentedChat, in.url+"/slack")
	newReader(t).follow(substitute(t, page, "mail.example.org:587", in.smtp+", smtp_require_tls: false"))
	for _, want := range []string{"TestAlert", "[FIRING:2] Warm (warning)", "[FIRING:1] Hot (kitchen critical)"} {
		awaitText(t, want, func() string { return strings.Join(in.await(t, 1), "") })
	}
}
