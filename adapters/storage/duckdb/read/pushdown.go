package read

import (
	"context"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Pushdown evaluates range functions on shards, which must be sorted. Each goroutine decodes one series at a time. It
// returns ErrRewritten if rows were removed in the meantime.
func (s *Reader) Pushdown(ctx context.Context, shards []Shard, q rangefunc.Query, hold bool) (rangefunc.Result, error) {
	memory := newLendingBudget(q.MemoryBudget())
	q = q.WithMemoryBudget(memory)
	to := newPushdownReceiver(q, memory)
	if err := s.readInto(ctx, shards, q.Samples(), hold, to); err != nil {
		return nil, err
	}
	return to.builder.Result(), nil
}

// pushdownReceiver adds series to a rangefunc.Builder.
type pushdownReceiver struct {
	query   rangefunc.Query
	memory  *lendingBudget // of query
	builder *rangefunc.Builder
	tags    catalog.Parts
	rollups seriesRollups // of the series that are being scanned and have not been added yet
}

func newPushdownReceiver(q rangefunc.Query, memory *lendingBudget) *pushdownReceiver {
	return &pushdownReceiver{query: q, memory: memory, builder: rangefunc.NewBuilder(q)}
}

func (w *pushdownReceiver) retainsColumns() bool { return false }
func (w *pushdownReceiver) defers(int) bool      { return false }
func (w *pushdownReceiver) isDone(part int) bool { return w.builder.IsRejected(part) }

func (w *pushdownReceiver) neededTags(part int) []string { return w.query.Parts()[part].NeededTags() }

func (w *pushdownReceiver) newest(part int, found []rawdata.Series) error {
	for i := range found {
		series := rangefunc.Series{Tags: found[i].Series.Tags(), Columns: found[i].Columns}
		if err := w.add(part, series, func() error { return nil }); err != nil {
			return err
		}
	}
	return nil
}

func (w *pushdownReceiver) series(
	ctx context.Context, part int, p *selection, id catalog.SeriesID, found rawdata.Series,
) error {
	series := rangefunc.Series{Tags: p.view.Series().Tags(id, &w.tags), Columns: found.Columns, Rollups: w.rollups[id]}
	delete(w.rollups, id)
	workload.Yield(w.query.Steps())
	add := func(s rangefunc.Series) error {
		return w.add(part, s, func() error {
			workload.Yield(workload.Turn)
			return context.Cause(ctx)
		})
	}
	if p.reuse == nil {
		return add(series)
	}
	if w.memory.isRecalled.Load() {
		p.reuse.stopRecording()
	}
	return p.reuse.addSeries(id, series, add)
}

var pushdownScratch = sync.Pool{New: func() any { return new(rangefunc.Scratch) }}

func (w *pushdownReceiver) add(part int, s rangefunc.Series, ended func() error) error {
	scratch, _ := pushdownScratch.Get().(*rangefunc.Scratch)
	err := w.builder.Add(part, s, scratch, ended)
	if rawdata.LenOf(s.Columns) <= freeSamples {
		pushdownScratch.Put(scratch)
	}
	return err
}

func (w *pushdownReceiver) scan(ctx context.Context, c *sampleCollector, p *selection) error {
	// Cached chunks are cheaper than a statement.
	if w.query.UsesRollups(c.selector) && c.admit != admitFirst && !p.usesMiddles() {
		return w.scanRollups(ctx, c, p)
	}
	return c.scan(ctx, *p, nil)
}

func (w *pushdownReceiver) fork() (_ receiver, join func()) {
	other := newPushdownReceiver(w.query, w.memory)
	return other, func() { w.builder.Merge(other.builder.Result()) }
}
