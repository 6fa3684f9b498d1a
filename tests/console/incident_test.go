package console

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// signal is a series in line protocol, with its value in quiet times and in the one scrape of the incident.
type signal struct {
	series          string
	quiet, incident float64
}

const (
	ofHost  = ",job=node,instance=web"
	ofDisk  = ofHost + ",mountpoint=/,fstype=ext4,device=sda"
	ofProbe = ",job=probe,instance=shop"
	ofNode  = ",job=raftmetrics,instance=one"
	mib     = 1 << 20
	gib     = 1 << 30
)

var incidentGauges = []signal{
	{"up" + ofHost, 1, 1},
	{"up,job=node,instance=db", 1, 0},
	{"node_uname_info" + ofHost, 1, 1},
	{"node_uname_info,job=node,instance=db", 1, 1},
	{"node_memory_MemTotal_bytes" + ofHost, 8 * gib, 4 * gib},
	{"node_memory_MemAvailable_bytes" + ofHost, 1 * gib, 0.2 * gib},
	{"node_memory_SwapTotal_bytes" + ofHost, gib, gib},
	{"node_memory_SwapFree_bytes" + ofHost, 0.6 * gib, 0.4 * gib},
	{"node_load1" + ofHost, 3, 5},
	{"node_filesystem_size_bytes" + ofDisk, 100 * gib, 100 * gib},
	{"node_filesystem_free_bytes" + ofDisk, 15 * gib, 5 * gib},
	{"node_filesystem_avail_bytes" + ofDisk, 15 * gib, 5 * gib},
	{"up" + ofProbe, 1, 0},
	{"probe_success" + ofProbe, 1, 0},
	{"probe_duration_seconds" + ofProbe, 0.4, 0.6},
	{"raftmetrics_build_info" + ofNode, 1, 1},
	{"raftmetrics_nodes,state=alive" + ofNode, 3, 2},
	{"raftmetrics_shard_serving,shard=0" + ofNode, 1, 0},
	{"raftmetrics_under_replicated_shards" + ofNode, 0, 1},
	{"raftmetrics_shard_series,shard=0" + ofNode, 19_000, 21_000},
	{"raftmetrics_shard_committed_index,shard=0" + ofNode, 1090, 1110},
	{"raftmetrics_shard_applied_index,shard=0" + ofNode, 1000, 1000},
	{"raftmetrics_disk_free_bytes" + ofNode, 11 * gib, 9 * gib},
	{"raftmetrics_data_bytes" + ofNode, 9 * gib, 11 * gib},
	{"process_resident_memory_bytes" + ofNode, 490 * mib, 510 * mib},
	{"scrape_samples_post_metric_relabeling" + ofHost, 1200, 3000},
	{"queue_bytes", 1.4 * gib, 1.6 * gib},
	{"battery_percent", 21, 19},
}

// incidentCounters have their rates per second. A chart spreads the incident over at least three scrapes.
var incidentCounters = []signal{
	{"node_cpu_seconds_total,cpu=0,mode=idle" + ofHost, 0.55, 0},
	{"node_cpu_seconds_total,cpu=0,mode=user" + ofHost, 0.45, 1},
	{"node_disk_read_bytes_total" + ofDisk, 40 * mib, 100 * mib},
	{"node_disk_written_bytes_total" + ofDisk, 40 * mib, 100 * mib},
	{"node_disk_io_time_seconds_total" + ofDisk, 0.4, 1},
	{"node_network_receive_bytes_total,device=eth0" + ofHost, 40 * mib, 100 * mib},
	{"node_network_transmit_bytes_total,device=eth0" + ofHost, 40 * mib, 100 * mib},
	{"node_pressure_cpu_waiting_seconds_total" + ofHost, 0.4, 1},
	{"node_pressure_memory_waiting_seconds_total" + ofHost, 0.4, 1},
	{"node_pressure_io_waiting_seconds_total" + ofHost, 0.4, 1},
	{"raftmetrics_samples_recorded_total" + ofNode, 800, 2000},
	{"raftmetrics_http_requests_total,status=503,code=no_quorum" + ofNode, 4, 10},
	{"process_cpu_seconds_total" + ofNode, 0.4, 1},
	{"jobs_total", 40, 100},
}

