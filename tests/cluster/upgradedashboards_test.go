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

// rollbackNode is one data directory, on which this version and the last release take turns.
type rollbackNode struct {
	t      *testing.T
	data   string
	client *node.Client
}

func newRollbackNode(t *testing.T) *rollbackNode {
	t.Helper()
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	return &rollbackNode{t: t, data: t.TempDir()}
}

func (n *rollbackNode) with(binary string, use func()) {
	p, err := node.Start(n.t.Context(), binary, n.data)
	must(n.t, err)
	defer p.Kill()
	n.client = node.NewClient(p.URL, 1)
	defer n.client.Close()
	use()
}

func (n *rollbackNode) do(status int, method, path, body string) string {
	n.t.Helper()
	response, err := n.client.Do(n.t.Context(), method, path, body)
	if err != nil || response.Status != status {
		n.t.Fatalf("%s %s %s: %d %s %v, want %d", method, path, body, response.Status, response.Body, err, status)
	}
	return response.Body
}

// TestUpgradeKeepsComparisons reads a dashboard from this version and writes it to the release, as happens behind a
// load balancer.
func TestUpgradeKeepsComparisons(t *testing.T) {
	t.Parallel()
	n := newRollbackNode(t)
	const (
		path      = "/dashboards/compared"
		variables = `"variables":[{"name":"host","label":"instance","match":""}]`
	)
	n.with(*releaseFlag, func() {}) // A new directory gets the format level of the version that creates it.
	var stored string
	n.with(nodetest.Binary(), func() {
		stored = n.do(http.StatusOK, http.MethodPut, path,
			`{"charts":[{"title":"Up","questions":"compare=1w"}],`+variables+`}`)
	})
	n.with(*releaseFlag, func() {
		var read struct{ Revision, Charts json.RawMessage }
		must(t, json.Unmarshal([]byte(stored), &read))
		edited := strings.Replace(string(read.Charts), "compare=1w", "metric=up", 1)
		n.do(http.StatusBadRequest, http.MethodPut, path,
			fmt.Sprintf(`{"revision":%s,"version":2,"charts":%s}`, read.Revision, edited))
	})
	n.with(nodetest.Binary(), func() {
		if got := n.do(http.StatusOK, http.MethodGet, path, ""); got != stored {
			t.Errorf("after the rollback: %s, want %s", got, stored)
		}
		n.do(http.StatusOK, http.MethodPut, path, stored)
	})
	n.with(*releaseFlag, func() {
		if got := n.do(http.StatusOK, http.MethodPut, path, `{"charts":[]}`); !strings.Contains(got, variables) {
			t.Errorf("after a change of only the charts: %s, want the variables", got)
		}
	})
}

// TestUpgradeKeepsImportedDashboards rolls a node back, tries the edits of that release's console, and upgrades again.
func TestUpgradeKeepsImportedDashboards(t *testing.T) {
	t.Parallel()
	n := newRollbackNode(t)
	with, do := n.with, n.do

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
