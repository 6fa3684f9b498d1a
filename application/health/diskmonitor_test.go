package health_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

type nodeReports ownership.Reports

func (r *nodeReports) View() *ownership.View { return ownership.NewView(ownership.Reports(*r)) }

// fastNodes returns the reports of nodes with fast disks.
func fastNodes(t *testing.T, names ...string) *nodeReports {
	t.Helper()
	reports := &nodeReports{}
	for _, name := range names {
		status := ownership.Status{Disk: ownership.Disk{Peak: time.Millisecond}}
		reports.Live = append(reports.Live, ownership.Report{Node: states.ID(t, name), Status: status})
	}
	return reports
}

// idleLog gets no writes but probes, which have the latency next.
type idleLog struct {
	last, next time.Duration
	written    time.Time
}

func (l *idleLog) LogLatency() (latency, idle time.Duration) { return l.last, time.Since(l.written) }

func (l *idleLog) ProbeLog() {
	l.last = l.next
	l.written = time.Now()
}

func TestDiskMonitorOnAnIdleNode(t *testing.T) {
	f := func(log idleLog, want string, nodes ...string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			log.written = time.Now()
			reports := fastNodes(t, nodes...)
			m := &health.DiskMonitor{
				Self: states.ID(t, "a"), Log: &log, Space: &health.Disk{}, Reports: reports,
				Reporter: health.New(health.Node{}, states.Clock{}), Clock: states.Clock{}, Timer: states.Clock{},
			}
			m.Reporter.Opened()
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if err := m.Run(ctx); err != nil {
				t.Fatal(err)
			}
			reports.Live[0].Disk = m.Status()
			for _, code := range []string{"disk_failed", "disk_slow"} {
				got := finder(&health.Member{Reports: reports})(code)
				if strings.Contains(got, "on a (") != (code == want) {
					t.Errorf("%s on %v: %q, want the problem %q", code, nodes, got, want)
				}
			}
			if ready := m.Reporter.Health(ctx).Ready; ready == (want == "disk_failed") {
				t.Errorf("ready %v with the problem %q", ready, want)
			}
		})
	}
	f(idleLog{next: time.Second}, "disk_failed", "a", "b", "c")
	f(idleLog{last: time.Second, next: time.Millisecond}, "", "a", "b", "c")
	f(idleLog{last: time.Second, next: time.Second}, "disk_slow", "a")
	f(idleLog{last: time.Second, next: time.Millisecond}, "", "a")
	f(idleLog{next: time.Second}, "", "a") // it is not probed
}

func TestUpgradeIsPendingOnceAllNodesSupportIt(t *testing.T) {
	f := func(other cluster.FormatLevel, unknown int, want string) {
		t.Helper()
		reports := fastNodes(t, "a", "b")
		reports.Live[0].FormatLevel = 3
		reports.Live[1].FormatLevel = other
		reports.Unknown = unknown
		got := finder(&health.Member{Reports: reports, View: meta.NewView(states.New(t, "a", "b"))})("upgrade_pending")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(3, 0, "uses format level 1 and all nodes support level 3")
	f(3, 1, "")
	f(1, 0, "")
	f(0, 0, "")
}