// incidentHistograms count 100 durations a second, of up to 0.1 seconds. In the incident, 15 take up to a second.
var incidentHistograms = []string{
	"raftmetrics_http_request_duration_seconds_bucket,route=/metrics" + ofNode,
	"raftmetrics_replication_log_sync_seconds_bucket" + ofNode,
	"checkout_seconds_bucket",
}

// world writes the samples of hosts, probes, a cluster and a shop, which are quiet but for one scrape.
type world struct {
	scrape   time.Duration
	next     time.Time // of the first scrape that is not written
	incident time.Time
	counts   map[string]float64
}

// writeUntil may write ahead of the clock, so that a busy machine causes no gaps.
func (w *world) writeUntil(u *user, end time.Time) {
	u.t.Helper()
	var lines strings.Builder
	for ; w.next.Before(end); w.next = w.next.Add(w.scrape) {
		w.writeScrape(&lines)
	}
	if lines.Len() > 0 {
		u.ruleRequest(http.MethodPost, "/write", lines.String())
	}
}

func (w *world) writeScrape(lines *strings.Builder) {
	pick := func(quiet, incident float64) float64 {
		if w.next.Equal(w.incident) {
			return incident
		}
		return quiet
	}
	write := func(series string, value float64) {
		fmt.Fprintf(lines, "%s value=%f %d\n", series, value, w.next.UnixNano())
	}
	count := func(series string, rate float64) {
		w.counts[series] += rate * w.scrape.Seconds()
		write(series, w.counts[series])
	}
	for _, s := range incidentGauges {
		write(s.series, pick(s.quiet, s.incident))
	}
	for _, s := range incidentCounters {
		count(s.series, pick(s.quiet, s.incident))
	}
	for _, series := range incidentHistograms {
		count(series+",le=0.1", pick(100, 85))
		count(series+",le=1", 100)
		count(series+",le=+Inf", 100)
	}
	// Each trio has a gauge, a counter and events for three series, of which only b takes part in the incident.
	began := !w.incident.IsZero() && !w.next.Before(w.incident)
	for trio, affected := range map[string]bool{
		"steady": false, "peaking": w.next.Equal(w.incident), "lasting": began, "ending": began,
	} {
		for _, id := range []string{"a", "b", "c"} {
			level := 1.0
			if affected && id == "b" {
				if trio == "ending" {
					continue
				}
				level = 2
			}
			write(trio+"_bytes,id="+id, level*1.1*gib)
			count(trio+"_total,id="+id, level*45)
			for i := range 6 {
				at := w.next.Add(time.Duration(i*i) * w.scrape / 100)
				fmt.Fprintf(lines, "%s_orders,id=%s value=%f %d\n", trio, id, level*40, at.UnixNano())
			}
		}
	}
	write("node_boot_time_seconds"+ofHost, float64(w.next.Unix())-pick(3600, 10))
	write("probe_ssl_earliest_cert_expiry"+ofProbe, float64(w.next.Unix())+86400*pick(8, 6))
	if w.next.Equal(w.incident) {
		write("node_cpu_seconds_total,cpu=1,mode=idle"+ofHost, 0)
		write("payment_failed", 1)
		write("refund", 110)
	}
}

// writeEvents writes events at irregular times. No payment has failed in the last ten minutes.
func writeEvents(u *user) {
	u.t.Helper()
	var lines strings.Builder
	for i := range 12 {
		at := time.Now().Add(-time.Duration(i*i*i) * 1300 * time.Millisecond)
		fmt.Fprintln(&lines, "refund value=90", at.UnixNano())
		fmt.Fprintln(&lines, "payment_failed value=1", at.Add(-10*time.Minute).UnixNano())
	}
	u.ruleRequest(http.MethodPost, "/write", lines.String())
}
