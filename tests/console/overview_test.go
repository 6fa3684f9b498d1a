package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/hosts"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestAnEmptyStoreLeadsToTheFirstChart(t *testing.T) {
	p := serve(t)
	u := open(t, p.URL)
	u.see("Get data in", "scrape_configs", "remote_write", "alone is healthy")
	u.visit("#/explore")
	u.await("document.title.startsWith('Explore')")
	u.see("Get data in", "Waiting")
	command, err := browser.Evaluate[string](u.page, "document.querySelector('pre').textContent")
	u.must(err)
	shell(t, command)
	u.see("cpu_usage", "75.5")

	u.visit("#/explore?metric=cpu_usage&agg=max&refresh=5s")
	u.see("max of cpu_usage", "75.5")
	shell(t, strings.Replace(command, "75.5", "91.25", 1))
	u.see("91.25")

	u.visit("#/")
	u.see("No alerting rules", "Add host alerts", "Alerts notify nobody", "Healthy", "1 of 1 nodes")
	u.click("cpu_usage")
	u.await("document.title.startsWith('Explore')")
	u.see("1 line", "91.25")
}

func TestTrialModeIsShown(t *testing.T) {
	u := open(t, serve(t, "ALERT_TRIAL=true").URL)
	u.await("document.querySelector('#health').textContent === 'trial mode'")
	u.visit("#/alerts")
	u.see("notifications and calls of the dead man's switch are logged and not sent")
}

func TestTokenPrompt(t *testing.T) {
	p := serve(t, "AUTH_TOKEN=another-token-4711")
	u := open(t, p.URL)
	u.see("Which token?")
	u.write("dialog input", "a-mistyped-token")
	u.press(kb.Enter)
	u.see("That token was rejected")
	u.wantText("document.body.innerText.includes('Sign out')", "false")
	u.write("dialog input", "another-token-4711")
	u.press(kb.Enter)
	u.see("Get data in", "is healthy")
	u.expected = []string{"status of 401"}
}

// faultyProxy forwards to a node, but fails the path in broken and never responds to /hang.
func faultyProxy(t *testing.T, nodeURL string, broken *atomic.Value) string {
	t.Helper()
	target, err := url.Parse(nodeURL)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{}
	proxy := &httputil.ReverseProxy{
		Transport:    transport,
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case broken.Load():
			http.Error(w, "<h1>Bad Gateway</h1>", http.StatusBadGateway)
		case "/hang":
			<-r.Context().Done()
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(transport.CloseIdleConnections)
	t.Cleanup(server.Close)
	return server.URL
}

// counts waits for the counts on the tabs Alerts and Targets.
func (u *user) counts(alerts, targets string) {
	u.t.Helper()
	u.await(`(document.dispatchEvent(new Event("status-changed")), true)`)
	u.await(fmt.Sprintf(`["alerts", "targets"].map((page) =>
		document.querySelector('#pages [href="#/' + page + '"]').dataset.count).join() === "%s,%s"`, alerts, targets))
}

func (u *user) useToken(token string) {
	u.t.Helper()
	u.click("Enter another token")
	u.write("dialog input", token)
	u.press(kb.Enter)
}

// TestOverviewOfAnOutage has 30 hosts and a probe down, and the alerts of three of the hosts silenced.
func TestOverviewOfAnOutage(t *testing.T) {
	tier.Long(t)
	site, err := hosts.New(t.TempDir(), hosts.Options{Interval: time.Second, History: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(site.Close)
	tokens := filepath.Join(t.TempDir(), "tokens")
	const lines = "a read,alerts{zone=\"a\"} reads-only-zone-a-4711\nagent write writes-only-token-4711\n"
	if err := os.WriteFile(tokens, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	p := serve(t, append(site.Environment(), "AUTH_TOKEN="+node.Token, "TOKENS_FILE="+tokens)...)
	client := p.NewClient(1)
	t.Cleanup(client.Close)
	if err := site.Fill(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	var broken atomic.Value
	u := open(t, faultyProxy(t, p.URL, &broken))
	u.expected = []string{"status of 502", "status of 403"}

	u.run("every part", func(_ *testing.T, u *user) {
		u.visit("#/constructor")
		u.see("28 critical", "silenced", "30 of 50 down", "Healthy", "8 of 8", "Samples a second", "Hosts", "Probes")
		u.must(u.page.Look(390, 844, false))
		u.await(`document.documentElement.scrollWidth <= 390 &&
			[...document.querySelectorAll("#pages a")].every((tab) => tab.getBoundingClientRect().right <= 390)`)
		u.must(u.page.Look(1440, 900, false))
		u.visit("#/queries")
		u.counts("29", "30")
		u.see("29 firing · 30 down")
	})
	u.run("a part fails", func(_ *testing.T, u *user) {
		broken.Store("/summary/alerts")
		u.counts("?", "30")
		u.see("alerts unknown · 30 down", "502 Bad Gateway", "30 of 50 down")
		broken.Store("")
		u.counts("29", "30")
	})
	u.run("a request hangs", func(_ *testing.T, u *user) {
		u.module("base/api")
		u.await(`(api.request("/hang", {deadline: 0.05}).catch((failure) => { window.code = failure.code; }), true)`)
		u.await(`window.code === "timeout"`)
	})
	u.run("a single node explains how to grow", func(_ *testing.T, u *user) {
		u.visit("#/cluster")
		u.click("Add a node")
		u.write("dialog input", "b:8081, c")
		u.press(kb.Enter)
		u.await(`document.querySelector("dialog [role=status]").textContent === ""`)
		u.see("NODE_ID=worker-1 PORT=8081", "NODE_ID='alone' WORKER_HOSTS='b:8081,c:8080'")
		u.click("Close")
	})
	u.run("retention is not changed blindly", func(_ *testing.T, u *user) {
		broken.Store("/cluster/retention")
		u.visit("#/cluster")
		u.click("How long samples are kept")
		u.see("502 Bad Gateway")
		broken.Store("")
		u.write("dialog input", "1d")
		u.click("Change it")
		u.see("have not been loaded")
		u.click("Close")
	})
	u.run("narrow tokens", func(_ *testing.T, u *user) {
		u.useToken("reads-only-zone-a-4711")
		u.await(`!document.querySelector('#pages [href="#/cluster"]')`)
		u.click("Overview")
		u.see("20 of 20 up", "needs a token that may read all series", "Hosts")
		u.useToken("writes-only-token-4711")
		u.see("may write, but not read", "token cannot read", "remote_write")
	})
}
