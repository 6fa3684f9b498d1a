// Package console tests the web console in Chromium against the real server.
package console

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// dashboardURL is what the console requests to learn whether a dashboard exists.
var dashboardURL = regexp.MustCompile(`/dashboards/[^/.]+$`)

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		os.Exit(nodetest.Run(m))
	}
}

// user drives a browser. Any error fails the test.
type user struct {
	t    *testing.T
	page *browser.Page
	node string // its URL

	expected []string // parts of messages in the browser's console that belong to the test
}

// open starts a browser on a node's console. The browser's own console must be empty at the end of the test.
func open(t *testing.T, nodeURL string) *user {
	t.Helper()
	tool.Find(t, "chromium", "chromium")
	page, err := browser.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	u := &user{t: t, page: page, node: nodeURL}
	t.Cleanup(func() {
		for _, complaint := range page.Complaints() {
			if strings.Contains(complaint, "status of 404") && dashboardURL.MatchString(complaint) {
				continue
			}
			if !slices.ContainsFunc(u.expected, func(part string) bool { return strings.Contains(complaint, part) }) {
				t.Errorf("the browser's console has %q", complaint)
			}
		}
		page.Close()
	})
	u.visit("")
	return u
}

// run is t.Run for a subtest that reuses the browser and the node, which take longer to start than most tests run.
func (u *user) run(name string, test func(t *testing.T, u *user)) {
	outer := u.t
	defer func() { u.t = outer }()
	outer.Run(name, func(t *testing.T) {
		u.t = t
		u.visit("")
		test(t, u)
	})
}

func (u *user) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

// visit opens an address of the console, such as #/cluster.
func (u *user) visit(hash string) { u.t.Helper(); u.must(u.page.Go(u.node + "/ui/" + hash)) }

func (u *user) see(texts ...string)         { u.t.Helper(); u.must(u.page.See(texts...)) }
func (u *user) await(expression string)     { u.t.Helper(); u.must(u.page.Await(expression)) }
func (u *user) click(label string)          { u.t.Helper(); u.must(u.page.Click(label)) }
func (u *user) write(selector, text string) { u.t.Helper(); u.must(u.page.Type(selector, text)) }
func (u *user) press(keys string)           { u.t.Helper(); u.must(u.page.Press(keys)) }

// serve starts a node.
func serve(t *testing.T, environment ...string) *node.Process {
	t.Helper()
	p, err := node.Start(t.Context(), nodetest.Binary(), t.TempDir(),
		append([]string{"NODE_ID=alone"}, environment...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p
}
