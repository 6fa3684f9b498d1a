package duckdb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Usage returns, without blocking, the size of the blocks in use, less the deleted rows that Measure has found and the
// dead rows of sealed files. It divides that of a file among its runs by their samples.
func (s *Store) Usage() (usage archive.Usage) {
	for _, r := range s.open() {
		for _, f := range shardfile.ByFile(r.head.Runs()) {
			bytes := bytesize.Size(r.head.Space().Live())
			if f.File != nil {
				bytes = bytesize.Size(r.sealed.reviews.last(f.File).LiveBytes(f.File))
			}
			usage = append(usage, divideBySamples(bytes, f.Runs)...)
		}
	}
	return usage
}

// Measure vacuums the file of a shard and breaks down its blocks in use, without deleted rows. It reads the samples
// from the day future on, and those that the policy keeps forever. It fails for a file with a bad block, in which
// expired rows can be neither weighed nor reliably freed.
func (s *Store) Measure(
	ctx context.Context, id shard.ID, policy metric.RetentionPolicy, future archive.Day,
) (b archive.Breakdown, err error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return b, err
	}
	defer end()
	r, err := s.replica(id)
	if err != nil {
		return b, err
	}
	defer s.sessions.Shrink(running)
	r.maintaining.Lock() // A seal would move runs between the two measurements.
	defer r.maintaining.Unlock()
	if b, err = s.breakDown(running, r, policy, int64(future.Start())); err != nil {
		return b, fmt.Errorf("measure shard %d: %w", id, err)
	}
	sealed, err := r.breakDownSealed(running, policy, future)
	if err != nil {
		return b, fmt.Errorf("measure shard %d: %w", id, err)
	}
	return b.Plus(sealed), nil
}

// breakDownSealed weighs what the sealed files of r have of samples that are neither masked nor expired. Counting the
// others would make a size limit expire further days until their files are rewritten.
func (r *replica) breakDownSealed(
	ctx context.Context, policy metric.RetentionPolicy, future archive.Day,
) (b archive.Breakdown, err error) {
	series, cutoffs := r.table.Series(), shardfile.Cutoffs(r.table.Cutoffs())
	days := map[archive.Day]float64{}
	var inFuture, forever float64
	err = r.sourceOf(r.head.Runs()).EachLiveDay(ctx, func(run *shardfile.Run, t, _ shardfile.DayTotal) {
		bytes := float64(t.Bytes) * float64(run.File.Bytes) / float64(max(1, run.File.Weight))
		switch {
		case !series.HasMetric(t.Metric) || int64((t.Day+1).Start()) <= cutoffs.Of(t.Metric):
		case t.Day >= future:
			inFuture += bytes
		case policy.KeepsForever(series.Name(t.Metric).String()):
			forever += bytes
		default:
			days[t.Day] += bytes
		}
	})
	b.Future, b.Forever = bytesize.Size(inFuture), bytesize.Size(forever)
	for _, day := range slices.Sorted(maps.Keys(days)) {
		b.History = append(b.History, archive.UsageSpan{First: day, End: day + 1, Bytes: bytesize.Size(days[day])})
	}
	return b, err
}

func (s *Store) breakDown(
	ctx context.Context, r *replica, policy metric.RetentionPolicy, futureFrom int64,
) (b archive.Breakdown, err error) {
	ctx, stopSharing := r.head.ShareProgress(ctx)
	defer stopSharing()
	w, err := r.head.Lock()
	if err != nil {
		return b, err
	}
	defer w.Unlock()
	if err := w.Reopen(ctx); err != nil {
		return b, err
	}
	if err := s.vacuum(ctx, r, w); err != nil {
		return b, err
	}
	if d := r.sealed.allDamage(); d != nil {
		return b, d.Fault(r.id)
	}
	runs := r.head.OwnRuns()
	var future, forever shardfile.Weight
	err = w.Weigh(ctx, func(ctx context.Context, scale shardfile.Scale) (err error) {
		if future, err = scale.From(ctx, futureFrom); err != nil {
			return err
		}
		forever, err = scale.MetricsBefore(ctx, futureFrom, policy.KeepsForever)
		return err
	})
	if err != nil {
		return b, err
	}
	for i, run := range runs {
		runs[i].Rows -= future.SamplesIn(run) + forever.SamplesIn(run)
	}
	used := bytesize.Size(r.head.Space().Live())
	b.Future = min(used, bytesize.Size(future.Bytes))
	b.Forever = min(used-b.Future, bytesize.Size(forever.Bytes))
	b.History = divideBySamples(used-b.Future-b.Forever, runs)
	return b, nil
}

func divideBySamples(bytes bytesize.Size, runs []shardfile.Run) (usage archive.Usage) {
	rows := shardfile.RowsOf(runs)
	for _, run := range runs {
		if run.Rows > 0 {
			usage = append(usage, archive.UsageSpan{
				First: archive.DayOf(metric.Timestamp(run.From)), End: archive.DayOf(metric.Timestamp(run.To)) + 1,
				Bytes: bytesize.Size(float64(bytes) * float64(run.Rows) / float64(rows)),
			})
		}
	}
	return usage
}

// vacuum frees the deleted rows of a small, intact file, as far as the disk has space for that. DuckDB frees only whole
// row groups, and in a small file one of them holds many days.
func (s *Store) vacuum(ctx context.Context, r *replica, w head.Writer) error {
	measured, runs := r.head.Space(), r.head.OwnRuns()
	if measured.IsVacuumed() || r.head.Damage() != nil || shardfile.RowsOf(runs) > plan.CopiedRowsMax {
		return nil
	}
	if s.stateOf(r).HasFailedFlush() || w.NeedsReopening() {
		return errors.New("its last write has failed")
	}
	step := func(ctx context.Context, l session.Lease) error {
		if !s.stateOf(r).CanCopyHead() {
			return w.PunchHoles(ctx, l)
		}
		return s.rewriteHead(ctx, w, l, plan.Step{Kind: plan.RewriteHead})
	}
	if err := w.Write(ctx, head.Job{Pool: session.Compactions, Run: step}); err != nil {
		return err
	}
	if r.head.Space().Busy {
		return errors.New("its deleted rows are not freed yet")
	}
	return nil
}
