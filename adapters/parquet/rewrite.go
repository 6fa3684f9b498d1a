package parquet

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// Rewrite implements outbound.ArchiveFiles.
func (a *Archive) Rewrite(
	ctx context.Context, url string, old archive.Version, attempt string, hidden archive.Hidden,
) (archive.Version, bool, error) {
	r := a.newReader(archive.View{URL: url, Hidden: hidden})
	r.singlePass = true
	m, err := r.manifest(ctx, old)
	if err != nil {
		return archive.Version{}, false, err
	}
	w, err := a.newDayWriter(url, old.Day, attempt)
	if err != nil {
		return archive.Version{}, false, err
	}
	changed := false
	for _, p := range m.Parts {
		rewritten, err := r.rewritePart(ctx, p, w)
		if err != nil {
			return archive.Version{}, false, err
		}
		changed = changed || rewritten
	}
	if !changed {
		return old, true, nil
	}
	return w.finish(ctx)
}

// rewritePart gives w the visible samples of a part, or the part itself if it has no others.
func (r *reader) rewritePart(ctx context.Context, p *part, w *dayWriter) (rewritten bool, err error) {
	pieces, err := r.pieces(ctx, p, "")
	if err != nil {
		return false, err
	}
	visible, hidden, err := r.partition(p, pieces)
	if err != nil {
		return false, err
	}
	if hidden, err = r.occupied(ctx, p, hidden); err != nil {
		return false, err
	}
	hasEvents, err := r.hasDeletedEvents(ctx, p, visible)
	if err != nil {
		return false, err
	}
	if len(hidden) == 0 && !hasEvents {
		return false, w.list(p, pieces)
	}
	if err := r.samples(ctx, p, visible, func(t *target, times []int64, values []float64) error {
		return w.add(ctx, t.series, times, values)
	}); err != nil {
		return false, err
	}
	return true, w.endPart(ctx)
}
