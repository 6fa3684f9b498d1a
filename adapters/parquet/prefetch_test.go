package parquet

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
)

// TestAggregationsFetchAhead has a store that serves no file of one kind until it has several requests for them.
func TestAggregationsFetchAhead(t *testing.T) {
	t.Parallel()
	const days, together = aheadPartsMax + 2, 4
	expect := func(kind, window string, detail aggregate.Detail) {
		t.Helper()
		f := newFixture(t, Options{})
		for d := someDay; d < someDay+days; d++ {
			f.write(t, d, sourceOf(regular("m", d, 48)))
		}
		for _, v := range f.view.Versions { // as after a query that needed only the manifests
			must(f.newReader(f.view).excerpt(t.Context(), v, "m"))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		serving, serve := context.WithCancel(ctx)
		defer serve()
		var requests atomic.Int32
		f.store.opening = func(_ context.Context, name string) error {
			if strings.Contains(name, kind) {
				if requests.Add(1) == together {
					serve()
				}
				<-serving.Done()
			}
			return nil
		}
		spec := aggregate.QuerySpec{Metric: named("m"), Window: must(calendar.ParseWindow(window)), Detail: detail}
		_, err := f.ArchivePartials(ctx, f.view, must(aggregate.NewQuery(spec)))
		if n, held := requests.Load(), f.cache.aheadBytes.Load(); err != nil || n != days || held != 0 {
			t.Errorf("error %v, %d requests, %d bytes still held; want none, %d and 0", err, n, held, days)
		}
	}
	expect("series-", "30m", 0)
	expect("hours-", "90m", 0)
	expect("samples-", "90m", 0)
	expect("samples-", "30m", 0)
	expect("samples-", "1d", aggregate.DetailSpread)
	expect("samples-", "12h", aggregate.DetailSteps)
	expect("series-", "1d", aggregate.DetailSteps)
}
