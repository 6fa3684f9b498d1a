package read

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalogue"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// Sweep answers a query for functions of ranges from shards, ascending. It keeps the samples of one series at a time. It returns
// ErrRewritten if rows were removed meanwhile.
func (s *Reader) Sweep(ctx context.Context, shards []Shard, q rangefunc.Query, hold bool) (rangefunc.Answer, error) {
	b := rangefunc.NewBuilder(q)
	if err := s.pass(ctx, shards, q.Samples(), hold, &sweeping{builder: b, budget: q.Samples().Budget()}); err != nil {
		return nil, err
	}
	return b.Answer(), nil
}

// sweeping is the receiver that adds series to a builder.
type sweeping struct {
	builder *rangefunc.Builder
	budget  *rawdata.Budget
	tags    catalogue.Parts
}

func (w *sweeping) keeps() bool { return false }

func (w *sweeping) newest(selector int, found []rawdata.Series) error {
	for i := range found {
		if err := w.add(selector, found[i].Series.Tags(), found[i].Columns); err != nil {
			return err
		}
	}
	return nil
}

func (w *sweeping) series(selector int, p *selection, id catalogue.SeriesID, columns []rawdata.Column) error {
	return w.add(selector, p.view.Series().Tags(id, &w.tags), columns)
}

func (w *sweeping) add(part int, tags metric.Tags, columns []rawdata.Column) error {
	if err := w.budget.Pass(rawdata.LenOf(columns)); err != nil {
		return err
	}
	return w.builder.Add(part, tags, columns)
}
