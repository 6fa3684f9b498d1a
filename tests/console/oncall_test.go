package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/hostalerts"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestOnCall(t *testing.T) {
	tier.Long(t)
	u := open(t, serve(t, "ALERT_WEBHOOK_URL="+newWebhook(t).url).URL)
	u.run("the history has last night's alerts", alertHistory)
	u.run("the history links to the series that fired", chartOfFiring)
	u.run("the history finds the rule that fired", namesakesInHistory)
	u.run("an hourly rule does not flap in the history", hourlyHistory)
	u.run("hosts are counted, and listed worst first", tableOfHosts)
	u.run("the token stays only by choice", stayingSignedIn)
}

func alertHistory(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/alerts?view=history")
	u.see("No alert fired in this range.")
	var lines strings.Builder
	now := time.Now()
	// Without a stale marker, an alert lasts for 5 minutes after its last sample.
	f := func(labels string, minutesAgo, minutes int) {
		for i := range minutes - 4 {
			at := now.Add(time.Duration(i-minutesAgo) * time.Minute).UnixNano()
			fmt.Fprintf(&lines, "ALERTS,alertname=Hot,%s value=1 %d\nheat,room=a value=35 %[2]d\n", labels, at)
		}
	}
	f("alertstate=firing,room=a", 600, 20)
	f("alertstate=firing,room=a", 300, 10)
	f("alertstate=firing,room=b", 1500, 180)
	f("alertstate=pending,room=c", 100, 30)
	u.ruleRequest(http.MethodPost, "/write", lines.String())
	u.callAPI("PUT", "/rules/heat", "{groups: [{name: a, rules: [{alert: Hot, expr: heat > 30}]}]}")
	u.awaitResponse("/api/v1/rules", "Hot")
	u.click("1d")
	u.see("3 alerts fired", "2 × firing, 30 min", "1 × firing, 2 h")
	u.script(openHistoryRows)
	u.see("firing for 20 min", "firing for 10 min", "Since before")
	u.click("Hot")
	u.see("room=a", "Fires when it is above 30")
	u.click("Explore it")
	u.awaitChart(legendPeaks, "a: 35")
}

func tableOfHosts(t *testing.T, u *user) {
	t.Helper()
	u.callAPI("POST", "/write", "system_memory_usage_bytes value=1")
	u.callAPI("PUT", "/rules/"+hostalerts.Name, hostalerts.Rules)
	u.awaitResponse("/api/v1/rules", "HostDown")
	for _, page := range []string{"#/alerts", "#/", "#/alerts?view=rules&find=host"} {
		u.visit(page)
		u.see("Host alerts watch no host")
		u.await("!document.querySelector(':is([aria-label=Alerts], .view) .state.good')")
	}

	var lines strings.Builder
	fmt.Fprintln(&lines, "node_uname_info,instance=pushed value=1", time.Now().Add(-10*time.Minute).UnixNano())
	for age := range 3 {
		at := time.Now().Add(-time.Duration(age) * time.Minute).UnixNano()
		fmt.Fprintln(&lines, "up,job=node,instance=dead value=0", at)
		fmt.Fprintln(&lines, "up,job=web,instance=shop value=0", at)
		for i := range 499 {
			busy, free := 10+map[int]int{7: 85}[i], 800-map[int]int{300: 685}[i]
			for series, value := range map[string]int{
				"up": 1, "node_uname_info": 1, "node_memory_MemTotal_bytes": 100, "node_memory_MemAvailable_bytes": 70,
				"node_cpu_seconds_total,mode=user":            busy * (9 - age),
				"node_cpu_seconds_total,mode=idle":            (100 - busy) * (9 - age),
				"node_filesystem_size_bytes,mountpoint=/":     1000,
				"node_filesystem_avail_bytes,mountpoint=/":    600,
				"node_filesystem_size_bytes,mountpoint=/var":  1000,
				"node_filesystem_free_bytes,mountpoint=/var":  free,
				"node_filesystem_avail_bytes,mountpoint=/var": free - 100,
			} {
				fmt.Fprintf(&lines, "%s,job=node,instance=h%d value=%d %d\n", series, i, value, at)
			}
		}
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
	const rows = "[...document.querySelectorAll('.hosts tbody tr')].map((r) => r.innerText.replace(/\\s+/g, ''))"
	const busiest = "h7up95%30%/40%"
	u.visit("#/")
	u.see("499 of 501 up", "Host alerts watch 500 hosts")
	u.wantText(rows, "deaddown–––,pushednodata–––,h300up10%30%/var99%,"+busiest+",h0up10%30%/40%")
	u.click("Show more hosts")
	u.wantText(rows+".length", "105")
	u.click("h7")
	u.awaitPanels(rows+".join()", busiest)
}

func stayingSignedIn(t *testing.T, u *user) {
	t.Helper()
	const stored = "[sessionStorage, localStorage].map((s) => s.getItem('raftmetrics-token')).join()"
	u.useToken(node.Token)
	u.wantText(stored, node.Token+",")
	u.click("Enter another token")
	u.write("dialog [type=password]", node.Token)
	u.script("document.querySelector('[name=stay]').click()")
	u.click("Use it")
	u.visit("")
	u.wantText(stored, ","+node.Token)
	u.click("Enter another token")
	u.click("Sign out")
	u.await(stored + " === ','")
}
