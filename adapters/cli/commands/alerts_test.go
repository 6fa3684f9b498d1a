package commands

import (
	"strings"
	"testing"
)

func TestAlerts(t *testing.T) {
	const request, routed = "GET /api/v1/alerts", "GET /api/v2/alerts/groups"
	f := &fake{t: t, results: map[string]string{request: `{"status":"success","data":{"alerts":[]}}`, routed: `[]`}}
	f.expect("alerts", 0, f.results[request], request, routed)
	const pending = `{"labels":{"alertname":"Slow","host":"b","az":"x"},"annotations":{},"state":"pending","activeAt":"2026-01-02T03:04:05.5Z","value":"1.5e+00"}`
	f.results[request] = `{"status":"success","data":{"alerts":[` + pending + `]}}`
	f.expect(
		"alerts -o table",
		0,
		`STATE    ALERT  LABELS       ACTIVE SINCE         VALUE  SUMMARY  SUPPRESSED  NOTIFIED
pending  Slow   az=x host=b  2026-01-02 03:04:05    1.5`,
		request,
		routed,
	)
	f.expect("alerts -o csv", 0,
		"state,alert,labels,active_since,value,summary,suppressed,notified\npending,Slow,az=x "+
			"host=b,2026-01-02T03:04:05.5Z,1.5,,,", request, routed)

	const firing = `{"labels":{"alertname":"High"},"annotations":{"summary":"too high ` +
		`\u001b[2J"},"state":"firing","activeAt":"2026-01-02T04:00:00Z","value":"+Inf"}`
	f.results[request] = `{"status":"success","data":{"alerts":[` + pending + "," + firing + `]}}`
	f.expect("alerts", 3, "1 alert fires", request, routed)
	if _, out, _ := f.run("alerts", "-o", "table"); !strings.Contains(out, "\nfiring   High") ||
		strings.Index(out, "High") > strings.Index(out, "Slow") || strings.Contains(out, "\x1b") {
		t.Errorf("the firing alert is not the first, or its text reaches the terminal: %q", out)
	}
	f.results[request] = `{"status":"success","data":{"alerts":[]},"warnings":["what node c evaluates is missing: ` +
		`it does not answer"]}`
	f.expect("alerts", 1, "what node c evaluates is missing", request, routed)
	f.expect("alerts", 1, "some nodes did not respond", request, routed)
	f.results[request] = `403 {"status":"error","errorType":"forbidden","error":"this request is about all ` +
		`series","code":"missing_scope"}`
	f.expect("alerts", 1, "this request is about all series", request)
}

func TestSuppressedAndPostedAlerts(t *testing.T) {
	const ofRules, routed = "GET /api/v1/alerts", "GET /api/v2/alerts/groups"
	const high = `"alerts":[{"labels":{"alertname":"High","site":"a"},"status":"firing"}]`
	f := &fake{t: t, results: map[string]string{
		ofRules: `{"status":"success","data":{"alerts":[` +
			`{"labels":{"alertname":"High"},"annotations":{},"state":"firing","activeAt":"2026-01-02T04:00:00Z","value":"2"}]}}`,
		routed: `[{"alerts":[` +
			`{"labels":{"alertname":"High","site":"a"},"ruleLabels":{"alertname":"High"},` +
			`"status":{"inhibitedBy":["1"]}},` +
			`{"labels":{"alertname":"Backup"},"startsAt":"2026-01-02T05:00:00Z","status":{"silencedBy":["id"]}}]}]`,
		"GET /alerts/notifications": `{"notifications":[` +
			`{"time":"2026-01-02T04:03:00Z","receiver":"pager","result":"failed",` + high + `},` +
			`{"time":"2026-01-02T04:02:00Z","receiver":"pager","result":"delivered",` + high + `},` +
			`{"time":"2026-01-02T04:01:00Z","receiver":"chat","result":"delivered",` + high + `},` +
			`{"time":"2026-01-02T03:00:00Z","receiver":"of an earlier firing","result":"delivered",` + high + `}]}`,
	}}
	code, out, _ := f.run("alerts", "-o", "csv")
	const want = "firing,High,,2026-01-02T04:00:00Z,2,,inhibited,\"chat: delivered, pager: failed\"\n" +
		"firing,Backup,,2026-01-02T05:00:00Z,,,silenced,\n"
	if code != 3 || !strings.HasSuffix(out, want) {
		t.Errorf("exit code %d and\n%s, want 3 and\n%s", code, out, want)
	}
	if _, out, _ := f.run("alerts", "-o", "json"); !strings.Contains(out, `"value":"2","suppressed":["inhibited"]`) {
		t.Errorf("the JSON does not say that the alert is inhibited: %s", out)
	}
	f.results[routed] = `422 "no quorum"`
	f.expect("alerts", 3, "posted alerts are not shown", ofRules, routed)
}

