package archive

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
)

// narrowShards reject results with many series.
type narrowShards struct {
	*world
	seriesMax int
	reads     int
}

func (n *narrowShards) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	switch op := op.(type) {
	case reads.Samples:
		return n.Samples(ctx, target.Read, op.Query)
	case reads.PlanPage:
		return rawdata.OnePage, nil
	case reads.List:
		return n.ListSeries(ctx, target.Read, op.Listing)
	}
	return nil, reads.Unsupported(op)
}

func (n *narrowShards) Samples(ctx context.Context, read consistency.Read, q rawdata.Query) (rawdata.Result, error) {
	n.reads++
	result, err := n.world.Samples(ctx, read, q)
	if len(slices.Concat(result...)) > n.seriesMax {
		return nil, query.ErrTableTooLarge
	}
	return result, err
}

func (n *narrowShards) ListSeries(ctx context.Context, read consistency.Read, l metric.Listing) ([]string, error) {
	if l.Kind() != metric.ListSeries {
		return n.world.ListSeries(ctx, read, l)
	}
	var keys []string
	for _, s := range n.local {
		if l.Covers(s.name()) && s.Key > l.After() {
			keys = append(keys, s.Key)
		}
	}
	return l.Merge([][]string{keys, nil}), nil
}

func TestDayOfAnySize(t *testing.T) {
	for _, shards := range []*narrowShards{{seriesMax: 1}, {seriesMax: 7}, {seriesMax: 45}} {
		w := withHistory(t)
		for i := range 60 {
			at := (today - 8).Start() + metric.Timestamp(i)
			w.record(fmt.Sprintf(`m{n="%d"}`, i), at)
			w.record(`m{n="long"}`, at)
			w.record(fmt.Sprintf("n%02d", i/3), at)
		}
		shards.world = w
		w.archiver.Shards = ShardSource{
			Placement: w.cluster.Blueprint().Shards, Querier: shards, Binder: w,
			Page: cursor.Size{Samples: 40, Series: 9},
		}
		w.settle()
		w.wantDays(today-2, today-5)
	}
}

func TestSmallMetricsAreReadTogether(t *testing.T) {
	const metrics = 500
	w := newWorld(t, "first")
	for i := range metrics {
		w.record(fmt.Sprintf("m%03d", i), today.Start())
	}
	shards := &narrowShards{world: w, seriesMax: metrics}
	source := ShardSource{Placement: w.cluster.Blueprint().Shards, Querier: shards}
	v, _, err := w.WriteDay(t.Context(), url, today, "x", source.Read(today))
	if all, _, _ := w.samplesOf(url, v); err != nil || len(all) != metrics || shards.reads > 6 {
		t.Errorf("%d samples in %d reads, %v; want %d in 6", len(all), shards.reads, err, metrics)
	}
}
