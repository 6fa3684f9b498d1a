package console

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

func releasedRules(t *testing.T, u *user) {
	t.Helper()
	text, err := os.ReadFile("testdata/released-rules.yml")
	u.must(err)
	u.ruleRequest(http.MethodPut, "/rules/console", string(text))
	if status := u.awaitResponse(
		"/api/v1/rules?file[]=api/console",
		`"health":"ok"`,
	); strings.Contains(
		status,
		`"err"`,
	) {
		t.Errorf("a rule fails: %s", status)
	}
	for name, want := range map[string]struct{ expr, condition string }{
		"Gauge":         {"fill_ratio", "> 80 %"},
		"SlowGauge":     {"last_over_time(tank[90m])", "< 5"},
		"Events":        {"avg_over_time(took_ms[5s])", "> 1000 ms"},
		"LastingEvents": {"avg_over_time(took_ms[5s])", "> 1000 ms"},
		"Zero":          {"sum by (host) (count_over_time(took_ms[5m]))", "< 5"},
		"Quotient":      {"fill_ratio/fill_ratio", "> 0.8"},
		"Unmarked":      {"max_over_time((tank)[2m:15s]) > 7", "> 7"},
		"Slowing":       {"min_over_time((sum(rate(jobs_total[1m])))[2m:15s]) < 7", "< 7/s"},
		"Window":        {"max by (host) (max_over_time(tank[15s])) > 7", "> 7"},
		"EachSample":    {"link", "> 800 Mb/s"},
		"Average":       {"sum by (host) (sum_over_time(mem[10s])) / sum by (host) (count_over_time(mem[10s]))", "> 90"},
	} {
		u.visit("#/alerts?view=rules&file=api/console&group=default&rule=" + name)
		u.await(fmt.Sprintf("%s === %q", fieldValues("expr"), want.expr))
		u.visit("#/alerts?view=rules&find=" + name)
		u.saveUnchanged(name, want.condition)
	}
	u.visit("#/alerts?view=rules&find=outdated")
	u.see("6 outdated")
	for _, update := range [][2]string{
		{"Events", "max without () (max_over_time(took_ms[2m]) or took_ms) > 1000"},
		{"LastingEvents", "[5m:1s] offset 1m) > 1000"},
		{"Zero", "took_ms[5m] offset 1m)) or 0"},
		{"Slowing", "[2m:15s] offset 1m) < 7"},
		{"Window", "max_over_time((max by (host) (max_over_time(tank[15s])))[2m:5s]) > 7"},
		{"Average", "[10s:10s] offset 1m) > 90"},
	} {
		u.updateRule(update[0], update[1])
	}
	u.await("!document.body.innerText.includes('outdated')")
	u.ruleRequest(http.MethodDelete, "/rules/console", "")
}

// updateRule updates the first outdated rule of the list.
func (u *user) updateRule(name, part string) {
	u.t.Helper()
	u.click("Update")
	u.see("Update "+name+"?", part)
	u.click("Save the new expression")
	u.await(fmt.Sprintf(`document.querySelector('dialog, [name=update][value$="=%s"]') === null`, name))
	if text := u.ruleRequest(http.MethodGet, "/rules/console", ""); !strings.Contains(text, part) {
		u.t.Errorf("no %q in\n%s", part, text)
	}
}

func updateKeepsAlerts(t *testing.T, u *user) {
	t.Helper()
	u.writeCounter("climb", time.Now(), 300, -120, 5)
	u.ruleRequest(http.MethodPut, "/rules/console", `groups: [{name: default, interval: 1s, rules: [{alert: Climb,
  expr: "max(max_over_time(climb[5s])) > 9 # chart of series, unit number, step 5s", for: 1s}]}]`)
	const status = "/api/v1/rules?rule_name[]=Climb"
	since := regexp.MustCompile(`"activeAt":"[^"]+"`).FindString(u.awaitResponse(status, `"firing"`))
	u.visit("#/alerts?view=rules&find=Climb")
	u.updateRule("Climb", "offset 1m")
	u.awaitResponse(status, "offset 1m")
	if after := u.awaitResponse(status, `"health":"ok"`); since == "" || !strings.Contains(after, since) {
		t.Errorf("the alert had %s, and now is %s", since, after)
	}
	u.ruleRequest(http.MethodDelete, "/rules/console", "")
}
