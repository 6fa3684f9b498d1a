package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
)

const webDashboard = `{"title": "Web", "time": {"from": "now-6h", "to": "now"},
  "templating": {"list": [
    {"name": "host", "type": "query", "query": "label_values(web_info, host)", "includeAll": true},
    {"name": "part", "type": "query", "query": "label_values(web_info, host)", "includeAll": true, "regex": "/(w.*)/"}
  ]},
  "panels": [
    {"type": "timeseries", "title": "Traffic", "fieldConfig": {"defaults": {"unit": "Mbits"}},
      "targets": [{"expr": "sum by (host) (rate(out_total{host=~'$host'}[2m]))"}]},
    {"type": "timeseries", "title": "Peaks", "targets": [{"expr": "reply{host=~'$host'}"}]},
    {"type": "timeseries", "title": "Orders",
      "targets": [{"expr": "sum by (host) (count_over_time(sold{host=~'$host'}[5m]))"}]},
    {"type": "stat", "title": "Volume",
      "targets": [{"expr": "sum(increase(out_total{host=~'$part'}[$__range]))", "instant": true}]}
  ]}`

func importedPanelRules(t *testing.T, u *user) {
	t.Helper()
	now := time.Now().Truncate(time.Second)
	u.writeCounter("web_info,host=web-1", now, 7200, 0, 30)
	u.writeCounter("out_total,host=web-1", now, 7200, 0, 30)
	u.ruleRequest(http.MethodPost, "/dashboards", webDashboard)
	ruleOf := func(panel, threshold, number string) string {
		t.Helper()
		u.visit("#/dashboards?name=Web")
		u.await("document.querySelector('.panel:not(.outdated) h2 a[href]') !== null")
		u.click(panel)
		u.click("Alert on this")
		u.write("[name=threshold]", threshold)
		u.see("The rule compares with " + number + ".")
		expression, err := browser.Evaluate[string](u.page, "document.querySelector('.threshold code').textContent")
		u.must(err)
		return expression
	}

	u.wantFiring(ruleOf("Volume", "7k", "7000"), now, true)
	u.see("For All of $part, the expression lists today's values.")

	u.writeCounter("reply,host=web-1", now, 300, 0, 1)
	u.ruleRequest(http.MethodPost, "/write", fmt.Sprint("reply,host=web-1 value=900 ", now.UnixNano()-1500e6))
	u.wantFiring(ruleOf("Peaks", "500", "500"), now, true)
	u.writeCounter("sold,host=web-1", now, 3000, 900, 10)
	u.wantFiring(ruleOf("Orders", "-1", "-1"), now, true) // the total is 0

	expression := ruleOf("Traffic", "500 kb/s", "0.5")
	for _, later := range []string{"web_info,host=web-2", "out_total,host=web-2", "out_total,host=db"} {
		u.writeCounter(later, now, 300, 0, 30)
	}
	if got := u.queryAt(expression, now); !strings.Contains(got, `"web-2"`) || strings.Contains(got, `"db"`) {
		t.Errorf("%s gives %s, want the new web server, and no other host", expression, got)
	}
	u.write("[name=for]", "5m")
	u.write("[name=name]", "Traffic")
	u.see("It waits 1 min for samples that arrive late.")
	u.click("Cancel")
}
