package scrape_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// trappedAppender calls trap with the name of each metric, and with "commit".
type trappedAppender struct {
	storage.AppenderV2
	trap func(place string)
}

func (a trappedAppender) Append(
	ref storage.SeriesRef, ls labels.Labels, start, at int64, v float64, h *histogram.Histogram,
	fh *histogram.FloatHistogram, opts storage.AOptions,
) (storage.SeriesRef, error) {
	a.trap(ls.Get("__name__"))
	return a.AppenderV2.Append(ref, ls, start, at, v, h, fh, opts)
}

func (a trappedAppender) Commit() error {
	a.trap("commit")
	return a.AppenderV2.Commit()
}

func TestPanicFailsOnlyTheScrape(t *testing.T) {
	t.Parallel()
	for place, health := range map[string]target.Health{
		"fetch": target.Down, "a": target.Down, "up": target.Down, "commit": target.Up,
	} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			var repaired atomic.Bool
			var panics atomic.Int32
			trap := func(reached string) {
				if reached == place && !repaired.Load() {
					panics.Add(1)
					panic("bug")
				}
			}
			r := start(t, jobOf(t, "scrape_interval: 200ms", exporter(t, plain, "a 1\n")), func(c *scrape.Config) {
				next := c.Storage
				c.Storage = appenders(func(ctx context.Context, slot target.Slot) storage.AppenderV2 {
					return trappedAppender{next.Appender(ctx, slot), trap}
				})
				c.ReserveBody = func(func()) (scrape.BodyReservation, bool) {
					trap("fetch")
					return unlimitedMemory{}, true
				}
			})
			r.awaitTarget("j", health, "panic")
			r.await("more panics than a target may have pending commits", func() bool { return panics.Load() > 8 })
			if place == "fetch" || place == "a" {
				r.await("up 0", func() bool { return slices.Contains(r.values("up"), "0") })
			}
			repaired.Store(true)
			r.await("a sample", func() bool { return slices.Contains(r.values("a"), "1") })
		})
	}
}
