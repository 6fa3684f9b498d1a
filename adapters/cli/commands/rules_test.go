package commands

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/hostalerts"
)

func TestRules(t *testing.T) {
	good, bad := filepath.Join(t.TempDir(), "good.yml"), filepath.Join(t.TempDir(), "bad.yml")
	for path, text := range map[string]string{good: "groups: []", bad: "wrong"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const one = `{"name":"a/b","groups":[{"name":"g","interval":15,"rules":2}]}`
	f := &fake{t: t, results: map[string]string{
		"GET /rules": `{"files":[` + one + `]}`, "PUT /rules/a%2Fb": one, "GET /rules/a%2Fb": "groups: []",
		"DELETE /rules/a%2Fb": "204 ",
	}}
	f.expect("rules check "+good, 0, good+": 3 rules in 1 group")
	f.expect("rules check "+good+" "+bad, 1, bad+": line 1 is wrong")
	f.expect("rules set a/b "+bad, 1, bad+": line 1 is wrong")
	f.expect("rules set a/b "+good, 0, "stored the rule file a/b: 1 group", "PUT /rules/a%2Fb groups: []")
	f.expect("rules show -o csv", 0, "file,group,every,rules\na/b,g,15s,2", "GET /rules")
	f.expect("rules show a/b", 0, "groups: []", "GET /rules/a%2Fb")
	f.results["POST /rules/a%2Fb/evaluate"] = `{"samples":5,"complete":true}`
	f.expect("rules set a/b "+good+" --history 30d", 0, "stored the rule file a/b: 1 group\nbackfilled 5 samples",
		"PUT /rules/a%2Fb groups: []", "POST /rules/a%2Fb/evaluate?from=-30d&timeout=5s")
	f.results["POST /rules/a%2Fb/evaluate"] = `409 {"error":{"code":"samples_of_others","message":"others","samples":7}}`
	f.expect("rules set a/b "+good+" --history 30d", 2, "--yes: is missing", "PUT /rules/a%2Fb groups: []",
		"POST /rules/a%2Fb/evaluate?from=-30d&timeout=5s")
	f.results["POST /rules/a%2Fb/evaluate"] = `{"complete":true,"leftover":[
		{"record":"mv:h","tags":{"c":"it's"},"samples":1,"from":"A","to":"B"},
		{"record":"mv:h","tags":{"c":"it's"},"samples":2,"from":"C","to":"D"}]}`
	const removal = `raftmetrics rm 'mv:h' --tag 'c=it'\''s' --from A --to D  # 3 results`
	code, _, stderr := f.run("rules", "set", "a/b", good, "--history=1d")
	if code != 0 || !strings.Contains(stderr, removal) {
		t.Errorf("exit code %d\n%swant %s", code, stderr, removal)
	}
	f.results["POST /rules/a%2Fb/evaluate"] = `{"complete":true,"skipped":3,"kept":2}`
	_, _, stderr = f.run("rules", "set", "a/b", good, "--history=1d")
	if !strings.Contains(stderr, "skipped 3 periods") || !strings.Contains(stderr, "kept 2 results") {
		t.Errorf("%s\nwant the numbers of skipped and kept results", stderr)
	}
	f.results["POST /rules/a%2Fb/evaluate"] = `504 {"error":{"code":"timeout","message":"too slow"}}`
	const evaluate = "POST /rules/a%2Fb/evaluate?from=-1d&timeout="
	f.expect("rules set a/b "+good+" --history 1d", 1, "too slow", "PUT /rules/a%2Fb groups: []",
		evaluate+"5s", evaluate+"1m", evaluate+"15m")
	f.expect("rules rm a/b", 0, "removed a/b; its recorded samples are kept", "DELETE /rules/a%2Fb")
}

func TestAddHostAlerts(t *testing.T) {
	const get, put = "GET /rules/host-alerts", "PUT /rules/host-alerts"
	upload := put + " " + strings.TrimSpace(hostalerts.Rules)
	f := &fake{
		t:       t,
		results: map[string]string{get: `404 {"error":{"code":"not_found","message":"none"}}`, put: `{"groups":[]}`},
	}
	count := "GET /api/v1/query?query=" + url.QueryEscape(hostalerts.Watched)
	const stored = "stored the rule file host-alerts; `raftmetrics alerts test` shows who gets the alerts"
	for hosts, want := range map[string]string{"": "no host until", "{},{}": "2 hosts"} {
		f.results["GET /api/v1/query"] = `{"data":{"result":[` + hosts + `]}}`
		if _, _, errs := f.run("rules", "add-host-alerts"); !strings.Contains(errs, "node_exporter, and watch "+want) {
			t.Errorf("%q, want %s", errs, want)
		}
	}
	f.expect("rules add-host-alerts", 0, stored, get, upload, count)
	f.results[get] = hostalerts.Rules
	f.expect("rules add-host-alerts", 0, "the rule file host-alerts already has these alerts", get, count)
	f.results[get] = strings.Replace(hostalerts.Rules, "0.9", "0.8", 1)
	f.expect("rules add-host-alerts", 0, "kept the rule file host-alerts, which was edited or is from another "+
		"version; --replace overwrites it", get, count)
	f.expect("rules add-host-alerts --replace", 0, stored, get, upload, count)
	f.results[get] = `403 {"error":{"code":"missing_scope","message":"not allowed"}}`
	f.expect("rules add-host-alerts", 1, "not allowed", get)
}
