package month

import (
	"fmt"
	"time"
)

const (
	// HostsSpan is the time that the samples of ManyHosts usually cover: 173 million samples in 65,500 series.
	HostsSpan = 11 * time.Hour

	manyHosts = 500
	// hostsQueried is the number of hosts for which each of hostPanels is run.
	hostsQueried = 5
)

// hostPanels select a small part of a large metric. The parameter is a number below 100.
var hostPanels = []struct{ name, expr string }{
	{"one-series", `rate(node_cpu_seconds_total{instance="node-1%02d:9100",cpu="3",mode="user"}[5m])`},
	{"one-host", `sum by (mode) (rate(node_cpu_seconds_total{instance="node-2%02d:9100"}[5m]))`},
	{"one-mode", `avg(rate(node_cpu_seconds_total{instance="node-3%02d:9100",mode="idle"}[5m]))`},
	{"scattered-series", `rate(node_cpu_seconds_total{instance=~"node-[1-4]%02d:9100",cpu="1",mode="system"}[5m])`},
	{"scattered-hosts", `sum by (instance) (rate(node_cpu_seconds_total{instance=~"node-[1-4]%02d:9100"}[5m]))`},
}

// ManyHosts returns the data of 500 hosts times a scale of at least 1, and queries for few of them.
func ManyHosts(seed uint64, span time.Duration, scale float64) (*Data, []Query) {
	d := newData(seed, span, End)
	for host := range int(manyHosts * max(1, scale)) {
		d.addHost(host)
	}
	var queries []Query
	for i, panel := range hostPanels {
		for k := range hostsQueried {
			expr := fmt.Sprintf(panel.expr, k*100/hostsQueried+i)
			q := d.promQL(fmt.Sprintf("%s-%d", panel.name, k+1), expr, time.Minute)
			q.OfDashboard, q.Panel = true, panel.name
			queries = append(queries, q)
		}
	}
	return d, queries
}
