package parquet

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// lookaheadMax bounds the days whose indexes a query loads at the same time.
const lookaheadMax = 16

type direction bool

const (
	forward  direction = false
	backward direction = true
)

// walk calls visit for each part that has selected pieces. The pieces of one series come in the order of their times,
// or in the opposite one. The targets are valid until visit returns.
func (r *reader) walk(ctx context.Context, s *selection, d direction, visit func(*part, []target) error) error {
	days, err := r.selectDays(ctx, s)
	if err != nil {
		return err
	}
	var targets []target
	r.walks.Add(1)
	defer r.walks.Add(-1)
	return r.withDays(days).eachDay(ctx, s, d, func(v archive.Version) error {
		parts, err := r.parts(ctx, v, s)
		if err != nil {
			return err
		}
		for i := range parts {
			p := parts[i]
			if d == backward {
				p = parts[len(parts)-1-i]
			}
			if s.within.IsEmpty() || !s.mayBeIn(p) {
				continue
			}
			pieces, err := r.pieces(ctx, p, s.only())
			if err != nil {
				return err
			}
			if targets, err = s.appendTargets(targets[:0], pieces); err != nil {
				return p.Series.damaged(err)
			}
			if int64(s.candidateBytes)*r.walks.Load() > allCandidatesBytesMax {
				s.candidates = nil
			}
			if len(targets) == 0 {
				continue
			}
			if err := visit(p, targets); err != nil {
				return err
			}
		}
		return nil
	})
}

// only returns the selected metric if there is exactly one.
func (s *selection) only() string {
	if len(s.metrics) != 1 {
		return ""
	}
	return s.metrics[0]
}

// eachDay calls visit for the days that the selection reaches. It loads the indexes of the next days concurrently, of
// more and more of them, so that a walk that ends early has fetched little in vain.
func (r *reader) eachDay(ctx context.Context, s *selection, d direction, visit func(archive.Version) error) error {
	outside := func(v archive.Version) bool { return !s.within.Overlaps(spanOf(v.Day)) }
	days := slices.DeleteFunc(slices.Clone(r.view.Versions), outside)
	if d == backward {
		slices.Reverse(days)
	}
	n := 1
	if s.exhaustive {
		n = lookaheadMax
	}
	for ; len(days) > 0 && !outside(days[0]); n = min(2*n, lookaheadMax) {
		batch := days[:min(n, len(days))]
		days = days[len(batch):]
		errs := r.lookAhead(ctx, s, batch)
		for i, v := range batch {
			switch {
			case outside(v):
				return nil
			case errs[i] != nil:
				return errs[i]
			case ctx.Err() != nil:
				return context.Cause(ctx)
			}
			if err := visit(v); err != nil {
				return err
			}
		}
	}
	return nil
}

// lookAhead loads the manifests of days and, for one metric, the series of its first part.
func (r *reader) lookAhead(ctx context.Context, s *selection, days []archive.Version) (errs [lookaheadMax]error) {
	var wg panics.Group
	for i, v := range days {
		if r.isLoaded(v, s) {
			continue
		}
		wg.Go(func() {
			parts, err := r.parts(ctx, v, s)
			if p := s.partAhead(parts); p != nil {
				_, err = r.pieces(ctx, p, s.only())
			}
			errs[i] = err
		})
	}
	wg.Wait()
	return errs
}

// isLoaded reports whether all that lookAhead would load of a day is in memory.
func (r *reader) isLoaded(v archive.Version, s *selection) bool {
	known := r.memo.get(memoKey{checksum: v.Checksum, metric: s.only()})
	e, _ := known.(excerpt)
	if p := s.partAhead(e.parts); p != nil {
		known = r.memo.get(memoKey{checksum: p.Series.Checksum, metric: s.only()})
	}
	return known != nil
}

// partAhead returns the part of a day whose series are loaded ahead, or nil.
func (s *selection) partAhead(parts []*part) *part {
	if first := slices.IndexFunc(parts, s.mayBeIn); first >= 0 && s.only() != "" && !s.manifestsOnly {
		return parts[first]
	}
	return nil
}

// parts returns the parts of a day, or only those of the selection's one metric.
func (r *reader) parts(ctx context.Context, v archive.Version, s *selection) ([]*part, error) {
	if name := s.only(); name != "" {
		e, err := r.excerpt(ctx, v, name)
		return e.parts, err
	}
	m, err := r.manifest(ctx, v)
	if err != nil {
		return nil, err
	}
	return m.Parts, nil
}

// excerpt is what a manifest says of one metric. It has no parts if the day lacks the metric.
type excerpt struct {
	summary
	parts []*part
}

// excerpt returns an excerpt. These are remembered by themselves, because the manifests of a year may not fit into
// memory.
func (r *reader) excerpt(ctx context.Context, v archive.Version, name string) (excerpt, error) {
	return remember(r.memo, memoKey{checksum: v.Checksum, metric: name}, func() (e excerpt, bytes int, err error) {
		m, err := r.manifest(ctx, v)
		if err != nil {
			return e, 0, err
		}
		i, has := slices.BinarySearchFunc(m.Metrics, name, func(s summary, name string) int {
			return strings.Compare(s.Name, name)
		})
		if !has {
			return e, 0, nil
		}
		e.summary = m.Metrics[i]
		for _, key := range e.TagKeys {
			bytes += stringBytes + len(key)
		}
		for _, p := range m.Parts {
			if p.First.Metric <= name && name <= p.Last.Metric {
				e.parts, bytes = append(e.parts, p), bytes+partBytes+len(p.First.Key)+len(p.Last.Key)
			}
		}
		return e, bytes, nil
	})
}
