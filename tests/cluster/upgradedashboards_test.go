package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestUpgradeKeepsImportedDashboards rolls a node back, tries the edits of that release's console, and upgrades again.
func TestUpgradeKeepsImportedDashboards(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	t.Parallel()
	data := t.TempDir()
	var c *node.Client
	with := func(binary string, use func()) {
		p, err := node.Start(t.Context(), binary, data)
		must(t, err)
		defer p.Kill()
		c = node.NewClient(p.URL, 1)
		defer c.Close()
		use()
	}
	do := func(status int, method, path, body string) string {
		t.Helper()
		response, err := c.Do(t.Context(), method, path, body)
		if err != nil || response.Status != status {
			t.Fatalf("%s %s %s: %d %s %v, want %d", method, path, body, response.Status, response.Body, err, status)
		}
		return response.Body
	}

	with(*releaseFlag, func() { do(http.StatusOK, http.MethodPut, "/dashboards/released", `{"charts":[]}`) })
	var want string
	with(nodetest.Binary(), func() {
		do(http.StatusOK, http.MethodPost, "/dashboards?name=imported",
			`{"panels":[{"type":"row","title":"Row"},{"type":"gauge","targets":[{"expr":"up"}]}]}`)
		want = do(http.StatusOK, http.MethodGet, "/dashboards", "")
	})
	with(*releaseFlag, func() {
		got := do(http.StatusOK, http.MethodGet, "/dashboards", "")
		if got == want {
			return // this release has all of its settings
		}
		if !strings.Contains(got, "needs a newer release") {
			t.Fatalf("the release lists %s, want a notice", got)
		}
		got = do(http.StatusBadRequest, http.MethodPut, "/dashboards/released", `{"version":2,"charts":[]}`)
		if !strings.Contains(got, "invalid_json") {
			t.Errorf("a newer console's save gets %s, want the code that it explains", got)
		}
		var seen struct {
			Revision int
			Charts   []json.RawMessage
		}
		must(t, json.Unmarshal([]byte(do(http.StatusOK, http.MethodGet, "/dashboards/imported", "")), &seen))
		for _, kept := range seen.Charts {
			do(http.StatusBadRequest, http.MethodPut, "/dashboards/imported",
				fmt.Sprintf(`{"revision":%d,"charts":[%s,{"title":"","questions":"metric=up"}]}`, seen.Revision, kept))
		}
	})
	with(nodetest.Binary(), func() {
		if got := do(http.StatusOK, http.MethodGet, "/dashboards", ""); got != want {
			t.Errorf("after the rollback: %s, want %s", got, want)
		}
	})
}
