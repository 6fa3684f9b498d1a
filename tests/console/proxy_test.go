package console

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// nginxMain is what a distribution's nginx.conf adds to the documented configuration.
const nginxMain = `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  %s
}`

// otherLocations has the same node below a second prefix, a redirect to the site at the root, and that site.
const otherLocations = `
  location /a/ui/b/ { proxy_pass %[1]s/; }
  location = /metrics/moved { return 307 /login; }
  location / { proxy_pass %[2]s; }`

// startNginx runs the configuration of docs/operations/deploy.md on address, with further locations.
func startNginx(t *testing.T, binary, address, nodeURL, locations string) {
	t.Helper()
	document, err := os.ReadFile("../../docs/operations/deploy.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(document)
	if block == nil || !strings.Contains(string(block[1]), "listen 80;") ||
		!strings.Contains(string(block[1]), "127.0.0.1:8080") {
		t.Fatalf("docs/operations/deploy.md has no configuration with the addresses to replace: %q", block)
	}
	config := strings.NewReplacer("listen 80;", "listen "+address+";"+locations,
		"127.0.0.1:8080", strings.TrimPrefix(nodeURL, "http://")).Replace(node.WithoutForwarding(string(block[1])))
	folder := t.TempDir()
	err = os.WriteFile(filepath.Join(folder, "nginx.conf"), fmt.Appendf(nil, nginxMain, config), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	p, err := node.Spawn(t.Context(), binary, nil, "-p", folder, "-c", "nginx.conf", "-e", "stderr")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	for range 3000 {
		if connection, err := new(net.Dialer).DialContext(t.Context(), "tcp", address); err == nil {
			_ = connection.Close() // nothing was sent
			return
		}
		select {
		case <-p.Exited():
			t.Fatalf("nginx ended: %s", p.Log())
		case <-time.After(20 * time.Millisecond):
		}
	}
	t.Fatalf("nginx does not listen: %s", p.Log())
}

// TestBehindNginx uses a node below /metrics/, next to a site that must never see a token.
func TestBehindNginx(t *testing.T) {
	tier.Long(t)
	nginx := tool.Find(t, "nginx", "nginx-light")
	neighbour := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Errorf("the site at the root got a token with %s", r.URL)
		}
	}))
	t.Cleanup(neighbour.Close)
	address, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	origin := "http://" + address
	p := serve(t, "EXTERNAL_URL="+origin+"/metrics/")
	startNginx(t, nginx, address, p.URL, fmt.Sprintf(otherLocations, p.URL, neighbour.URL))
	client := node.NewClient(origin+"/metrics", 1)
	t.Cleanup(client.Close)
	u := open(t, origin+"/metrics")
	u.expected = []string{"status of 401"}

	u.run("the commands of an empty node", func(t *testing.T, u *user) {
		t.Helper()
		u.see("Get data in", `url: "`+u.node+`/api/v1/write"`)
		command, err := browser.Evaluate[string](u.page, "document.querySelector('pre').textContent")
		u.must(err)
		shell(t, command)
		u.see("Active series")
		u.visit("#/explore?metric=cpu_usage")
		u.see("a value each")
		u.click("The same from a shell")
		u.see("75.5", "'"+u.node+"/aggregate?")
	})
	u.run("redirects", func(_ *testing.T, u *user) {
		for path, want := range map[string]string{
			"": "", "/ui": "", "/#/cluster": "#/cluster", "/graph?g0.expr=up": "#/explore?mode=promql&promql=up",
			"/#/silences": "#/alerts?view=silences",
		} {
			u.must(u.page.Go(u.node + path))
			u.await(fmt.Sprintf("location.href === %q", u.node+"/ui/"+want))
		}
	})
	u.run("the token stays below the prefix", tokenStays)
	u.run("another prefix has its own token", func(_ *testing.T, u *user) {
		u.useToken("of-another-node")
		u.see("token needed")
		u.must(u.page.Go(origin + "/a/ui/b/"))
		u.see("Active series")
	})
	t.Run("limits of the API", func(t *testing.T) { limitsThroughProxy(t, client) })
	t.Run("links in notifications", func(t *testing.T) { linksThroughProxy(t, client) })
}

