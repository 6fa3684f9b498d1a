package console

import (
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// module makes a file of the console a variable of the page: base/zone becomes zone.
func (u *user) module(file string) {
	u.t.Helper()
	name := path.Base(file)
	_, err := browser.Evaluate[int](u.page,
		fmt.Sprintf("(import(new URL('%s.js', document.scripts[0].src)).then((m) => { window.%s = m; }), 0)",
			file, name))
	u.must(err)
	u.await("window." + name + " !== undefined")
}

// TestModules tests the console's client-side computations.
func TestModules(t *testing.T) {
	u := open(t, serve(t).URL)
	u.run("typed times are those of the API", typedTimes)
	u.run("each function of PromQL has help", helpForFunctions)
	u.run("windows are those of the API", windowBounds)
	u.run("tables keep cents", tableNumbers)
	u.run("axes", axes)
	u.run("units", inferredUnits)
	u.run("names of series", seriesNames)
	u.run("selectors in expressions", selectorsOfExpressions)
}

func typedTimes(t *testing.T, u *user) {
	t.Helper()
	u.module("base/moments")
	u.module("base/zone")
	now := time.Date(2026, 12, 24, 9, 10, 11, 123e6, time.UTC)
	texts := []string{
		"now",
		"now-7d",
		"-3d",
		"-90m",
		"-250ms",
		"-2w",
		"2026-12-22",
		"2026-12-22 10:30",
		"2026-12-22T10:30:15",
		"2026-12-22T10:30:15.25Z",
		"2026-12-22 10:30+02:00",
		"20261222",
		"2026-12",
		"2026",
		"2024-02-29",
		"1764239400",
		"1764239400.5",
		"1764239400000",
		"1764239400000000",
		"1764239400000000000",
		"0",
		"2026-06-15 00:00",
		"2026-12-22T10:30 UTC",
		"today",
		" yesterday",
		"-1mo",
		"now-10M",
		"-2Q",
		"-100y",
		"now/s",
		"now/h",
		"now/w",
		"now/Q",
		"now-1M/M",
		"-0y/y",
		"now-59d/d",
		"now-60d/d",
		"now-9w/w",
		"now-11h/d",
		"now-90d/h",
		"-101y",
		"now/2d",
		"now/",
		"today/d",
		"toString",
		"",
		"x",
		"-0h",
		"-3",
		"+3d",
		"12:30",
		"2026-13-01",
		"2026-02-30",
		"2026-12-22T25:00",
		"22.12.2026",
		"12/22/2026",
		"123456",
		"202612221030",
		"2026-12-22T10:30:15.1234567890",
	}
	for _, name := range []string{"UTC", "Europe/Rome", "America/New_York", "Asia/Kolkata"} {
		location, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			for _, latest := range []bool{false, true} {
				got, err := browser.Evaluate[string](u.page,
					fmt.Sprintf("zone.useZone(%q) && String(moments.readMoment(%q, %d, %t))",
						name, text, now.UnixMilli(), latest))
				u.must(err)
				want := "NaN"
				if at, err := calendar.ParseTimeIn("from", text, now, latest,
					calendar.NewZone(location)); err == nil {
					want = strconv.FormatInt(at.Time().UnixMilli(), 10)
				}
				if got != want {
					t.Errorf("%q in %s, latest %t: the console reads %s, the API %s", text, name, latest, got, want)
				}
			}
		}
	}
}

