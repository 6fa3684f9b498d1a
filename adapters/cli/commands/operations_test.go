package commands

import (
	"fmt"
	"strings"
	"testing"
)

func TestUpgradeNeedsConfirmation(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /cluster": `{"format_level":6}`, "POST /cluster/upgrade": `{"format_level":7}`,
	}}
	f.expect("upgrade", 2, "no way back", "GET /cluster")
	f.expect("upgrade --yes", 0, "the format level is 7", "GET /cluster", "POST /cluster/upgrade")
}

func TestRemovalWarnsOfTheLastBackups(t *testing.T) {
	f := func(departing, other, want bool) {
		t.Helper()
		server := &fake{t: t, results: map[string]string{
			"DELETE /cluster/nodes/a": "204 ",
			"GET /cluster": fmt.Sprintf(`{"nodes":[{"id":"a","state":"silent","makes_backups":%v},
				{"id":"b","state":"alive","makes_backups":%v}]}`, departing, other),
		}}
		if code, _, notes := server.run("node", "rm", "a"); code != 0 || strings.Contains(notes, "BACKUP_DIR") != want {
			t.Errorf("exit code %d: %s, want a warning: %v", code, notes, want)
		}
	}
	f(true, false, true)
	f(true, true, false)
	f(false, true, false)
	f(false, false, false)
}

func TestStatusNeedsAReportOfEachPeer(t *testing.T) {
	t.Parallel()
	f := func(peer string, want int) {
		t.Helper()
		server := &fake{t: t, results: map[string]string{
			"GET /health":  `{"status":"healthy","node_id":"a"}`,
			"GET /cluster": `{"nodes":[{"id":"a","state":"alive"},{"id":"b",` + peer + `}]}`,
		}}
		if code, _, notes := server.run("status"); code != want {
			t.Errorf("exit code %d, want %d: %s", code, want, notes)
		}
	}
	f(`"state":"alive","version":"v1"`, 0)
	f(`"state":"silent","version":"v1"`, 1)
	f(`"state":"alive"`, 1)
}

func TestListsHaveBothNames(t *testing.T) {
	f := &fake{t: t, results: map[string]string{}}
	for _, path := range []string{
		"/series", "/cluster", "/rules", "/queries", "/api/v1/targets", "/api/v1/alerts",
		"/api/v2/alerts/groups",
	} {
		f.results["GET "+path] = `403 {}`
	}
	for _, group := range []string{"", "node", "rules", "queries", "targets", "alerts"} {
		for _, name := range []string{"ls", "list"} {
			if _, _, notes := f.run(strings.Fields(group + " " + name)...); len(f.requests) == 0 {
				t.Errorf("%s %s has sent no request: %s", group, name, notes)
			}
		}
	}
}
