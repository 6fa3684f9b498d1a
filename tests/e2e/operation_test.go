package e2e

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/certs"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const listeningMax = 30 * time.Second

// startsServer matches a command that runs until it is stopped.
var startsServer = regexp.MustCompile(`(^|\s)raftmetrics\n$`)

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
	port := m.port
	if named := regexp.MustCompile(`PORT=(\d+)`).FindStringSubmatch(script); named != nil {
		port = named[1]
	}
	c := node.NewClient("http://localhost:"+port, 1)
	defer c.Close()
	if err := fleet.Await(t.Context(), listeningMax, func(ctx context.Context) error {
		_, err := c.Do(ctx, "GET", "/livez", "")
		return err
	}); err != nil {
		t.Fatalf("%s: %v", e.typed, err)
	}
	return p
}

// typeOperation starts the processes of the cluster in docs/operations/deploy.md and runs the other pages of that
// folder on it: a fourth node joins, another one leaves, and in the end all nodes are killed.
func typeOperation(t *testing.T) {
	nodetest.Long(t)
	var servers, alive, afterwards, alike []example
	for _, e := range readExamples(t, "docs/operations.md", 15) {
		switch {
		case strings.Contains(e.before+e.typed, "CONTROL_HOSTS="):
			alike = append(alike, e)
		case startsServer.MatchString(e.typed):
			exports, _, _ := strings.Cut(e.before, "\n") // without the nodes of other terminals
			e.before = exports + "\n"
			servers = append(servers, e)
		case strings.HasPrefix(e.typed, "raftmetrics recover "):
			afterwards = append(afterwards, e)
		default:
			alive = append(alive, e)
		}
	}
	if len(servers) != 3 || len(afterwards) != 1 {
		t.Fatalf("%d servers and %d recoveries, want 3 and 1", len(servers), len(afterwards))
	}
	third := servers[1]
	third.typed = strings.NewReplacer("worker-2", "worker-3", "8082", "8083").Replace(third.typed)
	m := newMachine(t)
	m.environment = append(m.environment, "AUTH=Authorization: Bearer choose-a-token", "BIND_ADDR=127.0.0.1")
	var running []*node.Process
	for _, e := range slices.Insert(servers, 0, third) {
		running = append(running, m.serve(t, e))
	}
	for _, p := range running[1:] { // the third worker waits
		if err := p.AwaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	m.typeAll(t, alive, showsWords)
	for _, p := range running {
		p.Kill()
	}
	m.typeAll(t, afterwards, showsWords)
	typeAlike(t, alike)
}

// typeAlike starts the cluster in which all nodes are control nodes, of which each lists all.
func typeAlike(t *testing.T, typed []example) {
	t.Helper()
	m := newMachine(t)
	m.environment = append(m.environment, "BIND_ADDR=127.0.0.1")
	var running []*node.Process
	for _, e := range typed[1:] { // below the variables for all
		e.before = typed[0].typed
		running = append(running, m.serve(t, e))
	}
	for _, p := range running {
		if err := p.AwaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c := running[0].NewClient(1)
	defer c.Close()
	cluster := do(t, c, http.StatusOK, http.MethodGet, "/cluster", "", "Authorization", "Bearer choose-a-token").Body
	if n := strings.Count(cluster, `"role":"control"`); n != len(running) {
		t.Errorf("%d control nodes, want %d, in %s", n, len(running), cluster)
	}
}

// typeAccess starts the servers of docs/access.md. The tokens of the first allow what the document says.
func typeAccess(t *testing.T) {
	nodetest.Long(t)
	found := readExamples(t, "docs/access.md", 6)
	secure := slices.IndexFunc(found, func(e example) bool { return strings.HasPrefix(e.typed, "TLS_CERT_FILE=") })
	if secure < 0 {
		t.Fatal("no example has a certificate")
	}
	typeAuthority(t, found[secure:])
	found = found[:secure]
	m := newMachine(t)
	if err := m.serve(t, found[len(found)-1]).AwaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	tokens, err := os.ReadFile(filepath.Join(m.folder, "tokens"))
	if err != nil {
		t.Fatal(err)
	}
	c := node.NewClient("http://localhost:"+m.port, 1)
	defer c.Close()
	for name, allowed := range map[string]struct{ writes, reads int }{
		"me": {201, 200}, "agent": {201, 403}, "anna": {403, 200},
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
	nodetest.Long(t)
	in, found := newInbox(t), readExamples(t, "docs/alerts.md", 5)
	for documented, own := range map[string]string{
		"https://hooks.slack.com/services/…": in.url + "/slack",
		"mail.example.org:587":               in.smtp + ", smtp_require_tls: false",
	} {
		if !strings.Contains(found[0].typed, documented) {
			t.Fatalf("the first example does not name %s", documented)
		}
		found[0].typed = strings.Replace(found[0].typed, documented, own, 1)
	}
	server := found[1]
	server.before = found[0].typed
	m := newMachine(t)
	if err := m.serve(t, server).AwaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.typeAll(t, append(found[2:], example{typed: "raftmetrics alerts test\n", printed: "…"}), shows)
	for _, want := range []string{"TestAlert", "[FIRING:2] Warm (warning)", "[FIRING:1] Hot (kitchen critical)"} {
		awaitText(t, want, func() string { return strings.Join(in.await(t, 1), "") })
	}
}