// TestMutedAlerts has an alert with two routes, which notifies unless a time interval mutes both.
func TestMutedAlerts(t *testing.T) {
	const alert = `{"alerts":[{"labels":{"alertname":"High"},"startsAt":"2026-01-02T05:00:00Z","status":`
	const muted, active = alert + `{"mutedBy":["nights"]}}]}`, alert + `{"mutedBy":[]}}]}`
	for groups, want := range map[string]string{
		muted: "muted", muted + "," + muted: "muted", muted + "," + active: "", active + "," + muted: "",
	} {
		f := &fake{t: t, results: map[string]string{
			"GET /api/v1/alerts":        `{"status":"success","data":{"alerts":[]}}`,
			"GET /api/v2/alerts/groups": "[" + groups + "]",
			"GET /alerts/notifications": `{"notifications":[]}`,
		}}
		_, out, _ := f.run("alerts", "-o", "csv")
		if _, rows, _ := strings.Cut(out, "\n"); rows != "firing,High,,2026-01-02T05:00:00Z,,,"+want+",\n" {
			t.Errorf("the groups %s give\n%s, want one alert that is suppressed as %q", groups, out, want)
		}
	}
}

func TestTargets(t *testing.T) {
	const request = "GET /api/v1/targets"
	const up = `{"scrapePool":"web","labels":{"instance":"web:80"},"scrapeUrl":"http://web:80/metrics","lastError":"","lastScrape":"2026-01-02T03:04:05Z","lastScrapeDuration":0.25,"health":"up","node":"a"}`
	const down = `{"scrapePool":"db","labels":{},"scrapeUrl":"http://db/metrics","lastError":"connection ` +
		`refused","lastScrape":"2026-01-02T03:04:05Z","lastScrapeDuration":1,"health":"down","healthSince":"2026-01-01T00:00:00Z","node":"b"}`
	f := &fake{t: t, results: map[string]string{request: `{"data":{"activeTargets":[` + up + `]}}`}}
	f.expect("targets -o csv", 0,
		"health,job,instance,since,last_scrape,took,node,error\nup,web,web:80,,2026-01-02T03:04:05Z,250,a,", request)
	f.results[request] = `{"data":{"activeTargets":[` + up + "," + down + `]}}`
	f.expect("targets", 3, "1 target is down", request)
	if _, out, _ := f.run("targets", "-o", "table"); !strings.Contains(out,
		`HEALTH  JOB  INSTANCE           SINCE                LAST SCRAPE          TOOK   NODE  ERROR
down    db   http://db/metrics  2026-01-01 00:00:00  2026-01-02 03:04:05  1s     b     connection refused
up      web  web:80             -                    2026-01-02 03:04:05  250ms  a`) {
		t.Errorf("the table is\n%s", out)
	}
	f.results[request] = `{"data":{"activeTargets":[]},"warnings":["what node c scrapes is missing: ` +
		`it does not answer"]}`
	f.expect("targets", 1, "some nodes did not respond", request)
	f.results[request] = `{"data":{"activeTargets":[` + up + `],"takenOverNodes":["c"]}}`
	if code, _, errs := f.run("targets"); code != 0 || !strings.Contains(errs, "c is down; the other nodes scrape") {
		t.Errorf("after a failover: exit code %d, %q; want 0 and the node's name", code, errs)
	}
}

func TestTestAlert(t *testing.T) {
	const request = "POST /alerts/test"
	f := &fake{t: t, results: map[string]string{
		request: `{"receivers":[{"receiver":"the webhook","accepted":true,"error":null}]}`,
	}}
	f.expect("alerts test -o csv", 0, "receiver,answer\nthe webhook,took the alert", request)
	f.expect("alerts test -o table", 0, "RECEIVER     ANSWER\nthe webhook  delivered", request)
	f.results[request] = `{"receivers":[{"receiver":"the webhook","accepted":false,"error":"it responded with 404"}]}`
	f.expect("alerts test -o csv", 1, "a real alert would not reach every receiver", request)
}

func TestAlertHistory(t *testing.T) {
	const silence = `{"matchers":[{"name":"alertname","value":"Hi.*","isRegex":true,"isEqual":true}],` +
		`"createdBy":"Kim","token":"oncall","comment":"known",`
	f := &fake{t: t, results: map[string]string{
		"GET /alerts/notifications": `{"truncated":true,"notifications":[{"time":"2026-01-02T04:03:00Z",` +
			`"receiver":"pager","integration":"email[0]","result":"failed","cause":"no route","attempts":4,` +
			`"alerts":[{"labels":{"alertname":"High","site":"a"},"status":"firing"}],"unlisted_alerts":2}]}`,
		"GET /api/v2/silences": `[` +
			silence + `"startsAt":"2026-01-02T04:00:00.000Z","endsAt":"2026-01-02T05:00:00.000Z"},` +
			silence + `"startsAt":"2026-01-02T06:00:00.000Z","endsAt":"2026-01-02T06:00:00.000Z"},` + // cancelled
			silence + `"startsAt":"2026-01-01T04:00:00.000Z","endsAt":"2026-01-01T05:00:00.000Z"}]`,
	}}
	code, out, errs := f.run("alerts", "--from", "2026-01-02", "-o", "csv")
	const want = `time,event,who,alerts,details
2026-01-02T04:00:00Z,silenced,Kim (token oncall),alertname=~Hi.*,until 2026-01-02 05:00:00: known
2026-01-02T04:03:00Z,failed,pager/email[0],"firing High site=a, 2 more",no route (4 attempts)
`
	if code != 0 || out != want || !strings.Contains(errs, "earlier notifications are missing") {
		t.Errorf("exit code %d and\n%s%s, want 0, a warning and\n%s", code, out, errs, want)
	}
}
