package console

import (
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

func TestChartsAreSaved(t *testing.T) {
	nodetest.Long(t)
	p := serve(t)
	load(t, p, "load,host=a value=1", "load,host=b value=2", "memory_bytes value=1073741824")
	u := open(t, p.URL)
	u.visit("#/dashboards")
	u.see("There is none yet")
	for address, name := range map[string]string{"metric=load&by=host": "a/b <i>", "metric=memory_bytes": ""} {
		u.visit("#/explore?" + address)
		u.see("Save as CSV")
		u.click("Save this chart")
		u.await("document.querySelector('dialog') !== null")
		u.write("[name=dashboard]", "team <i>/1")
		u.write("[name=title]", "Of "+address+name)
		u.press(kb.Enter)
		u.see("It is on team <i>/1")
		u.click("Close")
	}
	u.visit("#/dashboards")
	u.click("team <i>/1")
	u.see("Of metric=load&by=hosta/b <i>", "Of metric=memory_bytes", "times in ")
	u.await(
		"document.querySelectorAll('.panel').length === 2 && document.querySelectorAll('.names .mark').length === 3",
	)
	u.click("6h")
	u.await("location.hash.includes('span=6h') && document.querySelectorAll('.names .mark').length === 3")

	u.click("Change")
	u.click("Move it back")
	u.await("!document.querySelector('.panels').inert")
	u.click("Remove it from this dashboard")
	u.await("document.querySelectorAll('.panel').length === 1 && !document.querySelector('.panels').inert")
	u.click("Remove it from this dashboard")
	u.click("Remove this dashboard")
	u.see("There is none yet")
}
