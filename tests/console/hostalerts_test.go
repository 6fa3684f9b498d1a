package console

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/hostalerts"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestHostAlertsInOneStep(t *testing.T) {
	tier.Long(t)
	const path = "/rules/" + hostalerts.Name
	u := open(t, serve(t).URL)
	wantStored := func(want string) {
		t.Helper()
		if got := u.callAPI("GET", path, ""); strings.TrimSpace(got) != strings.TrimSpace(want) {
			t.Fatalf("the cluster has\n%s\nwant\n%s", got, want)
		}
	}
	u.visit("#/alerts")
	u.see("No alerting rules", "Alerts notify nobody")
	u.click("Add host alerts")
	u.see("HostDown", "HostCPUHigh", "HostMemoryHigh", "HostDiskFull", "HostDiskFilling", "Alerts notify nobody")
	wantStored(hostalerts.Rules)

	u.click("Add host alerts")
	u.see("already there")
	u.click("Close")

	edited := strings.Replace(hostalerts.Rules, "0.9", "0.8", 1)
	u.callAPI("PUT", path, edited)
	u.click("Add host alerts")
	u.see("discards all changes")
	wantStored(edited)
	u.click("Replace")
	u.await("!document.querySelector('dialog[open]')")
	wantStored(hostalerts.Rules)
}

func TestGreenNeedsARuleAndAReceiver(t *testing.T) {
	tier.Long(t)
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhook.Close)
	routing := func(routes string) string {
		path := filepath.Join(t.TempDir(), "alertmanager.yml")
		text := "route: {receiver: void, routes: [" + routes + "]}\n" +
			"receivers: [{name: void}, {name: chat, webhook_configs: [{url: '" + webhook.URL + "'}]}]"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return "ALERTMANAGER_CONFIG=" + path
	}
	f := func(name, kind, text string, environment ...string) {
		t.Run(name, func(t *testing.T) {
			u := open(t, serve(t, environment...).URL)
			u.hurryTimers()
			u.callAPI("POST", "/write", "heat value=1")
			check := func(rule, kind, text string) {
				u.callAPI("PUT", "/rules/a", "{groups: [{name: a, interval: 1s, rules: ["+rule+"]}]}")
				for _, page := range []string{"#/alerts", "#/"} {
					u.visit(page)
					u.await("document.querySelector('main :not(.cluster-line) > .state." + kind + "')" +
						"?.textContent.includes('" + text + "')")
				}
			}
			check("{record: copy, expr: heat}", "poor", "No alerting rules")
			check("{alert: Hot, expr: heat > 30}", kind, text)
		})
	}
	f("no receiver", "poor", "nobody would be notified")
	f("only empty receivers", "poor", "nobody would be notified", routing(""))
	f("trial", "poor", "nobody would be notified", "ALERT_WEBHOOK_URL="+webhook.URL, "ALERT_TRIAL=true")
	f("a route", "good", "firing", routing("{matchers: [severity=critical], receiver: chat}"))
}
