package promql

import (
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/promqltest"

	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/hostalerts"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/adapters/promql/ruleengine"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// hostHistory has series in promtool's notation, and evaluates the host alerts at each step between two times.
type hostHistory struct {
	step, from, to time.Duration
	input          ruleTest
	files          []string // the host alerts if nil
}

func (h *hostHistory) add(name, labels, values string) {
	h.input.Input = append(h.input.Input, struct{ Series, Values string }{name + "{" + labels + "}", values})
}

// target adds a target, which runs node_exporter unless uname is empty.
func (h *hostHistory) target(job, instance, up, uname string) {
	labels := fmt.Sprintf("job=%q,instance=%q", job, instance)
	h.add("up", labels, up)
	if uname != "" {
		h.add("node_uname_info", labels+`,release="6.1"`, uname)
	}
}

// disk adds a file system of 1,000 bytes.
func (h *hostHistory) disk(mountpoint, fstype string, readOnly int, available string) {
	labels := fmt.Sprintf(`job="any",instance="a",mountpoint=%q,fstype=%q`, mountpoint, fstype)
	steps := int(h.to / h.step)
	h.add("node_filesystem_size_bytes", labels, fmt.Sprintf("1000x%d", steps))
	h.add("node_filesystem_readonly", labels, fmt.Sprintf("%dx%d", readOnly, steps))
	h.add("node_filesystem_avail_bytes", labels, available)
}

// expect compares all the times at which any alert begins (+) or ceases (-) to fire, in minutes.
func (h *hostHistory) expect(t *testing.T, want ...string) {
	t.Helper()
	s := openStore(t)
	s.calm = true
	defer func() { _ = s.Close() }()
	start := time.Unix(0, 0).UTC()
	h.input.load(t, s, parser.NewParser(parser.Options{}), start, model.Duration(h.step))
	env := ruleEnv{query: vectors(promqltest.NewTestEngine(t, false, 0, promqltest.DefaultMaxSamplesPerQuery), s)}
	evaluator := rules.New(rules.Config{
		Registry: rules.NewRegistry(),
		Engine:   ruleengine.New(ruleengine.Config{Querier: env, Labels: env, ExternalURL: &url.URL{}}),
		Recorder: recorder{to: s}, Queries: s, Clock: states.Clock{}, Ownership: states.SoleOwner{},
	})
	if h.files == nil {
		h.files = []string{hostalerts.Rules}
	}
	var groups []rule.Group
	for _, text := range h.files {
		parsed, err := rulefile.Parse("shipped", []byte(text), rulefile.Defaults{Interval: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		groups = append(groups, parsed...)
	}
	after, shown := make([]*rules.State, len(groups)), make([][]rule.Status, len(groups))
	var got, before []string
	for at := h.from; at <= h.to; at += h.step {
		for i, g := range groups {
			if at%g.Interval != 0 {
				continue
			}
			var err error
			if after[i], shown[i], err = evaluator.Evaluate(t.Context(), g, after[i], start.Add(at)); err != nil {
				t.Fatal(err)
			}
		}
		note := func(sign string, these, without []string) {
			for _, alert := range these {
				if !slices.Contains(without, alert) {
					got = append(got, fmt.Sprintf("%g %s%s", at.Minutes(), sign, alert))
				}
			}
		}
		firing := firingSummaries(slices.Concat(shown...))
		note("+", firing, before)
		note("-", before, firing)
		before = firing
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func firingSummaries(statuses []rule.Status) (firing []string) {
	for _, status := range statuses {
		for _, a := range status.Alerts {
			if a.State == rule.Firing {
				firing = append(firing, status.Alert+": "+a.Annotations["summary"])
			}
		}
	}
	slices.Sort(firing)
	return firing
}

func TestHostDown(t *testing.T) {
	t.Parallel()
	h := hostHistory{step: time.Minute, to: 40 * time.Minute}
	h.target("servers", "healthy", "1x40", "1x40")
	h.target("servers", "one-miss", "1x9 0 1x29", "1x9 stale 1x29")
	h.target("servers", "returns", "1x9 0x19 1x10", "1x9 stale _x19 1x10")
	h.target("servers", "retired", "1x9 stale", "1x9 stale")
	h.target("servers", "removed", "1x11 0x7 stale", "1x11 stale")
	h.target("servers", "never-up", "_x5 0x35", "")
	h.target("new", "brief", "_ 1 0x38", "_ 1 stale")
	h.target("mixed", "host", "1x40", "1x40")
	h.target("mixed", "database", "1x9 0x30", "")
	h.target("node", "application", "1x9 0x30", "")
	h.expect(t,
		"3 +HostDown: brief is down", "6 +HostDown: never-up is down", "11 +HostDown: returns is down",
		"13 +HostDown: removed is down", "20 -HostDown: removed is down", "30 -HostDown: returns is down")
}

// TestHostDownForLong outlasts all ranges of the rules, which are added when the host is already down.
func TestHostDownForLong(t *testing.T) {
	t.Parallel()
	h := hostHistory{step: 10 * time.Minute, from: 2 * time.Hour, to: 50 * time.Hour}
	h.target("alone", "a", "1x2 0x300", "1x2 stale")
	h.target("mixed", "host", "1x300", "1x300")
	h.target("mixed", "database", "1x20 0x300", "")
	h.expect(t, "140 +HostDown: a is down")
}

func TestHostCPUAndMemory(t *testing.T) {
	t.Parallel()
	h := hostHistory{step: time.Minute, to: 30 * time.Minute}
	core := func(instance, cpu, user, idle, iowait string) {
		for mode, values := range map[string]string{"user": user, "idle": idle, "iowait": iowait} {
			h.add("node_cpu_seconds_total", fmt.Sprintf("instance=%q,cpu=%q,mode=%q", instance, cpu, mode), values)
		}
	}
	core("busy", "0", "0+57x30", "0+3x30", "0x30")
	core("below", "0", "0+53x30", "0+7x30", "0x30")
	core("one-of-two", "0", "0+60x30", "0x30", "0x30")
	core("one-of-two", "1", "0x30", "0+60x30", "0x30")
	core("waiting", "0", "0+3x30", "0x30", "0+57x30")
	core("burst", "0", "0+60x10 600x19", "0x10 60+60x19", "0x30")
	core("rebooted", "0", "900+3x9 _x5 0+3x15", "9000+57x9 _x5 0+57x15", "0x9 _x5 0x15")
	for instance, available := range map[string]string{"short": "5x9 50x20", "below": "11x30", "peak": "1x3 50x26"} {
		h.add("node_memory_MemTotal_bytes", fmt.Sprintf("instance=%q", instance), "100x30")
		h.add("node_memory_MemAvailable_bytes", fmt.Sprintf("instance=%q", instance), available)
	}
	h.expect(t,
		"5 +HostMemoryHigh: short uses 95% of its memory", "10 -HostMemoryHigh: short uses 95% of its memory",
		"16 +HostCPUHigh: busy uses 95% of its CPU time")
}

func TestHostDisks(t *testing.T) {
	t.Parallel()
	h := hostHistory{step: 5 * time.Minute, to: 8 * time.Hour}
	h.disk("/full", "ext4", 0, "50x11 600x84")
	h.disk("/filling", "xfs", 0, "450-3x47 900x48")
	h.disk("/below", "ext4", 0, "110x96")
	h.disk("/slow", "ext4", 0, "450-1x96")
	h.disk("/roomy", "ext4", 0, "990-5x96")
	h.disk("/copied", "ext4", 0, "800x47 200x48")
	h.disk("/cleaned", "ext4", 0, strings.Repeat("400-10x11 ", 9))
	h.disk("/run", "tmpfs", 0, "384-4x96")
	h.disk("/snap", "squashfs", 1, "0x96")
	h.disk("/share", "nfs4", 1, "384-4x96")
	h.add("node_filesystem_size_bytes", `mountpoint="/sizeless"`, "0x96")
	h.add("node_filesystem_avail_bytes", `mountpoint="/sizeless"`, "0x96")
	h.expect(t,
		"5 +HostDiskFull: /full on a is 95% full", "60 -HostDiskFull: /full on a is 95% full",
		"65 +HostDiskFilling: /filling on a will be full within a day",
		"270 -HostDiskFilling: /filling on a will be full within a day")
}

func TestHostDisksAsDfCountsThem(t *testing.T) {
	t.Parallel()
	h := hostHistory{step: 5 * time.Minute, to: 10 * time.Minute}
	f := func(mountpoint string, readOnly, available, free, inodes, freeInodes int) {
		h.disk(mountpoint, "ext4", readOnly, fmt.Sprint(available, "x2"))
		labels := fmt.Sprintf(`job="any",instance="a",mountpoint=%q,fstype="ext4"`, mountpoint)
		for name, value := range map[string]int{"free_bytes": free, "files": inodes, "files_free": freeInodes} {
			h.add("node_filesystem_"+name, labels, fmt.Sprint(value, "x2"))
		}
	}
	f("/reserved", 0, 80, 880, 100, 50)
	f("/full", 0, 40, 240, 100, 50)
	f("/inodes", 0, 500, 500, 100, 0)
	f("/uncounted", 0, 500, 500, 0, 0)
	f("/image", 1, 0, 0, 100, 0)
	h.expect(t, "5 +HostDiskFull: /full on a is 95% full", "5 +HostInodesFull: /inodes on a uses 100% of its inodes")
}

// TestOneAlertForEachOutage evaluates the cluster's alerts with and without those for hosts.
func TestOneAlertForEachOutage(t *testing.T) {
	t.Parallel()
	all, err := os.ReadFile("../../deploy/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	own := commands.OwnAlerts(all)
	const dies, ends = "1x1 0x20", "1x1 stale"
	h := hostHistory{step: time.Minute, to: 20 * time.Minute, files: []string{hostalerts.Rules, string(own)}}
	h.target("node", "dead:9100", dies, ends)
	h.target("db", "dead:9187", dies, "")
	h.target("raftmetrics", "dead", dies, "")
	h.target("node", "alive:9100", dies, ends)
	h.target("db", "alive:9187", dies, "")
	h.target("raftmetrics", "alive", "1x20", "")
	h.target("raftmetrics", "node-3", dies, "")
	h.add("raftmetrics_nodes", `state="silent"`, "0x1 2x20")
	h.add("raftmetrics_targets", `health="down"`, "0x1 6x20")
	h.add("raftmetrics_under_replicated_shards", "", "0x1 8x20")
	const node3, target = "4 +RaftMetricsDown: node-3 is unreachable", "7 +RaftMetricsTargetsDown: "
	h.expect(t, "3 +HostDown: alive:9100 is down", "3 +HostDown: dead:9100 is down", node3,
		target+"alive:9187 of the job db is down")
	h.files = h.files[1:]
	h.expect(t, "4 +RaftMetricsDown: dead is unreachable", node3,
		target+"alive:9100 of the job node is down", target+"alive:9187 of the job db is down",
		target+"dead:9100 of the job node is down", target+"dead:9187 of the job db is down")

	// In a Prometheus server, a dead target of its own does not hide those of the cluster.
	h = hostHistory{step: time.Minute, to: 20 * time.Minute, files: []string{string(all)}}
	h.target("db", "other:9187", dies, "")
	h.add("raftmetrics_targets", `health="down",instance="node-1"`, "0x1 6x20")
	h.expect(t, "7 +RaftMetricsScrapesFail: node-1 cannot scrape 6 of its targets; raftmetrics targets says which",
		target+"other:9187 of the job db is down")
}
