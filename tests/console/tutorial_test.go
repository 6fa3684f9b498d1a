package console

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestCSVTutorial builds the tutorial's dashboard from its orders, and finds the totals that it names. TestExamples in
// tests/e2e types its commands.
func TestCSVTutorial(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	u := open(t, p.URL)
	page, err := os.ReadFile("../../docs/tutorials/csv-to-dashboard.md")
	u.must(err)
	first, later, _ := strings.Cut(string(page), "## 5. Add a month")

	importOrders(t, p, first)
	u.visit("#/metrics")
	u.click("sales")
	u.awaitChart(fieldValues("from zone"), "oldest|UTC")
	u.choose("agg", "sum")
	u.see("sum of sales")
	u.choose("window", "1mo")
	u.see("a value each 1mo")
	u.write("[name=by]", "shop")
	u.press(kb.Enter)
	u.see("2 series", "· last window partial") // September is complete
	u.saveChart("Sales", "Monthly")
	u.click("Stat")
	u.see("2 values")
	u.saveChart("Sales", "Total")
	u.seeShopTotals(first)

	importOrders(t, p, later)
	u.seeShopTotals(later)
}

// importOrders imports the rows that a part of the tutorial has.
func importOrders(t *testing.T, p *node.Process, text string) {
	t.Helper()
	rows := regexp.MustCompile(`\d+,[\d-]+,\w+,[\d.]+`).FindAllString(text, -1)
	cmd := exec.CommandContext(t.Context(), nodetest.Binary(), "import", "-", "--server", p.URL,
		"--metric", "sales", "--id", "order", "--value", "amount", "--tag", "shop")
	cmd.Env = []string{"AUTH_TOKEN=" + node.Token}
	cmd.Stdin = strings.NewReader("order,date,shop,amount\n" + strings.Join(rows, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// seeShopTotals opens the dashboard, and waits for the totals that a part of the tutorial names.
func (u *user) seeShopTotals(text string) {
	u.t.Helper()
	totals := regexp.MustCompile(`(\S+) for Berlin, and (\S+) for Rome`).FindStringSubmatch(text)
	if totals == nil {
		u.t.Fatalf("no totals in\n%s", text)
	}
	u.visit("#/dashboards")
	u.click("Sales")
	for _, total := range totals[1:] {
		u.await(fmt.Sprintf("%s.split('|').includes(%q)", panelStats, total))
	}
}
