package duckdb

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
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

// damage describes the bad blocks of a file whose other blocks are still used. It is immutable once it is published.
type damage struct {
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

// spans returns the times of the damaged windows, joined where they are adjacent. d may be nil.
func (d *damage) spans() (spans metric.Intervals) {
	if d == nil {
		return nil
	}
	for _, w := range d.windows {
		spans = append(spans, w.Span())
	}
	return metric.Coalesce(spans, 1)
}

// fault returns the error of the reads that meet the damage.
func (d *damage) fault(id shard.ID) *fault.Error {
	err := fault.From(corrupt(id, d.cause))
	var days []string
	for i, span := range d.spans() {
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

// BadBlocks describes, without blocking, the bad blocks of each shard that is known to have some.
func (s *Store) BadBlocks() (messages []string) {
	for _, r := range s.open() {
		if d := r.allDamage(); d != nil {
			messages = append(messages, d.fault(r.id).Message())
		}
	}
	slices.Sort(messages)
	return messages
}

// locateDamage finds the file and the days of a corruption error in the files of replicas, reports the replica, and
// returns an error that names them. It reads the files only for an error that it has not seen before.
func (s *Store) locateDamage(ctx context.Context, of func(*session) *pool, cause error, replicas ...*replica) error {
	symptom := symptomOf(cause)
	for _, r := range replicas {
		if d := r.damage.Load(); d != nil && slices.Contains(d.symptoms, symptom) {
			return d.fault(r.id)
		}
	}
	located := cause
	for _, r := range replicas {
		d, err := s.survey(ctx, of, r, shardfile.NewExtent(r.headRuns()).Overlapping(shardfile.Always))
		if d.cause == nil && len(replicas) > 1 {
			continue
		}
		explains := len(replicas) == 1 || slices.Contains(d.symptoms, symptom)
		d.cause = cmp.Or(d.cause, cause)
		if err != nil {
			d.symptoms = nil // The next error completes the survey.
		} else if explains {
			d.symptoms = append(d.symptoms, symptom)
		}
		r.damage.Store(d)
		located = d.fault(r.id)
		s.report(r, located)
		if explains {
			break
		}
	}
	return located
}

// recheckDamage forgets the bad blocks of r that a deletion or the retention has removed.
func (s *Store) recheckDamage(ctx context.Context, of func(*session) *pool, r *replica) {
	known := r.damage.Load()
	if known == nil {
		return
	}
	d, err := s.survey(ctx, of, r, known.windows)
	switch {
	case err != nil:
	case d.cause == nil:
		r.damage.CompareAndSwap(known, nil)
	case len(d.windows) < len(known.windows):
		d.symptoms = nil // The next error surveys the other windows too.
		r.damage.CompareAndSwap(known, d)
	}
}

// survey reads windows of the file of r, and all of it if they are intact. The damage has no cause if nothing is wrong.
// After an error it is incomplete.
func (s *Store) survey(
	ctx context.Context, of func(*session) *pool, r *replica, windows []shardfile.Window,
) (*damage, error) {
	d := &damage{}
	for _, w := range windows {
		err := s.withFiles(ctx, of, []*replica{r}, func(ctx context.Context, c *engine.Conn) error {
			return shardfile.VerifyWindow(ctx, c, r.catalog, r.fileFormat(), w.Span())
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
	err := s.withFiles(ctx, of, []*replica{r}, func(ctx context.Context, c *engine.Conn) error {
		_, err := shardfile.Verify(ctx, c, r.catalog, r.fileFormat())
		return err
	})
	if d.add(err) {
		return d, nil
	}
	return d, err
}

// add records err and returns true if it is caused by corruption.
func (d *damage) add(err error) bool {
	if !isCorruption(err) {
		return false
	}
	d.cause = err
	if len(d.symptoms) < symptomsMax {
		d.symptoms = append(d.symptoms, symptomOf(err))
	}
	return true
}
