package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// purchase is an order. That of a guest has no customer.
type purchase struct {
	customer, country string
	amount            float64
}

// customers includes names that would break a statement, a list or a pattern if they were pasted into it.
var customers = []string{
	"", "acme", "a.me", "x' OR true --", `back\`, `{"a",b}`, "NULL", "$from $__range $1 $customer", "') /*",
}

// TestVariablesSelectTheSameInEachLanguage compares the form and what it writes with totals of the orders themselves.
func TestVariablesSelectTheSameInEachLanguage(t *testing.T) {
	p := serve(t)
	u := open(t, p.URL)
	end := time.Now().Truncate(5 * time.Minute)
	var sales []purchase
	var samples []map[string]any
	for i := range 4 * len(customers) {
		s := purchase{customers[i%len(customers)], []string{"France", "Spain", "France", ""}[i%4], float64(1 + i*i)}
		sales = append(sales, s)
		tags := map[string]string{"customer": s.customer, "country": s.country}
		maps.DeleteFunc(tags, func(_, value string) bool { return value == "" })
		at := end.Add(-time.Duration(1+i) * time.Second)
		samples = append(samples, map[string]any{
			"metric_name": "sales", "value": s.amount, "timestamp": at, "tags": tags,
		})
	}
	u.ruleRequest(http.MethodPost, "/metrics", u.asJSON(samples))
	u.run("numbers", func(_ *testing.T, u *user) { numbersOfChoices(u, sales, end) })
	u.run("the editor, and undoing", func(_ *testing.T, u *user) { editingWithVariables(u, p) })
	u.run("on a phone", func(_ *testing.T, u *user) { choosingOnAPhone(u, p) })
}

func choosingOnAPhone(u *user, p *node.Process) {
	u.putDashboard(p, "Phone", `[{"name":"country","label":"country"}]`,
		savedChart{"Countries", "metric=sales&agg=count&by=country&view=table&span=1d&filter=country=$country"},
		savedChart{"Nobody", "metric=sales&agg=count&by=country&view=stat&bar=ranking&span=1d&filter=country=Peru"})
	u.must(u.page.Look(390, 844, false))
	u.visit("#/dashboards?name=Phone")
	u.see("without country", "No data")
	u.await(`document.querySelector('[name=var-country]').offsetWidth >= 120`)
	u.await(`getComputedStyle(document.querySelector('.as-stat.empty .notes')).borderStyle === 'dashed'`)
}

func (u *user) asJSON(value any) string {
	u.t.Helper()
	text, err := json.Marshal(value)
	u.must(err)
	return string(text)
}

// inEachLanguage returns the number of a stat in the form and in both translations, and the expressions of its rules.
const inEachLanguage = `async (search, values) => {
	const chosen = new Map(Object.entries(values));
	const shared = () => ({ variables: [...chosen.keys()] });
	const editor = new panelqueries.PanelQueries(query.read(search), shared, () => {});
	const found = { numbers: {}, rules: [] };
	for (const mode of ["form", "promql", "sql"]) {
		await editor.switchLanguage(editor.drafts[0], mode);
		const saved = query.read(query.address(editor.drafts[0]).split("?")[1]);
		const { rows, results: [{ failure, requests }] } = await run.runInstant(fillchart.fillChart(saved, chosen));
		if (failure !== undefined || rows.length !== 1) throw new Error(saved[mode] + ": " + failure?.message);
		found.numbers[saved[mode] ?? mode] = rows[0].value;
		if (mode === "sql") found.request = requests[0].body;
		else found.rules.push((await chartrule.watchedOf(allvalues.detachChart(saved, chosen))).expr);
	}
	return found;
}`

// translated is the result of inEachLanguage.
type translated struct {
	Numbers map[string]float64
	Rules   []string
	Request json.RawMessage
	Failure string
}

func (u *user) translate(search string, values map[string][]string) (found translated) {
	u.t.Helper()
	u.script(fmt.Sprintf(`window.found = null; (%s)(%q, %s).catch((e) => ({ failure: e.stack }))
		.then((result) => { window.found = JSON.stringify(result); })`, inEachLanguage, search, u.asJSON(values)))
	u.await("found !== null")
	text, err := browser.Evaluate[string](u.page, "found")
	u.must(err)
	u.must(json.Unmarshal([]byte(text), &found))
	if found.Failure != "" {
		u.t.Fatalf("%s with %q: %s", search, values, found.Failure)
	}
	return found
}

func numbersOfChoices(u *user, sales []purchase, end time.Time) {
	for _, file := range []string{
		"query/query", "query/run", "query/fillchart", "dashboards/allvalues", "dashboards/panelqueries",
		"alerts/chartrule",
	} {
		u.module(file)
	}
	last := end.Add(-time.Millisecond)
	common := fmt.Sprintf("metric=sales&view=stat&zone=UTC&window=5m&from=%d&to=%d&",
		end.Add(-5*time.Minute).UnixMilli(), last.UnixMilli())
	total := func(keep func(purchase) bool, of func(purchase) float64) (sum float64) {
		for _, s := range sales {
			if keep(s) {
				sum += of(s)
			}
		}
		return sum
	}
	amount := func(s purchase) float64 { return s.amount }
	one := func(purchase) float64 { return 1 }
	for _, chosen := range [][]string{{}, {"a.me"}, {"x' OR true --"}, customers[2:]} {
		f := func(form string, want float64) translated {
			u.t.Helper()
			found := u.translate(common+form, map[string][]string{"customer": chosen, "to": {"France"}})
			for _, rule := range found.Rules {
				found.Numbers["the rule "+rule] = u.valuesByLabels(rule, last)["map[]"]
			}
			for text, got := range found.Numbers {
				if math.Abs(got-want) > 1e-12*want {
					u.t.Errorf("%s with %q: %s gives %v, want %v", form, chosen, text, got, want)
				}
			}
			return found
		}
		selected := func(s purchase) bool { return len(chosen) == 0 || slices.Contains(chosen, s.customer) }
		tagged := func(s purchase) bool { return selected(s) && s.customer != "" }
		inFrance := func(s purchase) bool { return selected(s) && s.country == "France" }
		orAcme := func(s purchase) bool { return selected(s) || s.customer == "acme" }
		const filter = "&filter=customer=$customer"
		u.checkPushdown(f("agg=sum"+filter, total(selected, amount)).Request, chosen)
		f("agg=series_sum"+filter, latestOfSeries(sales, selected))
		f("agg=count"+filter+"&filter=country=$to", total(inFrance, one))
		f("agg=sum"+filter+"&filter=customer=~.%2B", total(tagged, amount))
		f("agg=sum&filter=customer=~$customer", total(tagged, amount))
		f("agg=sum"+filter+"&filter=customer=acme", total(orAcme, amount))
		f("agg=share&part=country=$to"+filter, total(inFrance, one)/total(selected, one))
		f("agg=share&part=country=$to&filter=customer=~.%2B"+filter,
			total(func(s purchase) bool { return tagged(s) && inFrance(s) }, one)/total(tagged, one))
		f("agg=share&part=customer=$customer", total(tagged, one)/float64(len(sales)))
	}
}

// latestOfSeries adds up the newest amount of each series. The orders are sorted from the newest to the oldest.
func latestOfSeries(sales []purchase, keep func(purchase) bool) (sum float64) {
	seen := map[[2]string]bool{}
	for _, s := range sales {
		series := [2]string{s.customer, s.country}
		if keep(s) && !seen[series] {
			sum += s.amount
		}
		seen[series] = true
	}
	return sum
}

// checkPushdown checks that the nodes compute a statement, and read only the series of the chosen customers.
func (u *user) checkPushdown(request json.RawMessage, chosen []string) {
	u.t.Helper()
	body := "EXPLAIN "
	if len(chosen) == 0 {
		var statement string
		u.must(json.Unmarshal(request, &statement))
		body += statement
	} else {
		body = strings.Replace(string(request), "SELECT", "EXPLAIN SELECT", 1)
	}
	plan := u.ruleRequest(http.MethodPost, "/sql", body)
	if !strings.Contains(plan, "pushdown") || strings.Contains(plan, "with customer in") != (len(chosen) > 0) {
		u.t.Errorf("the plan for %q is %s, want a pushdown with that selection", chosen, plan)
	}
}

func editingWithVariables(u *user, p *node.Process) {
	const variables = `[{"name":"country","label":"country"}]`
	const shown = panelTitles + " + ' ' + " + panelStats
	orders := savedChart{"Orders", "metric=sales&agg=count&view=stat&span=1d&filter=country=$country"}
	former := savedChart{"Former", "mode=sql&view=stat&sql=" +
		url.QueryEscape("SELECT count(*) FROM sales WHERE country = '$country'")}
	u.putDashboard(p, "Shop", variables, orders, former)
	u.visit("#/dashboards?name=Shop&var-country=Spain")
	u.see("Write $filter(country, $country) in place of the comparison")
	u.click("Edit the dashboard")
	u.click("Edit the panel")
	u.click("SQL")
	u.await(`document.querySelector('dialog .sql')?.value.includes('$filter(country, $country)')`)
	u.await(`document.querySelector('dialog .sql').offsetWidth > 0.85 * document.querySelector('dialog').offsetWidth`)
	u.write("dialog [name=title]", "SQL")
	u.press(kb.Enter)
	u.awaitPanels(shown, "SQL|Former 9")
	u.click("All values of country")
	u.awaitPanels(shown, "SQL|Former 36")
	u.click("Remove the panel")
	u.awaitPanels(panelTitles, "Former")
	u.click("Rename")
	u.write("dialog [name=name]", "Store")
	u.press(kb.Enter)
	u.await("document.querySelector('h1')?.textContent === 'Store'")

	u.click("Edit the dashboard")
	u.click("Undo")
	u.await("document.querySelector('h1')?.textContent === 'Shop'")
	u.putDashboard(p, "Shop", "", savedChart{"Theirs", orders.Questions})
	u.click("Edit the dashboard")
	u.click("Undo")
	u.awaitPanels(shown, "SQL|Theirs 36|36")
	u.click("Undo")
	u.awaitPanels(shown, "Orders|Theirs 36|36")

	u.click("Edit the panel")
	u.write("dialog [name=title]", "Mine")
	u.press(kb.Enter)
	u.awaitPanels(panelTitles, "Mine|Theirs")
	u.putDashboard(p, "Shop", "", savedChart{"Theirs too", orders.Questions})
	u.click("Undo")
	u.see("Cannot undo the change of “Orders”")
	u.awaitPanels(panelTitles, "Theirs too")
}
