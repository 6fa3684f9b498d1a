package console

import (
	"flag"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/console"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

var firefoxFlag = flag.Bool("firefox", false, "run TestFirefox; needs a network namespace that has only loopback")

// TestFirefox needs no driver: a proxy adds testdata/firefox.js to the page, which uses the console and reports back.
func TestFirefox(t *testing.T) {
	if !*firefoxFlag {
		t.Skip("needs a network of its own: .ci/long network runs it")
	}
	needOnlyLoopback(t)
	firefox := tool.Find(t, "firefox-esr", "firefox-esr")
	p := serve(t)
	u := &user{t: t, node: p.URL}
	loadAt(t, p, time.Now().Add(-time.Minute), "queue,site=east,host=a value=1", "queue,site=east,host=b value=2")
	dashboard, err := os.ReadFile("testdata/grafana.json")
	u.must(err)
	u.callAPI(http.MethodPost, "/dashboards?name=Shop", string(dashboard))
	page := strings.Replace(u.callAPI(http.MethodGet, "/ui/", ""), "<script",
		`<script type="module" src="/firefox.js"></script><script`, 1)

	target, err := url.Parse(p.URL)
	u.must(err)
	reports := make(chan string, 1)
	routes := http.NewServeMux()
	routes.Handle("/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }})
	routes.Handle("/firefox.js", http.FileServer(http.Dir("testdata")))
	routes.HandleFunc("/ui/{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", console.ContentSecurityPolicy)
		_, _ = io.WriteString(w, page) // without it, no report comes
	})
	routes.HandleFunc("/report", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case reports <- r.FormValue("text"):
		default: // the first one counts
		}
	})
	proxy := httptest.NewServer(routes)
	t.Cleanup(proxy.Close)

	home := t.TempDir()
	process, err := node.Spawn(t.Context(), firefox, []string{"HOME=" + home, "PATH=" + os.Getenv("PATH")},
		"--headless", "--no-remote", "--profile", home, proxy.URL+"/ui/")
	u.must(err)
	t.Cleanup(process.Kill)
	select {
	case report := <-reports:
		if report != "passed" {
			t.Error(report)
		}
	case <-process.Exited():
		t.Errorf("Firefox has ended: %s", process.Log())
	case <-time.After(5 * time.Minute):
		t.Errorf("the page has not reported: %s", process.Log())
	}
}

// needOnlyLoopback ends the test if Firefox could reach its vendor, which it tries by default.
func needOnlyLoopback(t *testing.T) {
	t.Helper()
	interfaces, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range interfaces {
		if one.Flags&net.FlagUp != 0 && one.Flags&net.FlagLoopback == 0 {
			t.Fatalf("this network has the interface %s; run .ci/long network", one.Name)
		}
	}
}
