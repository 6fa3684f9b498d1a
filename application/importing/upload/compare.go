package upload

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// compare stops if rows without IDs may be stored samples in another form, unless the user has said how they count.
// With Syncs it deletes the samples that the input lacks instead.
func (u *upload) compare(ctx context.Context, p *part) error {
	id := u.identity
	hasPlainSide := p.firstFile <= p.lastFile || p.meetsPlainSamples
	if id.IsNew || (id.Adds && !id.Syncs) || !hasPlainSide {
		return nil
	}
	diff, err := u.diffOf(ctx, p)
	switch {
	case err != nil || diff == nil:
		return err
	case id.Syncs && diff.Refusal == 0:
		return u.target.DeleteMissing(ctx, diff)
	case id.Syncs || diff.Finding != 0:
		stop := &inbound.DoublingError{Doubling: inbound.Revision, Diff: diff}
		if !diff.Row.Series.IsZero() {
			note(&stop.Matches, diff.Row, diff.Sample)
		}
		return stop
	case p.mode == merge.Append && diff.Present > 0:
		return &inbound.DoublingError{Doubling: inbound.Overlap, Overlaps: inbound.Overlaps{Repeated: diff.Present}}
	}
	return nil
}

// diffOf sorts the stored samples among the rows, and compares both. It returns nil if there are none.
func (u *upload) diffOf(ctx context.Context, p *part) (*revision.Diff, error) {
	id := u.identity
	for _, name := range id.EmptyMetrics {
		p.input.AddEmpty(name)
	}
	stored := &storedSamples{part: p, scope: p.input.Scope(id.Period, id.Zone)}
	for _, name := range stored.scope.Metrics() {
		if err := u.gatherSamples(ctx, name, stored); err != nil {
			return nil, err
		}
	}
	if stored.both == nil {
		return nil, nil
	}
	differ := revision.NewDiffer(stored.scope, revision.Options{
		Replaces: p.mode == merge.Replace && !id.Syncs, Syncs: id.Syncs, HasEvents: p.events > 0,
		IsSampled: stored.isSampled, Columns: id.ColumnTags, ClosedBefore: id.ClosedBefore,
	})
	files := u.newFileMerger(p, func(r row) error {
		differ.Add(r)
		return nil
	})
	err := stored.both.each(func(r row) error {
		switch {
		case r.IsPoint || r.At == merge.Untimed:
			return nil
		case r.Source != merge.StoredSource:
			return files.add(r)
		}
		err := files.flush() // The samples of a slot follow its rows.
		differ.Add(r)
		return cmp.Or(err, ctx.Err())
	})
	if err != nil {
		return nil, err
	}
	if err := files.flush(); err != nil {
		return nil, err
	}
	return differ.Finish(), nil
}

// storedSamples collects the samples that a part is compared with.
type storedSamples struct {
	part  *part
	scope *revision.Scope

	both      *sorter // the rows and the samples; nil until there is a sample
	isSampled bool    // only the first samples of other sources are there
	rows      []merge.Row
	err       error // of the spool
}

// gatherSamples reads all samples of the input's source. Of other sources it reads only the first ones, so that one
// host's backfill does not scan thousands of others. One read serves both purposes if the time range has few samples.
func (u *upload) gatherSamples(ctx context.Context, name metric.Metric, stored *storedSamples) error {
	own, wider := stored.scope.Selections(name)
	var first []rawdata.Run
	values := 0
	if err := u.target.Scan(ctx, wider, u.limits.othersMax, func(run rawdata.Run) {
		run.Times, run.Values = slices.Clone(run.Times), slices.Clone(run.Values)
		first = append(first, run)
		values += len(run.Values)
	}); err != nil {
		return err
	}
	isComplete := values < u.limits.othersMax
	for _, run := range first {
		ownTimes, copiedTimes := stored.scope.Relation(run.Series)
		stored.add(run, copiedTimes)
		if isComplete {
			stored.add(run, ownTimes)
		}
	}
	if isComplete {
		return stored.err
	}
	stored.isSampled = true
	err := u.target.Scan(ctx, own, 0, func(run rawdata.Run) {
		ownTimes, _ := stored.scope.Relation(run.Series)
		stored.add(run, ownTimes)
	})
	return cmp.Or(err, stored.err)
}

// add adds the samples of a run that lie in some times.
func (s *storedSamples) add(run rawdata.Run, times metric.Intervals) {
	if len(times) == 0 {
		return
	}
	s.rows = merge.AppendRows(s.rows[:0], 0, rawdata.ColumnOf(run.Times, run.Values))
	for _, r := range s.rows {
		if !times.Contains(int64(r.At)) {
			continue
		}
		if s.both == nil {
			s.both, s.err = s.part.fork()
		}
		if s.err != nil {
			return
		}
		sample := storedRow(run.Series, r)
		sample.Mode = s.part.mode
		s.err = s.both.add(sample)
	}
}
