package e2e

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// BenchmarkArchiveSmallMetrics reports the CPU time in which a node with eight shards writes, verifies and drops one
// day of one metric with hourly samples. With -binary it measures another version.
func BenchmarkArchiveSmallMetrics(b *testing.B) {
	const metrics, days = 300, 3
	for _, series := range []int{1, 10, 50} {
		b.Run(fmt.Sprint("series=", series), func(b *testing.B) {
			var cpu time.Duration
			for b.Loop() {
				cpu += archivingCPU(b, metrics, series, days)
			}
			b.ReportMetric(cpu.Seconds()*1000/float64(b.N*metrics*days), "cpu-ms/metric-day")
		})
	}
}

func archivingCPU(b *testing.B, metrics, series int, days archive.Day) time.Duration {
	b.Helper()
	folder := b.TempDir()
	var p *node.Process
	var c *node.Client
	open := func() {
		var err error
		if p, err = node.Start(b.Context(), nodetest.Binary(), folder, "QUERY_CACHE_MEMORY_LIMIT=32MiB"); err != nil {
			b.Fatal(err)
		}
		c = p.NewClient(1)
	}
	kill := func() {
		c.Close()
		p.Kill()
	}
	open()
	defer kill()
	send := func(method, path, body string) {
		if r, err := c.Do(b.Context(), method, path, body); err != nil || r.Status >= http.StatusMultipleChoices {
			b.Fatalf("%s %s: %+v, %v", method, path, r, err)
		}
	}
	end := archive.DayOf(metric.Timestamp(time.Now().UnixMicro())) - 1
	for at := (end - days).Start().Time(); !at.After(end.Start().Time()); at = at.Add(time.Hour) {
		var lines strings.Builder
		for i := range metrics * series {
			fmt.Fprintf(&lines, "m%d,host=h%d value=%d %d\n", i/series, i%series, i+at.Hour(), at.Unix())
		}
		send(http.MethodPost, "/write?precision=s", lines.String())
	}
	// Shards keep their newest chunks in memory. These samples displace the days that are due, as a week of use does.
	for minute := range 200 {
		var lines strings.Builder
		for i := range 5000 {
			fmt.Fprintf(&lines, "recent,host=h%d value=%g %d\n", i%100, math.Sin(float64(minute*5000+i)),
				end.Start().Time().Unix()+int64(minute*60+i/100))
		}
		send(http.MethodPost, "/write?precision=s", lines.String())
	}
	send(http.MethodPost, "/cluster/flush", "")
	kill()
	open()
	before := node.CPUOf(p.PID())
	send(http.MethodPut, "/cluster/archive",
		fmt.Sprintf(`{"url":%q,"after":"1d","keep_local":"1d","start":true}`, b.TempDir()))
	if err := fleet.Await(b.Context(), 10*time.Minute, func(ctx context.Context) error {
		var status archiveStatus
		if err := c.Get(ctx, "/cluster/archive", &status); err != nil || status.DroppedBefore >= end.String() {
			return err
		}
		return fmt.Errorf("the archive is %+v", status)
	}); err != nil {
		b.Fatal(err)
	}
	return node.CPUOf(p.PID()) - before
}
