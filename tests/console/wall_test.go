package console

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

var releaseFlag = flag.String("release", "", "the server of the last release")

const (
	wallInterval = 5 * time.Second
	wallPanels   = 6
)

// watchWall keeps the highest age in seconds of a value without a visible mark. Each value is the time of its query.
const watchWall = `
	window.unmarkedTimes = () => [...document.querySelectorAll(".panel")]
		.filter((panel) => !panel.querySelector(".old-values")?.checkVisibility({ visibilityProperty: true }))
		.flatMap((panel) => [...panel.querySelectorAll("dd")].map((dd) => %d + Number(dd.textContent)));
	setInterval(() => {
		window.worstAge = Math.max(window.worstAge, ...unmarkedTimes().map((time) => Date.now() / 1000 - time));
	}, 100);`

// TestWall keeps a dashboard open behind the shipped load balancer while its cluster is upgraded and fails.
func TestWall(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs the last release and minutes; make test-wall runs it")
	}
	f, balancer := startMixedCluster(t)
	u := open(t, balancer)
	u.expected = []string{"status of 50", "status of 404", "net::ERR_"}
	u.openWall()

	u.watchDuring("a rolling upgrade", func() {
		for _, n := range f.Nodes {
			_, err := n.Stop(t.Context())
			u.must(err)
			n.Binary = ""
			u.must(n.Restart(t.Context()))
			u.awaitCurrentWall()
		}
	})
	hung := f.Nodes[1].Process
	u.watchDuring("a hung node", func() {
		// The next refresh must leave before the balancer has noticed.
		u.script(`const send = fetch;
			const held = new Promise((resolve) => { window.release = resolve; });
			window.fetch = (...request) => held.then(() => send(...request));`)
		u.await("document.querySelectorAll('.panel[aria-busy]').length >= 4")
		u.must(hung.Signal(syscall.SIGSTOP))
		u.script("release()")
	})
	u.must(hung.Signal(syscall.SIGCONT))
	u.watchDuring("a lost quorum", func() {
		f.Nodes[1].Kill()
		f.Nodes[2].Kill()
		u.await("unmarkedTimes().length === 0 && document.querySelector('#outage.down') !== null")
		u.must(fleet.Pause(t.Context(), 6*wallInterval)) // the length of the outage
		u.must(f.Nodes[1].Launch(t.Context()))
		u.must(f.Nodes[2].Launch(t.Context()))
		u.must(f.Nodes[1].AwaitReady(t.Context()))
		u.must(f.Nodes[2].AwaitReady(t.Context()))
	})
}

// startMixedCluster returns three nodes, of which the first is upgraded, and the URL of their balancer. That sends
// requests for the console's files to the first.
func startMixedCluster(t *testing.T) (*fleet.Fleet, string) {
	t.Helper()
	must := (&user{t: t}).must
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: 2, Direct: true,
		Environment: []string{"DUCKDB_MEMORY_LIMIT=256MiB", "DUCKDB_THREADS=1"},
	})
	must(err)
	t.Cleanup(func() { must(f.Close()) })
	f.Nodes[1].Binary = *releaseFlag
	f.Nodes[2].Binary = *releaseFlag
	must(f.Start(t.Context()))

	address, err := fleet.FreeAddress(t.Context(), "127.0.0.1")
	must(err)
	shipped, err := os.ReadFile("../../deploy/haproxy.cfg")
	must(err)
	config := strings.Replace(node.WithoutForwarding(string(shipped)), "bind :80", "bind "+address, 1)
	for i, n := range f.Nodes {
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8080", i+1), n.Address)
	}
	if strings.Count(config, "\n    server ")+1 != strings.Count(config, " 127.") {
		t.Fatalf("not all addresses are those of this test:\n%s", config)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must(os.WriteFile(file, []byte(config), 0o600))
	program := tool.Find(t, "/usr/sbin/haproxy", "haproxy")
	haproxy, err := node.Spawn(t.Context(), program, nil, "-db", "-n", "400", "-f", file)
	must(err)
	t.Cleanup(haproxy.Kill)
	client := node.NewClient("http://"+address, 1)
	defer client.Close()
	must(fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		_, err := client.Do(ctx, http.MethodGet, "/ui/", "")
		return err
	}))
	return f, client.URL()
}

// openWall shows stats that read a stored series, through a variable with a regular expression.
func (u *user) openWall() {
	began := time.Now().Unix()
	u.callAPI(http.MethodPost, "/write", "beat,host=web-1 value=0")
	panels := make([]string, wallPanels)
	for i := range panels {
		panels[i] = fmt.Sprintf(`{"type":"stat","title":"Time","fieldConfig":{"defaults":{"decimals":1}},"targets":[
			{"expr":"last_over_time(beat{host=\"web-$n\"}[%dh]) + time() - %d","instant":true}]}`, i+1, began)
	}
	u.callAPI(http.MethodPost, "/dashboards?name=wall", fmt.Sprintf(`{"refresh":"%v","panels":[%s],"templating":
		{"list":[{"name":"n","type":"query","query":"label_values(beat, host)","regex":"/web-(.)/"}]}}`,
		wallInterval, strings.Join(panels, ",")))
	u.visit("#/dashboards?name=wall")
	u.script(fmt.Sprintf(watchWall, began))
	u.awaitCurrentWall()
}

// awaitCurrentWall waits until each panel shows a value from after the call.
func (u *user) awaitCurrentWall() {
	u.t.Helper()
	count := fmt.Sprintf("unmarkedTimes().filter((time) => time > %d).length", time.Now().Unix()+1)
	for deadline := time.Now().Add(4 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		current, err := browser.Evaluate[int](u.page, count)
		u.must(err)
		if current == wallPanels {
			return
		}
		if time.Now().After(deadline) {
			u.t.Fatalf("%d panels are current:\n%s", current, u.page.Text())
		}
	}
}

func (u *user) watchDuring(name string, event func()) {
	u.t.Helper()
	u.script("window.worstAge = 0")
	event()
	ended := time.Now()
	u.awaitCurrentWall()
	worst, err := browser.Evaluate[float64](u.page, "window.worstAge")
	u.must(err)
	intervals := worst / wallInterval.Seconds()
	u.t.Logf("%s: the oldest unmarked value had %.1f s (%.1f intervals); all panels were current %.0f s later",
		name, worst, intervals, time.Since(ended).Seconds())
	if intervals > 3 {
		u.t.Errorf("%s: an old value passed for current during more than three intervals", name)
	}
}
