package scrape_test

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// testCluster implements scrape.Cluster. Its zero value has several nodes, and all features.
type testCluster struct{ alone bool }

func (c testCluster) IsAlone() bool { return c.alone }

// fixedClock is a cluster clock that stands still.
type fixedClock struct {
	states.Clock
	now time.Time
}

func (c fixedClock) Now() time.Time { return c.now }

// appenders implements scrape.Storage with appenders that are committed one by one.
type appenders func(context.Context, target.Slot) storage.AppenderV2

func (f appenders) Appender(ctx context.Context, slot target.Slot) storage.AppenderV2 {
	return f(ctx, slot)
}

func (appenders) CommitAll(all []storage.AppenderV2) (errs []error) {
	for _, a := range all {
		errs = append(errs, a.Commit())
	}
	return errs
}
