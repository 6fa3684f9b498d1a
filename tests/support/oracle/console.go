package oracle

import (
	"context"
	"net/url"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Console returns the Reader of the console's form, which takes the numbers from "Save as CSV".
func Console(page *browser.Page) Reader {
	return func(_ context.Context, c *node.Client, q Query) (Result, error) {
		from, to := q.bounds(time.Millisecond)
		params := url.Values{
			"metric": {string(q.Kind)}, "agg": {q.Function}, "from": {from}, "to": {to}, "zone": {q.Zone.String()},
		}
		if q.Window == "" {
			params.Set("view", "table")
		} else {
			params.Set("window", q.Window)
		}
		if q.Host != "" {
			params.Set("filter", "host="+q.Host)
		}
		if q.ByHost {
			params.Set("by", "host")
		}
		records, err := page.ExploreCSV(c.URL(), params) //nolint:contextcheck // the page has its own deadlines
		if err != nil {
			return nil, err
		}
		if q.Window != "" { // A chart has a column for each line.
			chart := records
			records = [][]string{{"start", "host", "Value"}}
			for _, row := range chart[1:] {
				for i := 1; i < len(row); i++ {
					records = append(records, []string{row[0], chart[0][i], row[i]})
				}
			}
		}
		return q.parseTable(records, "Value")
	}
}
