package span

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// sliceRanges is the least length of a slice of days, in ranges of its query. Each slice reads one more range.
const sliceRanges = 4

// pushdown splits a query by its steps. Shards compute those whose ranges lie after the boundary, the nodes of the days
// those before it, and this node the few in between.
func (a *attempt) pushdown(ctx context.Context, q rangefunc.Query) (rangefunc.Result, error) {
	builder := rangefunc.NewBuilder(q)
	for _, parts := range partsByTimes(q) {
		across := rangefunc.Steps{}
		if !q.Parts()[parts[0]].Metric.IsClusterState() {
			across = q.Across(parts[0], a.boundary.Dropped)
		}
		s := slicer{attempt: a, query: q, parts: parts, builder: builder}
		// The shards come first, where a rejection costs least.
		err := s.join(ctx, rangefunc.Steps{First: across.Next, Next: q.Steps()}, a.computeInShards)
		if err == nil {
			err = s.join(ctx, across, a.computeAcross)
		}
		if err == nil {
			err = s.joinDays(ctx, across.First)
		}
		if err != nil {
			return nil, err
		}
	}
	return builder.Result(), nil
}

// partsByTimes groups the indexes of the parts that are split at the same steps.
func partsByTimes(q rangefunc.Query) (groups [][]int) {
	for i, p := range q.Parts() {
		k := slices.IndexFunc(groups, func(group []int) bool {
			o := q.Parts()[group[0]]
			return o.First == p.First && o.Range == p.Range && o.Metric.IsClusterState() == p.Metric.IsClusterState()
		})
		if k < 0 {
			groups = append(groups, []int{i})
		} else {
			groups[k] = append(groups[k], i)
		}
	}
	return groups
}

func (a *attempt) computeInShards(ctx context.Context, q rangefunc.Query) (rangefunc.Result, error) {
	return readShards(ctx, a, reads.Pushdown{Query: q})
}

// slicer adds the slices of parts with the same ranges to a result.
type slicer struct {
	*attempt
	query   rangefunc.Query
	parts   []int
	builder *rangefunc.Builder
}

// remaining returns the parts that no slice has rejected.
func (s *slicer) remaining() []int {
	return slices.DeleteFunc(slices.Clone(s.parts), s.builder.IsRejected)
}

// join adds the result of compute for some steps.
func (s *slicer) join(
	ctx context.Context, steps rangefunc.Steps,
	compute func(context.Context, rangefunc.Query) (rangefunc.Result, error),
) error {
	parts := s.remaining()
	if len(parts) == 0 || steps.First == steps.Next {
		return nil
	}
	slice, err := s.query.Slice(parts, steps)
	if err != nil {
		return err
	}
	memory := outbound.NewMemoryScope(slice.MemoryBudget())
	result, err := compute(ctx, slice.WithMemoryBudget(memory))
	memory.Release()
	if err != nil {
		return err
	}
	return s.builder.Join(slice, result)
}

// errRejected ends a scan whose results are no longer needed.
var errRejected = errors.New("all parts are rejected")

// joinDays adds the steps before next, whose ranges lie in the archive. A step goes to the node of the day on which its
// range ends, with the earlier days that it needs.
func (s *slicer) joinDays(ctx context.Context, next int) error {
	parts := s.remaining()
	if len(parts) == 0 || next == 0 {
		return nil
	}
	_, _, days := s.split(s.query.Samples())
	view, err := s.archived(ctx, days)
	if err != nil {
		return err
	}
	var pieces []piece
	var sliced []rangefunc.Slice
	var steps rangefunc.Steps
	runs := s.runs(view)
	for i, run := range runs {
		steps = rangefunc.Steps{First: steps.Next, Next: next}
		if i+1 < len(runs) {
			steps.Next = s.query.Across(parts[0], runs[i+1].view.Versions[0].Day.Start()).First
		}
		if steps.First == steps.Next {
			continue
		}
		slice, err := s.query.Slice(parts, steps)
		if err != nil {
			return err
		}
		if needed := daysOf(view, slice.Samples().Selectors()[0]); len(needed.Versions) > 0 {
			pieces = append(pieces, piece{view: needed, nodes: run.nodes, op: reads.Pushdown{Query: slice.Query}})
			sliced = append(sliced, slice)
		}
	}
	err = s.scanEach(ctx, pieces, func(i int, result reads.Result) error {
		tables := reads.Pushdown{}.Typed(result)
		// With more steps, PromQL's engine first tries fewer days at a time.
		if s.query.Steps() == 1 && slices.ContainsFunc(tables, func(t rangefunc.Table) bool { return t.Crowded }) {
			return s.join(ctx, rangefunc.Steps{Next: 1}, s.computeAcross)
		}
		if err := s.builder.Join(sliced[i], tables); err != nil || len(s.remaining()) > 0 {
			return err
		}
		return errRejected
	})
	if errors.Is(err, errRejected) {
		return nil
	}
	return err
}

// runs returns the pieces with whose first days the slices begin.
func (s *slicer) runs(view archive.View) (runs []piece) {
	length := sliceRanges * metric.Timestamp(s.query.Parts()[s.parts[0]].Range.Microseconds())
	earliest := metric.TimestampMin
	for _, p := range s.divide(view, consecutive) {
		if start := p.view.Versions[0].Day.Start(); start >= earliest {
			runs = append(runs, p)
			earliest = start + length
		}
	}
	return runs
}

// daysOf returns the view with only the days that a selector needs.
func daysOf(view archive.View, s rawdata.Selector) archive.View {
	all := view.Versions
	view.Versions = nil
	for _, v := range all {
		from := max(v.Day.Start(), s.Range.From())
		to := min((v.Day+1).Start()-1, s.Range.To())
		if from <= to && s.Windows.Overlap(int64(from), int64(to)) {
			view.Versions = append(view.Versions, v)
		}
	}
	return view
}
