package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// TestCustomersConsole shares a dashboard with a customer about whom an alert fires, and who lacks a metric.
func TestCustomersConsole(t *testing.T) {
	p := serveWithTokens(t, `acme read{customer="acme"} token-of-acme
team read,alerts{customer="acme"} token-of-team`)
	u := open(t, p.URL)
	u.expected = append(u.expected, "status of 403", "status of 404")
	at := time.Now().Add(-time.Minute).UnixNano()
	loadLines(t, p, fmt.Sprintf("calls,customer=acme value=7 %d\nexports,customer=other value=3 %d", at, at))
	u.callAPI(http.MethodPut, "/rules/r", `{groups: [{name: a, interval: 1s, rules: [{alert: Abuse, expr: calls}]}]}`)
	u.callAPI(http.MethodPut, "/dashboards/usage", `{"shared_with":["acme"],"markers":"ALERTS","charts":[
		{"title":"Calls","questions":"metric=calls&agg=sum&span=1h&view=stat"},
		{"title":"Exports","questions":"metric=exports&agg=sum&span=1h"},
		{"title":"Rows","questions":"mode=sql&sql=FROM+exports&view=table"}]}`)
	u.awaitResponse("/api/v2/alerts", "Abuse")
	const tabs = "[...document.querySelectorAll('#pages a')].map((a) => a.textContent).join()"

	u.visit("#/")
	u.useToken("token-of-acme")
	u.see("Shared with you")
	u.wantText(tabs, "Dashboards,Explore,Metrics")
	u.click("usage")
	u.awaitPanels(panelStats, "7")
	u.awaitPanels("[...document.querySelectorAll('.panel .notes')].map((n) => n.innerText).join()", ",No data,No data")
	u.see("Markers of alerts are not shown")
	u.wantText("document.querySelector('main .problem, #health:not([hidden])')", "null")
	u.visit("#/alerts")
	u.see("needs the scope alerts")

	u.useToken("token-of-team")
	u.see("Abuse", "1 firing")
	u.wantText(tabs, "Dashboards,Explore,Metrics,Alerts,Overview")
}

// TestFailedDeliveryAndCancelledSilence has a receiver that rejects notifications, and a silence that never began.
func TestFailedDeliveryAndCancelledSilence(t *testing.T) {
	broken := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(broken.Close)
	u := open(t, serve(t, "ALERT_WEBHOOK_URL="+broken.URL).URL)
	u.callAPI(http.MethodPut, "/rules/r", `{groups: [{name: a, interval: 1s, rules: [
		{alert: A, expr: vector(1)}, {alert: B, expr: vector(1)}, {alert: C, expr: vector(1)}]}]}`)
	u.callAPI(http.MethodPost, "/api/v2/silences", fmt.Sprintf(
		`{"matchers":[{"name":"alertname","value":"A"}],"startsAt":%q,"endsAt":%q,`+
			`"createdBy":"ops","comment":"planned"}`,
		time.Now().Add(time.Hour).Format(time.RFC3339), time.Now().Add(2*time.Hour).Format(time.RFC3339)))
	u.awaitResponse("/alerts/notifications", "failed")
	u.visit("#/alerts")
	u.await("document.querySelector('details.alert:not([open])')?.innerText.includes('delivery to the webhook failed')")
	u.click("Silences")
	u.click("Expire")
	u.see("before it began")
	u.click("History")
	u.see("Notifications and silences")
	u.wantText("document.querySelector('.told').innerText.includes('silenced')", "false")
}
