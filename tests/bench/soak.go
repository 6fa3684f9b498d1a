package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const (
	soakSeries   = 3700
	soakMetrics  = 37
	soakInterval = 5 * time.Second
	// After soakRound intervals a tenth of the series is replaced, and the node deletes, flushes and backs up.
	soakRound = 12
	soakRules = `groups: [{name: soak, interval: 15s, rules: [{record: total, expr: "sum(rate(m1[5m]))"},
		{alert: High, expr: "m2 > 900", for: 30s}]}]`
)

// measureSoak prints the memory of a lightly loaded node over -span, which passes -speed times faster than real time.
// It prints to standard error as it goes, since the tables of other shapes appear only at the end.
func measureSoak(ctx context.Context, o options, folder string, _ io.Writer) error {
	o.environment = []string{"SERIES_END_AFTER=1m"}
	pause := time.Duration(float64(soakInterval) / cmp.Or(o.speed, 1))
	return withArchivedNode(ctx, o, filepath.Join(folder, "soak"), 10, func(n archivedNode) error {
		err := n.request(ctx, "PUT", "/rules/soak", soakRules)
		_, _ = fmt.Fprintln(os.Stderr,
			"| minute | flush | anonymous MiB | of Go's runtime | outside it |\n|---|---|---|---|---|")
		began := time.Now()
		for i := 0; err == nil && i <= int(cmp.Or(o.span, 70*time.Minute)/soakInterval); i++ {
			err = errors.Join(fleet.Pause(ctx, time.Until(began.Add(time.Duration(i)*pause))), n.soakStep(ctx, i))
		}
		return err
	})
}

func (n archivedNode) soakStep(ctx context.Context, step int) error {
	round := step / soakRound
	err := errors.Join(n.writeSeries(ctx, soakSeries, time.Now(), func(i int) string {
		if i%10 == 0 {
			return fmt.Sprintf("m%d,i=%d,round=%d", i%soakMetrics, i, round)
		}
		return fmt.Sprintf("m%d,i=%d", i%soakMetrics, i)
	}), n.request(ctx, "GET", fmt.Sprintf("/api/v1/query?query=sum(rate(m%d[10m]))", step%soakMetrics), ""))
	if err != nil || step%soakRound != 0 {
		return err
	}
	return errors.Join(
		n.printMemory(ctx, round, "before"),
		n.request(ctx, "DELETE", fmt.Sprint("/metrics/m0?tag.round=", max(0, round-3)), ""),
		n.request(ctx, "POST", "/cluster/flush", ""),
		n.printMemory(ctx, round, "after"), // a flush empties DuckDB's buffer pool
		n.request(ctx, "GET", "/aggregate?metric=old&agg=p50", ""),
		n.request(ctx, "GET", "/cluster/backup", ""),
	)
}

func (n archivedNode) printMemory(ctx context.Context, minute int, flush string) error {
	ofGo, native, err := n.memoryShares(ctx)
	_, _ = fmt.Fprintf(os.Stderr, "| %d | %s | %.0f | %.0f | %.0f |\n", minute, flush, ofGo+native, ofGo, native)
	return err
}

// memoryShares divides the node's anonymous memory, in MiB, between Go's runtime and the rest, mostly DuckDB.
func (n archivedNode) memoryShares(ctx context.Context) (ofGo, native float64, _ error) {
	response, err := n.api.Do(ctx, "GET", "/metrics", "")
	gauge := func(name string) (value float64) {
		_, rest, _ := strings.Cut(response.Body, "\n"+name+" ")
		_, missing := fmt.Sscan(rest, &value)
		err = errors.Join(err, missing)
		return value / (1 << 20)
	}
	ofGo = gauge("go_memstats_sys_bytes") - gauge("go_memstats_heap_released_bytes")
	return ofGo, float64(n.anonymous())/(1<<20) - ofGo, err
}
