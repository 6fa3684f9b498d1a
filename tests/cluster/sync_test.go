package cluster

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// deal is a row of an export that has no IDs.
type deal struct {
	day, amount     int
	customer, stage string
}

func dateOfDay(day int) string {
	return time.Date(2024, time.January, 1+day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
}

// nextWeek adds the deals of the week that ends before today. Recent ones change their stage, amount or date, go, or
// get a late neighbor.
func nextWeek(random *rand.Rand, deals []deal, today int) (revised []deal) {
	const revisedDays = 14
	for day := today - 7; day < today; day++ {
		for range 1 + random.IntN(3) {
			deals = append(deals, deal{day, 10 * (1 + random.IntN(5)), string(rune('a' + random.IntN(3))), "lead"})
		}
	}
	for _, d := range deals {
		switch fate := random.IntN(20); {
		case d.day < today-revisedDays:
		case fate < 3:
			d.stage = "won"
		case fate == 3:
			d.amount++
		case fate == 4:
			d.day = min(max(d.day+random.IntN(5)-2, 0), today-1)
		case fate == 5:
			continue
		case fate == 6:
			revised = append(revised, d)
		}
		revised = append(revised, d)
	}
	return revised
}

// importDeals runs an import through a node. Unless killAt is 0, it kills the command once the node has answered so many
// of its changes, and reports whether that has happened.
func importDeals(t *testing.T, n *fleet.Node, deals []deal, killAt int32, flags ...string) (isKilled bool) {
	t.Helper()
	var text strings.Builder
	text.WriteString("date,customer,stage,value\n")
	for _, d := range deals {
		fmt.Fprintf(&text, "%s,%s,%s,%d\n", dateOfDay(d.day), d.customer, d.stage, d.amount)
	}
	file := filepath.Join(t.TempDir(), "deals.csv")
	must(t, os.WriteFile(file, []byte(text.String()), 0o600))
	target, err := url.Parse(n.Client.URL())
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), healMax)
	defer cancel()
	var changes atomic.Int32
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method != http.MethodGet && !r.Request.URL.Query().Has("dry_run") && changes.Add(1) == killAt {
				cancel()
				return ctx.Err()
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	defer proxy.Close()
	cmd := exec.CommandContext(ctx, nodetest.Binary(), append([]string{"import", file}, flags...)...)
	cmd.Env = []string{"RAFTMETRICS_SERVER=" + proxy.URL, "AUTH_TOKEN=" + node.Token}
	out, err := cmd.CombinedOutput()
	if isKilled = killAt > 0 && changes.Load() >= killAt; err != nil && !isKilled {
		t.Fatalf("import %q: %v\n%s", flags, err, out)
	}
	return isKilled
}

// expectDeals compares every stored sample of a source with the deals.
func expectDeals(t *testing.T, n *fleet.Node, selection string, deals []deal) {
	t.Helper()
	r, err := n.Client.Do(t.Context(), http.MethodGet, "/samples?format=csv&"+selection, "")
	must(t, err)
	surplus := map[string]int{}
	for _, line := range strings.Fields(r.Body)[1:] {
		surplus[strings.Replace(line, ",south", "", 1)]++
	}
	for _, d := range deals {
		surplus[fmt.Sprintf("%sT00:00:00Z,%d,%s,%s", dateOfDay(d.day), d.amount, d.customer, d.stage)]--
	}
	maps.DeleteFunc(surplus, func(_ string, count int) bool { return count == 0 })
	if len(surplus) > 0 {
		t.Fatalf("%s: status %d; samples minus deals: %v", selection, r.Status, surplus)
	}
}

// TestYearOfRevisedExports follows the manual's recipes for a complete export and a rolling one, which are two sources
// of one metric. Some imports are killed, and then repeated or left to the next week.
func TestYearOfRevisedExports(t *testing.T) {
	t.Parallel()
	const weeks, windowDays = 52, 35
	f, random := form(t, 2), rand.New(rand.NewPCG(testseed.Get(t), 0))
	type source struct {
		selection string
		deals     []deal
		isBehind  bool
	}
	complete, rolling := &source{selection: "match.source="}, &source{selection: "tag.source=south"}
	killed := 0
	for week := 1; week <= weeks; week++ {
		for _, s := range []*source{complete, rolling} {
			s.deals = nextWeek(random, s.deals, 7*week)
			rows, flags := s.deals, []string{"--metric", "deals", "--sync", "--to", "now", "--from", "1970"}
			if first := 7*week - windowDays; s == rolling {
				rows = slices.DeleteFunc(slices.Clone(rows), func(d deal) bool { return d.day < first })
				flags = append(flags[:len(flags)-1], dateOfDay(first+1), "--tag", "source=south")
			}
			killAt := int32(0)
			if random.IntN(4) == 0 {
				killAt = 1 + random.Int32N(4)
			}
			n := f.Nodes[random.IntN(len(f.Nodes))]
			isKilled := importDeals(t, n, rows, killAt, flags...)
			if isKilled {
				killed++
			}
			if s.isBehind = isKilled && !s.isBehind && week < weeks && random.IntN(2) == 0; s.isBehind {
				continue
			}
			if isKilled {
				importDeals(t, n, rows, 0, flags...)
			}
			expectDeals(t, f.Nodes[week%len(f.Nodes)], "metric=deals&"+s.selection, s.deals)
		}
	}
	expectDeals(t, f.Nodes[0], "metric=deals&"+complete.selection, complete.deals)
	t.Logf(
		"%d imports were killed; the sources end with %d and %d deals",
		killed,
		len(complete.deals),
		len(rolling.deals),
	)
}