// TestOtherOrigin writes and reads from a page of another site, with the directives of docs/access.md.
func TestOtherOrigin(t *testing.T) {
	tier.Long(t)
	nginx := tool.Find(t, "nginx", "nginx-light")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, "<!doctype html><p>Shop")
	}))
	t.Cleanup(site.Close)
	document, err := os.ReadFile("../../docs/access.md")
	block := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(document)
	if err != nil || block == nil {
		t.Fatalf("docs/access.md has no directives: %v", err)
	}
	address, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	p := serve(t)
	directives := strings.Replace(string(block[1]), "https://app.example.org", site.URL, 1)
	startNginx(t, nginx, address, p.URL, fmt.Sprintf("location /api/ { %s proxy_pass %s/; }", directives, p.URL))

	u := open(t, p.URL)
	u.must(u.page.Go(site.URL))
	u.await(fmt.Sprintf(`((async (api, Authorization) => {
		const headers = {Authorization, "Content-Type": "application/json", "Idempotency-Key": "k"};
		await fetch(api + "metrics", {method: "POST", headers, body: '{"metric_name": "orders", "value": 42}'});
		return (await fetch(api + "aggregate?metric=orders&agg=sum", {headers: {Authorization}})).text();
	})(%q, %q).catch(String).then((text) => { document.body.textContent = text; }), true)`,
		"http://"+address+"/api/", "Bearer "+node.Token))
	u.see(`"sum":42`)
}

func tokenStays(t *testing.T, u *user) {
	t.Helper()
	u.module("base/api")
	f := func(path, want string) {
		t.Helper()
		u.await(fmt.Sprintf(`(window.outcome = null, api.request(%s).then(() => "sent", (failure) => failure.code)
			.then((code) => { window.outcome = code; }), true)`, path))
		u.await(fmt.Sprintf("window.outcome === %q", want))
	}
	f(`"/moved"`, "redirected")
	f(`"/dashboards/%2e%2E/%2e./x"`, "unsafe_name")
	for _, name := range []string{"..", ".", "../../x", `..\..\x`} {
		f(fmt.Sprintf(`"/dashboards/" + encodeURIComponent(%q)`, name), "unsafe_name")
	}
	for _, name := range []string{"%2e%2e", "a..b/c"} {
		f(fmt.Sprintf(`"/dashboards/" + encodeURIComponent(%q), {method: "PUT", body: {charts: []}}`, name), "sent")
	}
}

// limitsThroughProxy sends what the defaults of nginx would reject or change.
func limitsThroughProxy(t *testing.T, client *node.Client) {
	t.Helper()
	f := func(method, path, body, want string) {
		t.Helper()
		response, err := client.Do(t.Context(), method, path, body)
		if err != nil || response.Status/100 != 2 || !strings.Contains(response.Body, want) {
			t.Errorf("%s %.60s: %d %.200s, %v; want %q", method, path, response.Status, response.Body, err, want)
		}
	}
	f("POST", "/write", "disk/used value=7 1000\n"+strings.Repeat("# a body of 2 MB\n", 125_000), "")
	f("GET", "/metrics/disk%2Fused", "", `"value":7`)
	f("GET", "/prometheus/api/v1/query?query=42"+strings.Repeat("+", 12_000), "", `"42"`)
	f("GET", "/cluster/backup", "", "manifest")
	f("GET", "/graph?g0.expr="+strings.Repeat("a", 6000), "", "<title>RaftMetrics")
}

func linksThroughProxy(t *testing.T, client *node.Client) {
	t.Helper()
	const rules = `{groups: [{name: g, interval: 100ms, rules: [{alert: A, expr: "vector(1)"}]}]}`
	if _, err := client.Do(t.Context(), "PUT", "/rules/g", rules); err != nil {
		t.Fatal(err)
	}
	var alerts []struct{ GeneratorURL string }
	for deadline := time.Now().Add(time.Minute); len(alerts) == 0; time.Sleep(50 * time.Millisecond) {
		if err := client.Get(t.Context(), "/api/v2/alerts", &alerts); err != nil || time.Now().After(deadline) {
			t.Fatalf("no alert fires: %v", err)
		}
	}
	if got, want := alerts[0].GeneratorURL, client.URL()+"/graph?"; !strings.HasPrefix(got, want) {
		t.Errorf("the alert links to %s, want %s…", got, want)
	}
}
