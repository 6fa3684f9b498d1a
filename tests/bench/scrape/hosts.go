package scrape

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Hosts are targets for systems that scrape. One handler serves all of them.
type Hosts struct {
	Count    int
	Series   int // of each
	Interval time.Duration
}

// ServeHTTP implements http.Handler.
func (h Hosts) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var target int
	_, _ = fmt.Sscan(r.URL.Query().Get("target"), &target)
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = w.Write([]byte(h.response(target, int(time.Now().UnixNano()/int64(h.Interval)))))
}

// response returns a target's exposition: mostly idle counters, gauges and the buckets of a histogram, with realistic
// labels.
func (h Hosts) response(target, round int) string {
	var b strings.Builder
	for i := range h.Series {
		v := 100 * i
		switch i % 5 {
		case 0:
			v += round * (i%17 + 1)
		case 1:
			v += (round*7919 + i*31 + target) % 100
		}
		fmt.Fprintf(&b, "app_part%02d_requests_total{code=\"%d\",method=\"GET\",path=\"/api/v1/things/%d\"} %d\n",
			i%20, 200+i%4, i/20, v)
	}
	return b.String()
}

// Configuration returns a prometheus.yml that scrapes the hosts from a server at address.
func (h Hosts) Configuration(address, path string) string {
	var b strings.Builder
	fmt.Fprintf(&b,
		"global: {scrape_interval: %v}\nscrape_configs:\n- job_name: app\n  metrics_path: %s\n  static_configs:\n",
		h.Interval, path)
	for i := range h.Count {
		fmt.Fprintf(&b, "  - {targets: [%q], labels: {__param_target: '%d', instance: app-%d}}\n", address, i, i)
	}
	return b.String()
}
