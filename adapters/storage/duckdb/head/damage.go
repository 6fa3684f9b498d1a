package head

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// symptomsMax bounds the errors that a damage remembers.
	symptomsMax = 256
	// namedSpansMax bounds the ranges of days in a message.
	namedSpansMax = 8
)

// Damage describes the bad blocks of a file whose other blocks are still used. It is immutable once it is published.
type Damage struct {
	windows  []shardfile.Window // those that cannot be read completely, ascending; none if unknown
	symptoms []string           // the errors that it is known to cause, see symptomOf
	cause    error
}

// symptomOf returns the message of a corruption error. It identifies a block by its checksum, but names no file.
func symptomOf(err error) string {
	if e, ok := errors.AsType[*engine.Error](err); ok {
		return e.Error()
	}
	return err.Error()
}

// Spans returns the times of the damaged windows, joined where they are adjacent. d may be nil.
func (d *Damage) Spans() (spans metric.Intervals) {
	if d == nil {
		return nil
	}
	for _, w := range d.windows {
		spans = append(spans, w.Span())
	}
	return metric.Coalesce(spans, 1)
}

// Fault returns the error of the reads that meet the damage.
func (d *Damage) Fault(id shard.ID) *fault.Error {
	err := fault.From(failure.Corrupt(id, d.cause))
	var days []string
	for i, span := range d.Spans() {
		if i == namedSpansMax {
			days = append(days, "and later ones")
			break
		}
		first, last := archive.DayOf(metric.Timestamp(span.From)), archive.DayOf(metric.Timestamp(span.To))
		days = append(days, strings.Join(slices.Compact([]string{first.String(), last.String()}), " to "))
	}
	if len(days) == 0 {
		return err
	}
	return err.WithKindAndMessage(fault.Corrupt, err.Message()+" on these days (UTC): "+strings.Join(days, ", "))
}

// Damage returns the bad blocks of the file, or nil if none is known.
func (f *File) Damage() *Damage { return f.damage.Load() }

// WithRuns returns d, which may be nil, extended by the windows of sealed runs that are damaged.
func (d *Damage) WithRuns(runs []shardfile.Run, cause error) *Damage {
	all := &Damage{windows: shardfile.NewExtent(runs).Overlapping(shardfile.Always), cause: cause}
	if d != nil {
		all.windows = slices.Concat(all.windows, d.windows)
	}
	return all
}

// LocateDamage is locateDamage for an error that this file has caused.
func (f *File) LocateDamage(ctx context.Context, pool session.Pool, cause error) error {
	return locateDamage(ctx, pool, cause, f)
}

// locateDamage finds the file and the days of a corruption error in files, reports the shard, and
// returns an error that names them. It reads the files only for an error that it has not seen before.
func locateDamage(ctx context.Context, pool session.Pool, cause error, files ...*File) error {
	symptom := symptomOf(cause)
	for _, f := range files {
		if d := f.damage.Load(); d != nil && slices.Contains(d.symptoms, symptom) {
			return d.Fault(f.id)
		}
	}
	located := cause
	for _, f := range files {
		d, err := f.survey(ctx, pool, shardfile.NewExtent(f.OwnRuns()).Overlapping(shardfile.Always))
		if d.cause == nil && len(files) > 1 {
			continue
		}
		explains := len(files) == 1 || slices.Contains(d.symptoms, symptom)
		d.cause = cmp.Or(d.cause, cause)
		if err != nil {
			d.symptoms = nil // The next error completes the survey.
		} else if explains {
			d.symptoms = append(d.symptoms, symptom)
		}
		f.damage.Store(d)
		located = d.Fault(f.id)
		f.Report(located)
		if explains {
			break
		}
	}
	return located
}

// recheckDamage forgets the bad blocks that a deletion or the retention has removed.
func (f *File) recheckDamage(ctx context.Context, pool session.Pool) {
	known := f.damage.Load()
	if known == nil {
		return
	}
	d, err := f.survey(ctx, pool, known.windows)
	switch {
	case err != nil:
	case d.cause == nil:
		f.damage.CompareAndSwap(known, nil)
	case len(d.windows) < len(known.windows):
		d.symptoms = nil // The next error surveys the other windows too.
		f.damage.CompareAndSwap(known, d)
	}
}

// survey reads windows of the file, and all of it if they are intact. The damage has no cause if nothing is wrong.
// After an error it is incomplete.
func (f *File) survey(
	ctx context.Context, pool session.Pool, windows []shardfile.Window,
) (*Damage, error) {
	d := &Damage{}
	for _, w := range windows {
		err := withFiles(ctx, pool, []*File{f}, func(ctx context.Context, l session.Lease) error {
			return shardfile.VerifyWindow(ctx, l.Conn, f.catalog, f.Format(), w.Span())
		})
		if d.add(err) {
			d.windows = append(d.windows, w)
		} else if err != nil {
			return d, err
		}
	}
	if d.cause != nil {
		return d, nil //nolint:nilerr // the damage is the result
	}
	err := withFiles(ctx, pool, []*File{f}, func(ctx context.Context, l session.Lease) error {
		_, err := shardfile.Verify(ctx, l.Conn, f.catalog, f.Format())
		return err
	})
	if d.add(err) {
		return d, nil
	}
	return d, err
}

// add records err and returns true if it is caused by corruption.
func (d *Damage) add(err error) bool {
	if !failure.IsCorruption(err) {
		return false
	}
	d.cause = err
	if len(d.symptoms) < symptomsMax {
		d.symptoms = append(d.symptoms, symptomOf(err))
	}
	return true
}