func TestSeveralQueriesInOneChart(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	for minutes := range 5 {
		loadAt(t, p, time.Now().Add(-time.Duration(minutes)*time.Minute), "load,host=a value=1",
			`load,host=\=b value=2`, "memory_bytes value=3221225472",
			fmt.Sprintf("orders_total value=%d", 900-60*minutes))
	}
	u := open(t, p.URL)
	u.visit("#/explore?metric=load&by=host&span=15m")
	u.see("2 lines")
	u.click("Add a query")
	u.write("[name=metric-2]", "memory_bytes")
	u.press(kb.Enter)
	u.see("avg of load by host, memory_bytes", "3 lines", "a: avg of load", "3 GiB")
	u.click("Add a query")
	u.write("[name=metric-3]", "orders_total")
	u.press(kb.Enter)
	u.see("rate of each series of orders_total", "4 lines", "1/s")

	// What is downloaded has all lines, and nothing that a spreadsheet runs.
	u.await(
		"(URL.createObjectURL = (blob) => { blob.text().then((text) => { window.saved = text; " +
			"}); return '#/explore'; }) !== null",
	)
	u.click("Save as CSV")
	u.await("window.saved !== undefined")
	saved, err := browser.Evaluate[string](u.page, "window.saved")
	u.must(err)
	if lines := strings.Split(saved, "\r\n"); len(lines) < 7 ||
		lines[0] != "time,avg of load: =b,avg of load: a,"+
			"memory_bytes,rate of each series of orders_total" {
		t.Errorf("saved is %.400q", saved)
	}

	u.click("Remove query 1")
	u.see("memory_bytes, rate of each series of orders_total", "2 lines")
	u.visit("#/explore?metric=load&also=" + "metric%3Dnosuch")
	u.see("1 line", "There is no metric nosuch")
	u.expected = []string{"status of 404"}
}

func TestTimeAndZoneAreChosen(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	day := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	loadAt(t, p, day, "load value=42")
	u := open(t, p.URL)
	u.visit("#/explore?metric=load&span=1h")
	u.see("No samples in this span")
	u.write("[name=to]", "2026-11-20")
	u.press(kb.Enter)
	u.write("[name=from]", "2026-11-19")
	u.press(kb.Enter)
	u.see("1 line · a value each 10m", "42") // the earlier results have one line too, and the last one moves the page
	u.click("All values")
	u.see("Nov 20, 2026, 12:00:00")
	u.click("Options")
	u.write("[name=zone]", "tokyo")
	u.await("document.querySelector('#choices-zone li')?.textContent === 'Asia/Tokyo'")
	u.press(kb.ArrowDown + kb.Enter)
	u.see("Nov 20, 2026, 21:00:00")
	u.await("location.hash.includes('zone=Asia') && document.querySelector('[name=from]').value === '2026-11-19 09:00'")
	u.write("[name=from]", "-3d")
	u.press(kb.Enter)
	u.await("document.querySelector('[name=to]').value === 'now'")
	u.write("[name=from]", "yesterday")
	u.press(kb.Enter)
	u.await("location.hash.includes('from=yesterday') && document.querySelector('[name=from]').value === 'yesterday'")
	u.write("[name=from]", "noon")
	u.press(kb.Enter)
	u.await("document.querySelector('[name=from]').validationMessage.startsWith('Write 2026-12-22')")
}

// TestQueryLanguagesAgree compares the form's result with those of the PromQL and SQL derived from it.
func TestQueryLanguagesAgree(t *testing.T) {
	tier.Long(t)
	p := serve(t)
	load(t, p, "load,host=a,http.method=GET value=1", "load,host=b value=2", "load value=4")
	u := open(t, p.URL)
	for filter, sum := range map[string]string{
		"host=": "4", "host!=": "3", "host!=a": "6", "host=~a|b": "3", "host=~.*": "7", "http.method=GET": "1",
	} {
		u.visit("#/explore?metric=load&agg=sum&window=1h&filter=" + url.QueryEscape(filter))
		u.await(fmt.Sprintf("document.querySelector('.chips button')?.ariaLabel === %q", "Remove "+filter))
		for _, language := range []string{"Form", "PromQL", "SQL"} {
			u.click(language)
			u.await(
				fmt.Sprintf(
					"document.querySelector('.parts .tabs [aria-current=true]')?.textContent === %q && "+
						"!document.querySelector('.loading') && document.querySelector('.legend "+
						"td')?.textContent === %q", language, sum,
				),
			)
		}
	}
}
