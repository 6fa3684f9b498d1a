package console

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestClusterPageShowsFailover kills a node and restarts it.
func TestClusterPageShowsFailover(t *testing.T) {
	tier.Long(t)
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: 2, Direct: true,
		Environment: []string{"DUCKDB_MEMORY_LIMIT=256MiB", "DUCKDB_THREADS=1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := f.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	u := open(t, "http://"+f.Nodes[0].Address)
	u.expected = []string{"status of 503"} // /health, while shards look for a leader
	u.visit("#/cluster")
	u.see("3 of 3", "8 of 8", "forever")
	u.await(
		"document.querySelectorAll('.nodes .replica').length === 24 && document.querySelectorAll('.nodes " +
			".leader').length === 8",
	)

	u.click("How long samples are kept")
	u.see("Older samples are deleted permanently")
	u.write("dialog [name=default]", "30d")
	u.click("Change it")
	u.see("All shards keep samples that long now.")
	u.click("Close")
	u.see("30d")

	u.click("Are all replicas equal?")
	u.click("Compare")
	u.see("All replicas are equal.")
	u.click("Close")

	u.click("Remove a node")
	u.see("It hands its replicas to other nodes")
	u.await("document.querySelectorAll('dialog option').length === 4")
	u.click("Close")

	dead := f.Nodes[2]
	dead.Kill()
	u.see("2 of 3", "unreachable for", "2/3")
	u.await("document.querySelectorAll('.nodes .silent').length === 8")
	u.see("the remaining nodes cannot replace them")
	u.await("document.querySelector('#health.poor')?.textContent.includes('degraded')")
	u.visit("#/targets")
	u.await("document.querySelector('#outage').textContent.includes('reads, writes, scrapes and alerts continue')")
	u.wantText("document.querySelector('#outage strong').textContent", dead.Name+" is down")
	u.await("!document.body.innerText.includes('missing')")
	u.visit("#/cluster")
	if err := dead.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	u.see("3 of 3")
	u.await("document.querySelectorAll('.nodes .missing, .nodes .silent').length === 0")

	u.expected = append(u.expected, "net::ERR_")
	u.callAPI("POST", "/write", "heat value=1") // an empty cluster has no overview
	u.visit("#/")
	u.see("3 of 3")
	f.Nodes[1].Kill()
	dead.Kill()
	u.await("document.querySelector('#health.bad')?.textContent.startsWith('unavailable')")
	u.await("document.querySelector('[aria-label=Cluster] .state.bad')?.textContent === 'Unavailable'")
	u.script("location.hash = '#/cluster'")
	f.Nodes[0].Kill()
	u.see("which serves this page, does not respond")
	u.wantText("document.querySelector('#outage a:last-child').href", "http://"+dead.Address+"/ui/#/cluster")
}

// TestRetentionDialogKeepsInput delays the current values, which must not replace what the user has typed.
func TestRetentionDialogKeepsInput(t *testing.T) {
	u := open(t, serve(t).URL)
	u.visit("#/cluster")
	u.see("forever")
	u.script(`window.realFetch = fetch; window.held = new Promise((resolve) => { window.release = resolve; });
		window.fetch = (...request) => held.then(() => realFetch(...request))`)
	u.click("How long samples are kept")
	u.see("Older samples are deleted permanently")
	u.press("30d")
	u.wantText("document.querySelector('dialog [name=default]').value", "")

	u.script("release()")
	u.await("document.activeElement.name === 'default' && document.activeElement.value === '0'")
	u.write("dialog [name=default]", "30d")
	u.click("Change it")
	u.see("All shards keep samples that long now.")
	u.click("Close")
	u.see("30d")
}
