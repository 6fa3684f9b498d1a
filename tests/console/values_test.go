package console

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"testing"
	"time"
)

func TestStatsTablesAndStacks(t *testing.T) {
	p := serve(t)
	loadAt(t, p, time.Now().Add(-8*time.Hour), "visitors,page=home value=12345.6")
	loadAt(t, p, time.Now().Add(-3*time.Minute), "visitors,page=home value=90")
	lines := []string{"visitors,page=home value=30", "visitors,page=cart value=10"}
	for i := 1; i <= 250; i++ {
		age := 1
		if i == 240 {
			age = 9
		}
		labels := fmt.Sprintf("region=east,site=s%d,hash=%064d", i, i)
		lines = append(lines, fmt.Sprintf("backup_age,%s value=%d", labels, age), "backup_size,"+labels+" value=2048")
	}
	for i := range 1100 {
		lines = append(lines, fmt.Sprintf("revenue,product=p%d value=2", i))
	}
	loadAt(t, p, time.Now().Add(-time.Minute), lines...)
	u := open(t, p.URL)
	u.run("an import", importedPanels)
	u.run("texts without levels are counted", func(_ *testing.T, u *user) {
		u.visit("#/explore?mode=promql&promql=backup_age&view=table&mappings=" +
			url.QueryEscape(`[{"to":7,"text":"fresh"},{"text":"old"}]`))
		u.see("Value: 1 old, 249 fresh")
	})
	u.run("a stack reaches its total", stackHasOthers)
}

func importedPanels(_ *testing.T, u *user) {
	file, err := os.ReadFile("testdata/tables.json")
	u.must(err)
	u.callAPI(http.MethodPost, "/dashboards", string(file))
	texts := func(selector string) string {
		return fmt.Sprintf("[...document.querySelectorAll(%q)].map((e) => e.textContent).join('|')", selector)
	}
	stats := texts("main .as-stat dd:not(.bar)")
	tableStart := texts("main .instant tr:first-child > *")

	u.visit("#/dashboards?name=Sites&span=1h")
	u.awaitPanels(stats, "12,346|30|75.0 %|10|25.0 %")
	u.see("last 1d", "Backups in east", "250 rows: 1 critical", "omitted 1 panel")
	u.wantText(texts(".figure-list tr > *"), "|Last|Max|all|40|90")
	u.wantText(tableStart, "Site|Age|Size|s240|9 d|2 KiB")
	u.script(`document.querySelector("[name=worst-first]").click();`)
	u.wantText(tableStart, "Site|Age|Size|s1|1 d|2 KiB")

	u.click("Edit the dashboard")
	u.script(`document.querySelector(".as-table [aria-label='Edit the panel']").click();`)
	u.choose("decimals", "1")
	u.click("Save")
	u.awaitPanels(tableStart, "Site|Age|Size|s240|9 d|2.0 KiB")
	u.script(`document.querySelector(".omissions summary").click();`)
	u.see(`Latency: the panel type "heatmap"`)
	u.click("Remove this notice")
	u.awaitPanels(texts(".omissions"), "")

	u.visit("#/dashboards?name=Sites&from=" + time.Now().Add(-time.Hour).UTC().Format(time.RFC3339))
	u.awaitPanels(stats, "90|30|75.0 %|10|25.0 %")
}

func stackHasOthers(_ *testing.T, u *user) {
	const others = `([...document.querySelectorAll(".legend tbody tr")]
		.find((row) => row.cells[0].textContent === "Others")?.lastChild.textContent ?? "none")`
	f := func(search, warning, want string) {
		u.t.Helper()
		u.visit("#/explore?span=15m&window=1m&top=5&stack=1&" + search)
		u.see(warning)
		u.wantText(others, want)
	}
	f("metric=revenue&agg=sum&by=product", "Top 5 of 1,100", "2,190")
	f("mode=promql&promql=backup_age", "Top 5 of 250", "245")
	f("mode=promql&promql=revenue", "All but 5 series are added up", "2,190")
	f("metric=revenue&agg=avg&by=product", "Top 5 of 1,100", "none")
}
