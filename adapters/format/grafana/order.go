package grafana

import (
	"net/url"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// StatsFirst moves the stats of each row before its other charts. The console begins a new line at each change between
// the two, so Grafana's reading order would leave most of a screen empty.
func StatsFirst(charts []inbound.Chart) []inbound.Chart {
	var ordered, others []inbound.Chart
	for i, c := range charts {
		if i > 0 && !sameRow(charts[i-1], c) {
			ordered = append(ordered, others...)
			others = nil
		}
		parameters, _ := url.ParseQuery(c.Queries) // Convert has encoded them
		if parameters.Get("view") == "stat" {
			ordered = append(ordered, c)
		} else {
			others = append(others, c)
		}
	}
	return append(ordered, others...)
}

func sameRow(a, b inbound.Chart) bool {
	return a.Row == b.Row && a.RowCollapsed == b.RowCollapsed && a.RowRepeat == b.RowRepeat
}
