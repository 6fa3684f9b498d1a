package parquet

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ReadDay implements outbound.ArchiveFiles.
func (a *Archive) ReadDay(
	ctx context.Context, url string, v archive.Version, hidden archive.Hidden, visit outbound.SampleVisitor,
) error {
	r := a.newReader(archive.View{URL: url, Hidden: hidden})
	r.singlePass = true
	m, err := r.manifest(ctx, v)
	if err != nil {
		return err
	}
	for _, p := range m.Parts {
		pieces, err := r.pieces(ctx, p, "")
		if err != nil {
			return err
		}
		visible, _, err := r.partition(p, pieces)
		if err != nil {
			return err
		}
		if err := r.samples(ctx, p, visible, func(t *target, times []int64, values []float64) error {
			return visit(t.series, times, values)
		}); err != nil {
			return err
		}
	}
	return nil
}

// partition divides the pieces of a part into their visible and their hidden times.
func (r *reader) partition(p *part, pieces []piece) (visible, hidden []target, _ error) {
	s := selection{hidden: r.view.Hidden, within: metric.AllTime}
	for i := range pieces {
		t, err := s.target(&pieces[i])
		if err != nil {
			return nil, nil, p.Series.damaged(err)
		}
		if len(t.spans) > 0 || t.byRecord {
			visible = append(visible, t)
		}
		t.spans = metric.Intervals{t.times()}.Without(t.spans...)
		t.restSpans = metric.Intervals{t.times()}.Without(t.restSpans...)
		t.deleted = nil
		hidden = append(hidden, t)
	}
	return visible, hidden, nil
}
